import java.util.List;
import java.util.concurrent.Callable;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.KeeperException;

/** A group of a class uses its own subtree, and cannot touch another group's. */
final class Group {
    private Group() {}

    public static void main(String[] args) throws Exception {
        String own = args[2];
        String other = args[3];
        try (CuratorFramework client = CuratorFrameworkFactory.builder()
                .connectString(args[0])
                .authorization("digest", args[1].getBytes())
                .retryPolicy(new RetryOneTime(100))
                .build()) {
            client.start();
            client.create().creatingParentsIfNeeded().forPath(own + "/data/value");
            var lock = new InterProcessMutex(client, own + "/lock");
            lock.acquire();
            client.setData().forPath(own + "/data/value", "changed".getBytes());
            lock.release();
            String value = other + "/data/value";
            List<Callable<?>> attempts = List.of(
                    () -> client.getData().forPath(value),
                    () -> client.setData().forPath(value),
                    () -> client.delete().forPath(value),
                    () -> {
                        new InterProcessMutex(client, other + "/lock").acquire();
                        return null;
                    },
                    () -> client.delete().forPath("/zookeeper/quota" + other + "/zookeeper_limits"));
            for (Callable<?> attempt : attempts) {
                try {
                    attempt.call();
                    System.out.println("allowed");
                } catch (KeeperException.NoAuthException expected) {
                    System.out.println("refused");
                }
            }
        }
    }
}
