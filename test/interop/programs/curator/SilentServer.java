import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.retry.RetryForever;

/**
 * One session reads a znode for each input line, and an idle one prints its changes. Arguments:
 * connect string, path, session timeout in milliseconds.
 */
final class SilentServer {
    private SilentServer() {}

    public static void main(String[] args) throws Exception {
        var reader = connect(args);
        var cache = CuratorCache.build(connect(args), args[1]);
        cache.listenable()
                .addListener((type, old, now) -> System.out.println("value " + new String(now.getData())));
        cache.start();
        var input = new BufferedReader(new InputStreamReader(System.in));
        while (input.readLine() != null) {
            reader.getData().forPath(args[1]);
            System.out.println("read");
        }
        System.exit(0);
    }

    private static CuratorFramework connect(String[] args) throws Exception {
        var client = CuratorFrameworkFactory.builder()
                .connectString(args[0])
                .sessionTimeoutMs(Integer.parseInt(args[2]))
                .retryPolicy(new RetryForever(10))
                .ensembleTracker(false)
                .build();
        client.start();
        client.blockUntilConnected();
        return client;
    }
}
