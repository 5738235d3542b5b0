"""How ensembles are judged, also in states that pass quickly where they are real."""
import json
import socket
import time
import unittest

from ansible_collections.picket.cluster.plugins.module_utils.ensemble import Server, look
from ansible_collections.picket.cluster.plugins.module_utils.ensemble_text import spare_text, why
from pretended_server import PretendedServer, srvr

NOT_SERVING = 'This ZooKeeper instance is not currently serving requests\n'
PICKET = srvr('leader', 0x100000007, '3.9.5-picket-0.9.0, built on 2026-12-24 16:35 UTC')
LEADER, FOLLOWER = srvr('leader', 0x100000007), srvr('follower', 0x100000007)


class Ensembles(unittest.TestCase):
    def look(self, *answers, observers=(), leader=None):
        """Servers 1, 2, …, with their answers to srvr; those of server 1 to other words."""
        self.servers = [PretendedServer({'srvr': answer}) for answer in answers]
        self.servers[0].answers.update(leader or {})
        for server in self.servers:
            self.addCleanup(server.close)
        return look(
            [
                Server(sid, '127.0.0.1', server.port, sid in observers)
                for sid, server in enumerate(self.servers, 1)
            ],
            seconds=0.5,
        )

    def test_all_is_well(self):
        seen = self.look(LEADER, FOLLOWER, FOLLOWER)
        self.assertEqual(
            (seen.leader, seen.serving, seen.in_sync, seen.missing), (1, True, True, [])
        )
        self.assertEqual(why(seen), 'Server 1 is the leader, and all 3 servers are in sync.')
        self.assertEqual(seen.servers[0].version, '3.8.0-abc')
        # Apache's server would write a warning into its log at a word that it does not know.
        self.assertEqual(self.servers[0].asked, ['srvr', 'mntr'])
        self.assertTrue(all(seen.can_spare(board) for board in (None, 1, 2, 3)))

    def test_a_server_that_says_nothing_costs_its_time_once(self):
        begin = time.monotonic()
        seen = self.look(LEADER, None, FOLLOWER, None, FOLLOWER)
        self.assertLess(time.monotonic() - begin, 2)
        self.assertEqual((seen.serving, seen.in_sync, seen.missing), (True, False, [2, 4]))
        self.assertRegex(
            why(seen),
            r'Server 2 \(127.*\) accepted the connection, but did not respond within 0.5 s',
        )
        self.assertTrue(seen.can_spare(2))
        self.assertFalse(seen.can_spare(3))
        self.assertFalse(seen.can_spare(None))
        self.assertIn(
            '2 of 5 voters would remain in sync, and a quorum needs 3', spare_text(seen, 3)
        )

    def test_a_follower_without_its_vote_does_not_count(self):
        new_card = PICKET.replace('leader', 'follower')
        seen = self.look(new_card, LEADER, FOLLOWER, leader={'brds': '{"hasVote": false}'})
        self.assertEqual((seen.in_sync, seen.can_spare(3)), (False, False))
        self.assertIn('is a follower, but cannot vote yet', why(seen))
        seen = self.look(new_card, LEADER, FOLLOWER, leader={'brds': '{"hasVote": true}'})
        self.assertEqual((seen.in_sync, seen.can_spare(3)), (True, True))

    def test_an_observer_that_has_got_its_vote_counts(self):
        seen = self.look(LEADER, FOLLOWER, observers=[2], leader={'mntr': 'zk_quorum_size\t2'})
        self.assertTrue(seen.serving)

    def test_automatic_voters_overrule_the_listed_roles(self):
        boards = [{'sid': sid, 'isObserver': sid == 3, 'isSpare': None} for sid in (1, 2, 3, 4)]
        view = {'boards': boards, 'automaticVoters': {'max': 3}}

        def swapped(second):
            return self.look(PICKET, second, srvr('observer', 0x100000007), FOLLOWER,
                             observers=[4], leader={'brds': json.dumps(view)})

        self.assertEqual(why(swapped(FOLLOWER)),
                         'Server 1 is the leader, and all 4 servers are in sync.')
        seen = swapped(NOT_SERVING)
        self.assertEqual((seen.can_spare(3), seen.can_spare(4)), (True, False))
        del view['automaticVoters']
        self.assertIn('should be a voter', why(swapped(FOLLOWER)))

    def test_nobody_leads(self):
        seen = self.look(NOT_SERVING, NOT_SERVING, None)
        self.assertEqual((seen.leader, seen.serving, seen.missing), (None, False, [1, 2, 3]))
        self.assertIn('2 of 3 voters responded. They are electing a leader', why(seen))
        self.assertFalse(seen.can_spare(3))
        self.assertIn(
            '1 of 3 voters responded, and a quorum needs 2', why(self.look(NOT_SERVING, None, None))
        )

    def test_a_split_names_both_leaders(self):
        seen = self.look(LEADER, FOLLOWER, LEADER, FOLLOWER, FOLLOWER)
        self.assertEqual((seen.leader, seen.leaders, seen.serving), (None, [1, 3], False))
        self.assertIn('Servers 1 and 3 each claim to be the leader', why(seen))
        self.assertFalse(seen.can_spare(2))

    def test_a_server_that_runs_alone_is_a_second_leader(self):
        seen = self.look(LEADER, FOLLOWER, srvr('standalone', 5))
        self.assertEqual(seen.leaders, [1, 3])
        self.assertIn('is running standalone', why(seen))

    def test_the_leader_is_not_in_the_list(self):
        self.assertIn('list every server of the ensemble', why(self.look(FOLLOWER)))

    def test_a_follower_that_lacks_something(self):
        seen = self.look(LEADER, srvr('follower', 0x100000006), FOLLOWER)
        self.assertEqual((seen.serving, seen.in_sync, seen.missing), (True, False, []))
        self.assertIn('is behind: it is at zxid 0x100000006, others at 0x100000007', why(seen))
        self.assertFalse(seen.can_spare(3))

    def test_a_follower_that_catches_up_at_once(self):
        answers = iter([srvr('follower', 0x100000006), FOLLOWER])

        class CatchesUp(dict):
            def get(self, word, default=None):
                return next(answers) if word == 'srvr' else default

        late = PretendedServer(CatchesUp())
        leader = PretendedServer({'srvr': LEADER})
        self.addCleanup(late.close)
        self.addCleanup(leader.close)
        servers = [Server(1, '127.0.0.1', leader.port), Server(2, '127.0.0.1', late.port)]
        self.assertTrue(look(servers, 2).in_sync)

    def test_a_new_leader_of_apache_that_has_committed_nothing(self):
        new = srvr('leader', 0x200000000)
        self.assertTrue(self.look(new, FOLLOWER, srvr('follower', 0x200000000)).in_sync)
        stale = self.look(new, FOLLOWER, srvr('follower', 0x100000003))
        self.assertEqual([stale.has_all(server) for server in stale.servers], [True, True, False])

    def test_observers_have_no_vote(self):
        observer = srvr('observer', 0x100000007)
        seen = self.look(LEADER, FOLLOWER, None, observer, observers=[4])
        self.assertEqual((seen.majority, seen.missing), (2, [3]))
        self.assertTrue(seen.can_spare(4))
        self.assertFalse(seen.can_spare(2))
        seen = self.look(LEADER, FOLLOWER, observer)
        self.assertEqual(seen.missing, [3])
        self.assertIn('is an observer, but should be a voter', why(seen))

    def test_the_leader_knows_more_voters_than_the_list(self):
        for told in [
            {'brds': '', 'mntr': 'zk_version\t3.8.0\nzk_quorum_size\t5\n'},
            {
                'brds': '{"boards":['
                + ','.join(['{"sid":1,"isObserver":false,"isSpare":true}'] * 5)
                + ']}'
            },
        ]:
            seen = self.look(PICKET, FOLLOWER, FOLLOWER, leader=told)
            self.assertEqual(seen.majority, 3)
            self.assertTrue(seen.serving)
            self.assertFalse(seen.can_spare(2))
            self.assertIn('The ensemble has 5 voters, but the given server list has 3', why(seen))

    def test_the_leader_needs_a_board(self):
        boards = [
            f'{{"sid":{sid},"isObserver":false,"isSpare":{word}}}'
            for sid, word in [(1, 'true'), (2, 'false'), (3, 'true')]
        ]
        seen = self.look(
            PICKET, FOLLOWER, FOLLOWER, leader={'brds': f'{{"boards":[{",".join(boards)}]}}'}
        )
        self.assertEqual(
            [seen.can_spare(board) for board in (1, 2, 3, None)], [True, False, True, False]
        )

    def test_answers_of_something_else(self):
        seen = self.look(
            'HTTP/1.1 400 \x1b[31mBad\r\n',
            'srvr is not executed because it is not in ' 'the whitelist.\n',
            srvr('read-only', 7),
            '',
        )
        self.assertEqual([server.answers for server in seen.servers], [False, True, True, False])
        text = why(seen)
        self.assertIn('is not a ZooKeeper server: it sent "HTTP/1.1 400  [31mBad"', text)
        self.assertIn('add srvr to 4lw.commands.whitelist', text)
        self.assertIn('is in read-only mode', text)
        self.assertIn('it sent nothing', text)
        self.assertNotIn('\x1b', text)

    def test_ipv6(self):
        if not socket.has_ipv6:
            self.skipTest('this system has no IPv6')
        server = PretendedServer({'srvr': srvr('standalone', 7)}, socket.AF_INET6)
        self.addCleanup(server.close)
        seen = look([Server(1, '::1', server.port)], 2)
        self.assertEqual((seen.serving, why(seen)), (True, 'Server 1 is serving.'))


if __name__ == '__main__':
    unittest.main()
