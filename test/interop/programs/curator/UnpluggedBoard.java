import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.CreateMode;

/**
 * Curator's side of bench/application.ts. It prints each event with its time. Arguments: a path,
 * and the connect strings of the writer, the lock holders and their rivals.
 */
final class UnpluggedBoard {
    private UnpluggedBoard() {}

    public static void main(String[] args) throws Exception {
        for (int timeoutMs : new int[] {4000, 10_000}) {
            var path = args[0] + "/lock-" + timeoutMs;
            new InterProcessMutex(connect(args[2], timeoutMs), path).acquire();
            var rival = connect(args[3], timeoutMs);
            new Thread(() -> takeOver(rival, path, timeoutMs)).start();
        }
        var writer = connect(args[1], 10_000);
        var counter = new DistributedAtomicLong(writer, args[0] + "/counter", new RetryForever(10));
        for (; ; Thread.sleep(10)) {
            counter.increment();
            writer.create().withProtection().withMode(CreateMode.PERSISTENT_SEQUENTIAL).forPath(args[0] + "/item-");
            System.out.println("wrote " + System.currentTimeMillis());
        }
    }

    private static void takeOver(CuratorFramework client, String path, int timeoutMs) {
        try {
            new InterProcessMutex(client, path).acquire();
            System.out.println("locked-" + timeoutMs + " " + System.currentTimeMillis());
        } catch (Exception error) {
            takeOver(client, path, timeoutMs);
        }
    }

    private static CuratorFramework connect(String servers, int timeoutMs) throws Exception {
        var client = CuratorFrameworkFactory.builder()
                .connectString(servers)
                .sessionTimeoutMs(timeoutMs)
                .retryPolicy(new RetryForever(10))
                .ensembleTracker(false)
                .build();
        client.start();
        client.blockUntilConnected();
        return client;
    }
}
