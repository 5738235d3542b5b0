/* `c_stall HOSTS` writes once for each line of input, and fails if it loses its connection. */
#include <stdio.h>
#include <zookeeper/zookeeper.h>

int main(int argc, char **argv) {
    if (argc != 2) return 2;
    zhandle_t *handle = zookeeper_init(argv[1], NULL, 10000, NULL, NULL, 0);
    do {
        if (zoo_set(handle, "/", "", 0, -1) != ZOK) return 1;
        puts("ERRORS 0");
        fflush(stdout);
    } while (getchar() != EOF);
    return 0;
}
