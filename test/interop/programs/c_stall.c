/* `c_stall HOSTS PATH` waits for one write, with an ephemeral znode: see stalled-disks.long.ts. */
#include <stdatomic.h>
#include <stdio.h>
#include <zookeeper/zookeeper.h>

static atomic_int disconnects;

static void on_event(zhandle_t *handle, int type, int state, const char *path, void *context) {
    (void)handle, (void)path, (void)context;
    if (type == ZOO_SESSION_EVENT && state != ZOO_CONNECTED_STATE) disconnects++;
}

int main(int argc, char **argv) {
    if (argc != 3) return 2;
    const char *path = argv[2];
    zhandle_t *handle = zookeeper_init(argv[1], on_event, 10000, NULL, NULL, 0);
    if (zoo_create(handle, path, "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_EPHEMERAL, NULL, 0) != ZOK)
        return 1;
    puts("READY");
    fflush(stdout);
    getchar();
    int rc = zoo_set(handle, path, "", 0, -1);
    /* After a read timeout, this client reports its own code instead of ZCONNECTIONLOSS. */
    if (rc != ZOK && rc != ZOPERATIONTIMEOUT) return 1;
    getchar();
    struct Stat stat;
    if (zoo_set2(handle, path, "", 0, -1, &stat) != ZOK) return 1;
    printf("sent=1 failed=%d applied=%d disconnects=%d\n", rc != ZOK, stat.version - 1,
           disconnects);
    return 0;
}
