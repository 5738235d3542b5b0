"""What a path of a znode may look like, said before a server refuses it without a reason."""


class BadPath(ValueError):
    """The text is a sentence for who has written the path."""


def check_path(path):
    if not path.startswith('/'):
        raise BadPath(f'path "{path}" must start with /')
    if path != '/' and path.endswith('/'):
        raise BadPath(f'path "{path}" must not end with /')
    names = path[1:].split('/') if path != '/' else []
    if '' in names:
        raise BadPath(f'path "{path}" must not contain //')
    if '.' in names or '..' in names:
        raise BadPath(f'path "{path}" contains . or .., but ZooKeeper has no relative paths')
    if any(ord(char) < 0x20 or 0x7F <= ord(char) < 0xA0 for char in path):
        raise BadPath(f'path {path!r} contains a control character')


def check_deletable(path):
    """ZooKeeper itself lives in /zookeeper."""
    if path == '/' or path == '/zookeeper' or path.startswith('/zookeeper/'):
        raise BadPath(f'path {path} is reserved by ZooKeeper and cannot be deleted')


def parents_of(path):
    """`/a/b/c` has the parents `/a` and `/a/b`."""
    names = path.split('/')[1:-1]
    return ['/' + '/'.join(names[: depth + 1]) for depth in range(len(names))]
