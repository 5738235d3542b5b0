"""A lock whose parent has one sequence number left: the refusal, and the manual's remedy."""
from kazoo.exceptions import BadArgumentsError

from kazoo_common import check, check_raises, connect, main


def program(hosts, path):
    client = connect(hosts)
    holder, other = client.Lock(path), connect(hosts).Lock(path)
    check(holder.acquire(), "the last number takes the lock")
    check_raises(BadArgumentsError, "a further contender", other.acquire, timeout=5)
    holder.release()
    client.delete(path)
    client.create(path)
    check(other.acquire(), "the same Lock object works after the remedy")
    other.release()


main(program)
