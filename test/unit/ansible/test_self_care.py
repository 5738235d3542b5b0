"""What the playbooks plan and refuse with data repair, automatic voters and the host agent."""
import pathlib
import tarfile
import tempfile
import unittest

from ansible_collections.picket.cluster.plugins.module_utils import zoo_cfg
from ansible_collections.picket.cluster.plugins.module_utils.ensemble import damage_in
from ansible_collections.picket.cluster.plugins.plugin_utils import protection, self_care
from ansible_collections.picket.cluster.plugins.plugin_utils.cluster import Cluster
from ansible_collections.picket.cluster.plugins.plugin_utils.inventory import boards_of
from ansible_collections.picket.cluster.plugins.plugin_utils.plan import Wish, plan_of
from ansible_collections.picket.cluster.plugins.plugin_utils.refusal import Refusal
from test_plan import SIDS, fresh, member
from test_reconfig import DIGEST, OFF, lines

REPAIR, VOTERS, AGENT = 'picket.repair', 'picket.voters', 'picket.host.agent'
TLS = {'picket.cluster.tls': 'require'}


class Boards(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = directory.name
        pathlib.Path(self.dir, 'picket_0.9.0_arm64.deb').touch()
        self.use(member, *SIDS)

    def use(self, report, *sids):
        self.hosts = {f'b{sid}': {'picket_id': sid} for sid in sids}
        self.found = {f'b{sid}': report(sid) for sid in sids}

    def configure(self, settings):
        for found in self.found.values():
            found['settings'].update(settings)

    def plan(self, goal, repair='', voters='', **wish):
        care = self_care.wanted_of({'repair': repair, 'voters': voters}.get)
        cluster = Cluster(boards_of(self.hosts, self.found))
        return plan_of(cluster, Wish(goal, 'kitchen', 'lan', self.dir, care=care, **wish))

    def refuses(self, message, goal, **wish):
        with self.subTest(message), self.assertRaisesRegex(Refusal, message):
            self.plan(goal, **wish)

    def values(self, key, goal, **wish):
        """The key's value in the planned zoo.cfg of each board."""
        texts = [
            zoo_cfg.with_block(zoo_cfg.lines_of(self.found[name]['own_settings']), 'kitchen',
                               dict(part['settings']))
            for name, part in sorted(self.plan(goal, **wish)['boards'].items())
        ]
        return [zoo_cfg.settings_of(text).get(key) for text in texts]


class Repair(Boards):
    def test_only_a_new_ensemble_gets_it_by_default(self):
        for goal in ('site', 'upgrade'):
            self.assertEqual(self.values(REPAIR, goal), [None] * 3)
        self.assertEqual(self.values(REPAIR, 'site', repair='true'), ['true'] * 3)
        self.found['b3'] = fresh(3)
        self.assertEqual(self.values(REPAIR, 'site'), [None] * 3)
        self.use(fresh, *SIDS)
        self.assertEqual(self.values(REPAIR, 'site'), ['true'] * 3)
        self.assertEqual(self.values(REPAIR, 'site', repair='false'), [None] * 3)
        self.refuses("picket_repair is 'maybe'", 'site', repair='maybe')

    def test_it_stays_on_and_reaches_a_new_card(self):
        self.configure({REPAIR: 'true'})
        self.found['b3'] = fresh(3)
        self.assertEqual(self.values(REPAIR, 'site'), ['true'] * 3)

    def test_a_line_outside_the_block_counts_until_the_variable_overrules_it(self):
        for name, value in (('b1', 'true'), ('b2', 'false')):
            self.found[name]['settings'][REPAIR] = self.found[name]['own_settings'][REPAIR] = value
        self.assertEqual(self.values(REPAIR, 'upgrade'), ['true', 'false', None])
        self.assertEqual(self.values(REPAIR, 'site', repair='no'), [None, 'false', None])

    def test_a_standalone_server_gets_it(self):
        self.use(fresh, 1)
        self.assertEqual(self.values(REPAIR, 'site'), ['true'])
        self.hosts['b1']['picket_settings'] = {'standaloneEnabled': True}
        self.assertEqual(self.values(REPAIR, 'site'), ['true'])

    def test_a_server_that_would_not_return_is_not_restarted(self):
        self.found['b2'].update(damage_in('{"data": {"reason": "bad", "onRestart": "fails"}}'))
        for goal in ('site', 'upgrade', 'reboot'):
            self.refuses('b2 would not return after a restart: bad', goal, may_pause=True)
        self.assertEqual(len(self.plan('backup')['turns']), 3)
        self.found['b2'].update(damage_in(''), mode=None)
        self.assertEqual(self.plan('site', repair='true')['turns'][0], 'b2')

    def test_damage_on_a_serving_majority_allows_no_restart(self):
        self.found['b2']['data_problem'] = 'bad checksum'
        self.assertIn('b2 is not intact: bad checksum', self.plan('reboot')['warnings'][0])
        self.found['b3']['data_problem'] = 'bad checksum'
        self.refuses('b2 and b3 is not intact', 'reboot', may_pause=True)
        self.assertEqual(len(self.plan('backup')['turns']), 3)


class HostAgent(Boards):
    def test_only_a_new_ensemble_gets_auto_by_default(self):
        for goal in ('site', 'upgrade'):
            self.assertEqual(self.values(AGENT, goal, version='0.9.0'), [None] * 3)
        self.hosts['b1']['picket_host_agent'] = 'auto'
        self.assertEqual(self.values(AGENT, 'upgrade'), ['auto', None, None])
        self.use(fresh, *SIDS)
        self.hosts['b1']['picket_host_agent'] = 'always'
        self.assertEqual(self.values(AGENT, 'site'), [None, 'auto', 'auto'])

    def test_a_member_keeps_its_value_and_a_new_card_follows_the_majority(self):
        self.use(member, *SIDS, 4)
        self.configure(lines(*SIDS, 4))
        self.found['b4'] = fresh(4)
        for found in self.found.values():
            found['version'] = '0.9.0'
        self.found['b1']['settings'][AGENT] = 'auto'
        self.assertEqual(self.values(AGENT, 'site'), ['auto', None, None, None])
        self.found['b2']['settings'][AGENT] = 'auto'
        self.assertEqual(self.values(AGENT, 'site'), ['auto', 'auto', None, 'auto'])

    def test_a_line_outside_the_block_counts_until_the_variable_overrules_it(self):
        for name, value in (('b1', 'auto'), ('b2', 'always')):
            self.found[name]['settings'][AGENT] = self.found[name]['own_settings'][AGENT] = value
        self.assertEqual(self.values(AGENT, 'upgrade'), ['auto', 'always', None])
        self.hosts['b1']['picket_host_agent'] = 'always'
        self.hosts['b2']['picket_host_agent'] = 'auto'
        self.assertEqual(self.values(AGENT, 'upgrade'), [None, 'auto', None])

    def test_mistakes_name_the_variable(self):
        self.hosts['b2']['picket_host_agent'] = True
        self.refuses('picket_host_agent of b2 is true: it must be auto or always', 'site')
        self.hosts['b1']['picket_settings'] = {AGENT: 'auto'}
        self.refuses('use picket_host_agent instead', 'site')


class AutomaticVoters(Boards):
    def swap(self, *observers):
        """The files list server 4 as the observer, but the leader has changed the roles."""
        def roles(*sids):
            return {**lines(*SIDS, 4), **{k: f'{v}:observer' for k, v in lines(*sids).items()}}

        self.use(member, *SIDS, 4)
        self.configure({**TLS, **roles(4), VOTERS: '3', 'reconfigEnabled': 'true', DIGEST: 's:x'})
        for found in self.found.values():
            found.update(has_super_login=True,
                         in_force={'version': 9, 'servers': roles(*observers)})
            found['resolved']['4'] = '10.0.0.4'
        for sid in observers:
            self.found[f'b{sid}']['mode'] = 'observer'

    def bootstrapping(self, goal, **wish):
        return [it['sid'] for it in self.plan(goal, **wish)['boards'].values() if it['bootstraps']]

    def backup(self):
        with tarfile.open(f'{self.dir}/backup.tar.gz', 'w:gz') as archive:
            archive.addfile(tarfile.TarInfo('version-2/snapshot.1f'))
        return archive.name

    def test_a_new_ensemble_starts_with_an_odd_number_of_eligible_voters(self):
        self.use(fresh, 1, 2, 3, 4, 5)
        self.assertEqual(self.values(VOTERS, 'site'), [None] * 5)
        self.assertEqual(self.plan('site', voters='5')['observers'], [])
        self.assertEqual(self.plan('site', voters='3')['observers'], [4, 5])
        self.hosts['b1']['picket_role'] = 'observer'
        self.assertEqual(self.plan('site', voters='5')['observers'], [1, 5])
        self.assertEqual(self.values(f'{VOTERS}.eligible', 'site', voters='5'),
                         ['false', *[None] * 4])

    def test_only_the_voters_of_a_new_empty_ensemble_get_the_bootstrap_marker(self):
        self.use(fresh, *SIDS, 4)
        self.assertEqual(self.bootstrapping('site', voters='3'), [1, 2, 3])
        self.assertEqual(self.bootstrapping('site'), [])
        self.assertEqual(self.bootstrapping('restore', voters='3', backup=self.backup()), [])
        self.swap(3)
        self.found.update({f'b{sid}': fresh(sid) for sid in SIDS})
        self.found['b4']['mode'] = None
        self.assertEqual(self.bootstrapping('site', voters='3'), [])

    def test_an_existing_ensemble_gets_the_required_keys_after_secure(self):
        self.refuses('need cluster TLS .* run picket.cluster.secure', 'site', voters='3')
        self.assertIn('not apply picket_voters', self.plan('secure', voters='3')['warnings'][0])
        self.configure(TLS)
        required = {VOTERS: '3', 'reconfigEnabled': 'true', 'db.autocreate': 'false'}
        for key, value in required.items():
            self.assertEqual(self.values(key, 'site', voters='3'), [value] * 3)
            self.assertEqual(self.values(key, 'upgrade'), [None] * 3)

    def test_everything_that_is_missing_is_named(self):
        self.use(fresh, 1, 2)
        self.hosts['b1']['picket_settings'] = {'group.1': '1:2', 'db.autocreate': True}
        self.refuses('three boards.*TLS.*dynamic.*group.*autocreate', 'site',
                     voters='3', reconfig=OFF, protection=protection.Wanted('off'))
        self.refuses('picket_voters is 4', 'site', voters='4')
        self.hosts['b1']['picket_settings'] = {VOTERS: 3}
        self.refuses('use picket_voters instead', 'site')

    def test_every_playbook_accepts_changed_roles(self):
        self.swap(3)
        for goal in ('site', 'upgrade', 'reboot', 'backup', 'secure', 'reconfigure', 'restore'):
            plan = self.plan(goal, backup=self.backup())
            self.assertEqual((plan['observers'], plan.get('change')), ([3], None), goal)
        self.assertEqual(self.values(VOTERS, 'upgrade'), ['3'] * 4)
        del self.hosts['b3']
        self.refuses('Correct the inventory', 'site')

    def test_their_requirements_stay_until_they_are_turned_off(self):
        self.swap(3)
        self.refuses('picket_voters=off', 'secure', protection=protection.Wanted('off'))
        self.assertEqual(self.values(VOTERS, 'site', voters='off'), [None] * 4)
        self.configure({VOTERS: 'off'})
        self.assertEqual(self.plan('reconfigure')['rounds'], ['promote server 3 to voter'])

    def test_a_newcomer_stands_by_before_a_voter_leaves(self):
        self.swap(3)
        self.hosts['b2']['picket_role'] = 'gone'
        self.assertEqual(self.plan('reconfigure')['change']['spare'], 2)
        self.hosts['b5'], self.found['b5'] = {'picket_id': 5}, fresh(5)
        self.assertEqual(self.plan('reconfigure')['rounds'], [
            'start server 5', 'add server 5 as an observer', 'remove server 2', 'retire server 2'])
        self.assertEqual(self.values('server.5', 'reconfigure'), ['b5:2888:3888:observer'])
        self.assertEqual(self.values(VOTERS, 'reconfigure'), ['3'])

    def test_a_sole_voter_gets_a_second_one(self):
        self.swap(2, 3, 4)
        self.assertEqual(self.plan('reconfigure')['rounds'], ['promote server 2 to voter'])

    def test_a_reset_treats_a_standby_as_a_voter(self):
        self.swap(3)
        del self.found['b1'], self.found['b2']
        self.refuses('may lose quorum without b3 and b4', 'reset')
