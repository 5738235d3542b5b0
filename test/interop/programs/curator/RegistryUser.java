import java.net.URI;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;

/** Prints what Curator finds of a service in a CES, and is registered there until its input ends. */
final class RegistryUser {
    private RegistryUser() {}

    public static void main(String[] args) throws Exception {
        try (CuratorFramework client =
                CuratorFrameworkFactory.newClient(args[0], new RetryOneTime(100))) {
            client.start();
            try (var discovery = Discovery.discovery(client, args[1])) {
                discovery.start();
                for (var found : discovery.queryForInstances(args[2])) {
                    // Spring's ZookeeperServiceInstance makes a URI of every instance.
                    System.out.printf("found %s %s %s %d %s%n", found.getName(), found.getId(),
                            found.getAddress(), found.getPort(), URI.create(found.buildUriSpec()));
                }
                discovery.registerService(Discovery.instance("spring", 8081));
                System.out.println("registered");
                System.in.readAllBytes();
            }
        }
    }
}
