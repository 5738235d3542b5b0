"""`kazoo_busy.py HOSTS PATH` holds a lock and keeps sending writes: see stalled-disks.long.ts."""
import sys
import threading

from kazoo.client import KazooState

from kazoo_common import check_equal, connect, in_thread, main, say

INTERVAL_S = 0.1


def program(hosts, path):
    client = connect(hosts)
    states = []
    client.add_listener(states.append)
    client.Lock(path + "/lock").acquire()
    held = client.get_children(path + "/lock")
    writes = []
    is_over = threading.Event()

    def send():
        while not is_over.wait(INTERVAL_S):
            writes.append(client.set_async(path, b""))

    say("READY")
    sys.stdin.readline()
    sender = in_thread(send)
    sys.stdin.readline()
    is_over.set()
    sender.join()
    applied = client.retry(client.set, path, b"").version - 1
    check_equal(client.get_children(path + "/lock"), held, "the lock")
    failed = sum(not write.successful() for write in writes)
    disconnects = states.count(KazooState.SUSPENDED)
    say(f"sent={len(writes)} failed={failed} applied={applied} disconnects={disconnects}")


main(program)
