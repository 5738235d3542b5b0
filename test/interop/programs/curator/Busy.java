import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.zookeeper.ZooKeeper;

/**
 * `Busy SERVERS BASE` holds a lock and keeps sending writes: see stalled-disks.long.ts. It writes
 * through ZooKeeper's own client, because Curator's retries would hide errors.
 */
public final class Busy {
    private static final int INTERVAL_MS = 100;
    private static final AtomicInteger sent = new AtomicInteger();
    private static final AtomicInteger succeeded = new AtomicInteger();
    private static final AtomicInteger failed = new AtomicInteger();
    private static final AtomicInteger disconnects = new AtomicInteger();

    private Busy() {}

    public static void main(String[] args) {
        try (Check check = new Check("busy", args[0], args[1])) {
            run(check);
        } catch (Throwable error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    private static void run(Check check) throws Exception {
        CuratorFramework client = check.client();
        client.getConnectionStateListenable().addListener((c, state) -> {
            if (state == ConnectionState.SUSPENDED) disconnects.incrementAndGet();
        });
        String lock = check.base + "/lock";
        new InterProcessMutex(client, lock).acquire();
        List<String> held = client.getChildren().forPath(lock);
        ZooKeeper handle = client.getZookeeperClient().getZooKeeper();
        Check.say("READY");
        System.in.read();
        ScheduledExecutorService sender = Executors.newSingleThreadScheduledExecutor();
        sender.scheduleWithFixedDelay(
                () -> send(handle, check.base), 0, INTERVAL_MS, TimeUnit.MILLISECONDS);
        System.in.read();
        sender.shutdown();
        sender.awaitTermination(Check.PATIENCE_MS, TimeUnit.MILLISECONDS);
        Check.await("all outcomes", () -> succeeded.get() + failed.get() == sent.get());
        int applied = client.setData().forPath(check.base).getVersion() - 1;
        Check.equal("client", handle, client.getZookeeperClient().getZooKeeper());
        Check.equal("lock", held, client.getChildren().forPath(lock));
        Check.say("sent=" + sent + " failed=" + failed + " applied=" + applied
                + " disconnects=" + disconnects);
    }

    private static void send(ZooKeeper handle, String path) {
        sent.incrementAndGet();
        handle.setData(path, new byte[0], -1,
                (code, p, context, stat) -> (code == 0 ? succeeded : failed).incrementAndGet(),
                null);
    }
}
