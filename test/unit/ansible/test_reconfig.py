"""What the playbooks plan, refuse and write with dynamic reconfiguration."""
import pathlib
import tempfile
import unittest

from ansible_collections.picket.cluster.plugins.module_utils import zoo_cfg
from ansible_collections.picket.cluster.plugins.module_utils.peer import super_login
from ansible_collections.picket.cluster.plugins.module_utils.peer.system import Failure
from ansible_collections.picket.cluster.plugins.plugin_utils.cluster import Cluster
from ansible_collections.picket.cluster.plugins.plugin_utils.inventory import boards_of
from ansible_collections.picket.cluster.plugins.plugin_utils.plan import Wish, plan_of
from ansible_collections.picket.cluster.plugins.plugin_utils.reconfig_settings import Wanted
from ansible_collections.picket.cluster.plugins.plugin_utils.refusal import Refusal
from test_plan import SIDS, fresh, member

DIGEST = super_login.DIGEST
ON, OFF = Wanted(True), Wanted(False)


def lines(*sids):
    return {f'server.{sid}': f'b{sid}:2888:3888' for sid in sids}


class Reconfiguration(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = directory.name
        pathlib.Path(self.dir, 'picket_0.9.0_arm64.deb').touch()
        self.hosts = {f'b{sid}': {'picket_id': sid} for sid in SIDS}
        self.found = {f'b{sid}': member(sid) for sid in SIDS}

    def plan(self, goal, **wish):
        cluster = Cluster(boards_of(self.hosts, self.found))
        return plan_of(cluster, Wish(goal, 'kitchen', 'lan', self.dir, **wish))

    def refuses(self, message, goal, **wish):
        with self.subTest(message), self.assertRaisesRegex(Refusal, message):
            self.plan(goal, **wish)

    def login(self, goal, **wish):
        part = self.plan(goal, **wish)['boards']['b1']
        is_enabled = dict(part['settings']).get('reconfigEnabled') == 'true'
        self.assertEqual(is_enabled, part['super_login'] is not None)
        return part['super_login']

    def listed(self, plan, name):
        return sorted(zoo_cfg.servers_of(dict(plan['boards'][name]['settings'])))

    def enable(self, *in_force):
        for found in self.found.values():
            found['settings'].update({'reconfigEnabled': 'true', DIGEST: 'super:x'})
            found['has_super_login'] = True
            if in_force:
                found['in_force'] = {'version': 9, 'servers': lines(*in_force)}

    def add(self, sid, found, **variables):
        self.hosts[f'b{sid}'] = {'picket_id': sid, **variables}
        self.found[f'b{sid}'] = found

    def newcomer(self, sid, **variables):
        found = member(sid)
        found['settings'].update(lines(sid))
        self.add(sid, found, **variables)

    def test_only_a_new_ensemble_gets_it_by_default(self):
        self.assertEqual([self.login(goal) for goal in ('site', 'upgrade')], [None, None])
        self.assertEqual(self.login('site', reconfig=ON), 'generated_login')
        self.assertEqual(self.login('site', reconfig=Wanted(True, True)), 'given_login')
        self.found = {f'b{sid}': fresh(sid) for sid in SIDS}
        self.assertEqual(self.login('site'), 'generated_login')
        self.assertIsNone(self.login('site', reconfig=OFF))

    def test_a_key_that_the_user_has_set_creates_no_super_user(self):
        for found in self.found.values():
            found['settings']['reconfigEnabled'] = found['own_settings']['reconfigEnabled'] = 'true'
        self.assertIsNone(self.login('upgrade'))

    def test_a_super_user_of_ones_own_needs_its_login(self):
        self.found = {f'b{sid}': fresh(sid) for sid in SIDS}
        self.hosts['b2']['picket_settings'] = {DIGEST: 'me:x'}
        self.assertIsNone(self.login('site'))
        self.refuses('set picket_super_login', 'site', reconfig=ON)
        self.assertEqual(self.login('site', reconfig=Wanted(None, True)), 'given_login')

    def test_a_new_card_gets_the_login_and_the_list_in_force(self):
        self.enable(1, 2, 4)
        self.found['b2']['in_force'] = {'version': 8, 'servers': lines(1, 2, 3, 4)}
        del self.hosts['b3'], self.found['b3']
        self.add(4, fresh(4))
        plan = self.plan('site')
        self.assertEqual([self.listed(plan, name) for name in self.hosts], [[1, 2, 4]] * 3)
        self.assertEqual(plan['boards']['b4']['super_login'], 'stored_login')
        self.assertEqual(plan['key_sources'][-1]['board'], 'b1')
        self.assertTrue(plan['boards']['b1']['follows_members'])

    def test_there_is_no_way_back_after_a_change(self):
        self.enable()
        self.assertIsNone(self.login('site', reconfig=OFF))
        self.enable(*SIDS)
        self.refuses('must stay on', 'site', reconfig=OFF)
        self.refuses('no longer count', 'reconfigure', reconfig=OFF)

    def test_a_newcomer_lists_the_members_and_itself(self):
        self.enable()
        self.add(4, fresh(4))
        self.add(5, fresh(5), picket_role='observer')
        plan = self.plan('reconfigure')
        self.assertEqual(plan['rounds'], ['start servers 4 and 5', 'add server 4',
                                          'add server 5 as an observer'])
        self.assertEqual([self.listed(plan, name) for name in plan['turns']],
                         [[1, 2, 3, 4], [1, 2, 3, 5]])

    def test_an_interrupted_run_continues_from_the_list_in_force(self):
        self.newcomer(4)
        self.newcomer(5)
        self.enable(1, 2, 3, 4)
        plan = self.plan('reconfigure')
        self.assertEqual(plan['change']['arguments'], ['add', 'server.5=b5:2888:3888'])
        self.assertEqual([self.listed(plan, name) for name in self.hosts], [[1, 2, 3, 4, 5]] * 5)
        self.enable(1, 2, 3, 4, 5)
        plan = self.plan('reconfigure')
        self.assertEqual((plan['action'], plan['change']), ('write', None))

    def test_lost_servers_leave_first_and_the_leader_last(self):
        self.newcomer(4)
        self.newcomer(5)
        self.newcomer(6)
        self.enable(1, 2, 3, 4)
        del self.hosts['b3'], self.found['b3']
        self.hosts['b1']['picket_role'] = 'gone'
        self.hosts['b2']['picket_role'] = 'observer'
        self.assertEqual(self.plan('reconfigure')['rounds'], [
            'remove the lost server 3', 'add server 5', 'add server 6', 'remove server 2',
            'remove server 1', 'add server 2 as an observer', 'retire server 1'])

    def test_giving_up_fault_tolerance_must_be_accepted(self):
        self.enable()
        self.hosts['b3']['picket_role'] = 'gone'
        self.refuses('fewer than three voters', 'reconfigure')
        self.assertEqual(self.plan('reconfigure', may_pause=True)['change']['arguments'],
                         ['remove', '3'])

    def test_without_it_the_servers_restart(self):
        self.add(4, fresh(4))
        plan = self.plan('reconfigure')
        self.assertEqual(plan['action'], 'restart')
        self.assertFalse(plan['boards']['b2']['follows_members'])
        self.assertEqual(self.plan('reconfigure', reconfig=ON)['rounds'],
                         ['turn on dynamic reconfiguration', 'start server 4', 'add server 4'])


class Login(unittest.TestCase):
    def test_the_digest_is_that_of_zookeeper(self):
        expected = {DIGEST: 'super:D/InIHSb7yEEbrWz8b9l71RjZJU='}
        login = super_login.parse('\ufeffsuper:test\r\n')
        self.assertEqual(super_login.digest_settings(login, {}), expected)
        self.assertEqual(super_login.digest_settings(login, expected), {})
        other = super_login.digest_settings(login, {super_login.ALGORITHM: 'SHA3-256'})
        self.assertEqual(len(other[DIGEST]), len('super:') + 44)
        with self.assertRaisesRegex(Failure, 'own superDigest'):
            super_login.digest_settings('super:other', expected)
        for text in ('sesame', 'super:', 'super:a\nb'):
            self.assertRaisesRegex(Failure, 'USER:PASSWORD on one line$', super_login.parse, text)

    def test_a_diff_shows_no_secret(self):
        text = f'#overruled# {DIGEST}=sesame\nssl.keyStore.password=ses\\\n ame\ntickTime=9\n'
        self.assertEqual(zoo_cfg.without_secrets(text),
                         'ssl.keyStore.password=(a secret)\ntickTime=9\n')
