"""Addresses as people write them."""
import socket
import time
import unittest

from ansible_collections.picket.cluster.plugins.module_utils.addresses import (
    BadAddress,
    Deadline,
    Unreachable,
    connect,
    format_address,
    parse_address,
    parse_connect_string,
)
from pretended_server import PretendedServer


class Addresses(unittest.TestCase):
    def test_every_form(self):
        for text, expected in {
            'board1': ('board1', 2181),
            ' board1:2182 ': ('board1', 2182),
            '192.168.1.11:1': ('192.168.1.11', 1),
            '[::1]:2182': ('::1', 2182),
            '[fe80::1%eth0]': ('fe80::1%eth0', 2181),
            '::1': ('::1', 2181),
        }.items():
            self.assertEqual(parse_address(text), expected, text)
        self.assertEqual(format_address('::1', 5), '[::1]:5')

    def test_mistakes(self):
        for text in ['', ':2181', 'a:', 'a:x', 'a:0', 'a:65536', 'a:²', '[::1', '[::1]2181']:
            with self.assertRaises(BadAddress, msg=text):
                parse_address(text)

    def test_connect_strings(self):
        hosts = [('a', 1), ('b', 2181)]
        self.assertEqual(parse_connect_string('a:1, b'), (hosts, ''))
        self.assertEqual(parse_connect_string('a:1,b/x/y'), (hosts, '/x/y'))
        self.assertEqual(parse_connect_string('a:1,b/'), (hosts, ''))
        for text in ['', '/x', 'a/x,b']:
            with self.assertRaises(BadAddress, msg=text):
                parse_connect_string(text)

    def test_the_reason_why_there_is_no_connection(self):
        server = PretendedServer({})
        server.close()
        with self.assertRaisesRegex(Unreachable, f'no server listens on port {server.port}'):
            connect('127.0.0.1', server.port, Deadline(5))
        # Too long for a name, so no name server is asked.
        with self.assertRaisesRegex(Unreachable, 'neither in /etc/hosts nor in DNS'):
            connect('b' * 64, 2181, Deadline(5))

    def test_a_board_without_power_costs_no_more_than_its_time(self):
        # Nobody takes the connections, so the kernel lets further ones wait, as if it were off.
        listener = socket.create_server(('127.0.0.1', 0), backlog=0)
        self.addCleanup(listener.close)
        port = listener.getsockname()[1]
        for _ in range(4):
            waiting = socket.socket()
            self.addCleanup(waiting.close)
            waiting.setblocking(False)
            waiting.connect_ex(('127.0.0.1', port))
        begin = time.monotonic()
        with self.assertRaisesRegex(Unreachable, 'did not respond within 0.5 s: is the board on'):
            connect('127.0.0.1', port, Deadline(0.5))
        self.assertLess(time.monotonic() - begin, 2)


if __name__ == '__main__':
    unittest.main()
