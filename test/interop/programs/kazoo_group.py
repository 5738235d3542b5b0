"""A group of a class uses its own subtree, and cannot touch another group's."""
from kazoo.exceptions import NoAuthError

from kazoo_common import check, check_raises, connect, main


def program(hosts, login, own, other):
    client = connect(hosts, auth_data=[("digest", login)])
    client.create(own + "/data/value", b"secret", makepath=True)
    with client.Lock(own + "/lock"):
        client.set(own + "/data/value", b"changed")
    check(client.get(own + "/data/value")[0] == b"changed", "it reads its own znode")
    value = other + "/data/value"
    limits = "/zookeeper/quota" + other + "/zookeeper_limits"
    check_raises(NoAuthError, "get", client.get, value)
    check_raises(NoAuthError, "set", client.set, value, b"")
    check_raises(NoAuthError, "delete", client.delete, value)
    check_raises(NoAuthError, "lock", client.Lock(other + "/lock").acquire, timeout=10)
    check_raises(NoAuthError, "quota", client.set, limits, b"count=1")


main(program)
