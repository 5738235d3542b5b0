"""Paths and access control lists as people write them, and znodes as they are shown."""
import unittest

from ansible_collections.picket.cluster.plugins.module_utils.jute import Acl
from ansible_collections.picket.cluster.plugins.module_utils.znode_acl import (
    OPEN,
    BadAcl,
    format_acl,
    parse_acl,
)
from ansible_collections.picket.cluster.plugins.module_utils.znode_path import (
    BadPath,
    check_deletable,
    check_path,
    parents_of,
)
from ansible_collections.picket.cluster.plugins.module_utils.znode_state import Outcome, Znode
from ansible_collections.picket.cluster.plugins.module_utils.znode_text import diff_of

# The example of ZooKeeper's own documentation.
SUPER = 'super:D/InIHSb7yEEbrWz8b9l71RjZJU='


class Paths(unittest.TestCase):
    def test_good_and_bad(self):
        for path in ['/', '/a', '/a/b.c', '/ü/...']:
            check_path(path)
        for path in ['', 'a', '/a/', '//', '/a//b', '/.', '/a/../b', '/a\n', '/a\x85']:
            with self.assertRaises(BadPath, msg=path):
                check_path(path)

    def test_what_belongs_to_zookeeper_stays(self):
        check_deletable('/zookeepers')
        for path in ['/', '/zookeeper', '/zookeeper/quota']:
            with self.assertRaises(BadPath, msg=path):
                check_deletable(path)

    def test_parents(self):
        self.assertEqual(parents_of('/a/b/c'), ['/a', '/a/b'])
        self.assertEqual(parents_of('/a'), [])


class Acls(unittest.TestCase):
    def test_every_scheme(self):
        for text, expected in {
            'world:anyone:cdrwa': OPEN[0],
            'ip:fe80::1/64:rr': Acl('ip', 'fe80::1/64', 1),
            f'digest:{SUPER}:wr': Acl('digest', SUPER, 3),
            'auth::a': Acl('digest', SUPER, 16),
        }.items():
            self.assertEqual(parse_acl(text, 'super:test'), expected, text)

    def test_mistakes(self):
        for text in ['', 'world:anyone', 'world:anyone:', 'world:anyone:rx', 'digest:ann:pw:r']:
            with self.assertRaises(BadAcl, msg=text):
                parse_acl(text, 'ann:pw')
        with self.assertRaisesRegex(BadAcl, 'set auth'):
            parse_acl('auth::r', None)

    def test_the_hash_of_a_password_is_not_shown(self):
        self.assertEqual(format_acl(Acl('digest', SUPER, 3)), 'digest:super:rw')


class Diffs(unittest.TestCase):
    def shown(self, data):
        znode = Znode(data, None, frozenset(OPEN))
        return [part['after'] for part in diff_of('/a', Outcome(None, znode, True))]

    def test_text_stays_text_and_nothing_else_reaches_the_terminal(self):
        self.assertEqual(self.shown('é\tb\n'.encode()), ['é\tb\n'])
        self.assertEqual(self.shown(b''), ['(no data)\n'])
        for data in [b'\xff\0', b'\x1b[31mred']:
            self.assertRegex(self.shown(data)[0], r'^\(\d bytes of binary data, SHA-256 \w{64}\)')


if __name__ == '__main__':
    unittest.main()
