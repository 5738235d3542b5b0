"""What the playbooks decide about cluster TLS, key rotation and client TLS."""
import copy
import itertools
import pathlib
import tempfile
import unittest

from ansible_collections.picket.cluster.plugins.module_utils import zoo_cfg
from ansible_collections.picket.cluster.plugins.module_utils.peer import credentials, places
from ansible_collections.picket.cluster.plugins.plugin_utils import certificates
from ansible_collections.picket.cluster.plugins.plugin_utils.cluster import Cluster
from ansible_collections.picket.cluster.plugins.plugin_utils.inventory import boards_of
from ansible_collections.picket.cluster.plugins.plugin_utils.plan import Wish, plan_of
from ansible_collections.picket.cluster.plugins.plugin_utils.protection import STAGES, wanted_of
from ansible_collections.picket.cluster.plugins.plugin_utils.refusal import Refusal
from test_plan import APACHE, SIDS, fresh, member

EVERYTHING = {'key_version': 2, 'client_tls': 'require'}


def pem(*names):
    return ''.join(f'-----BEGIN CERTIFICATE-----\n{name}\n-----END CERTIFICATE-----\n'
                   for name in names)


class Protection(unittest.TestCase):
    """Applies plans to model boards, which then report what they were given."""

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = pathlib.Path(directory.name)
        (self.dir / 'picket_0.9.0_arm64.deb').touch()
        (self.dir / 'boards').mkdir()
        self.issue('first')
        self.hosts = {f'b{sid}': {'picket_id': sid} for sid in SIDS}
        self.generated = itertools.count()

    def issue(self, *authorities):
        for name in ('board-ca.pem', 'ca-bundle.pem'):
            (self.dir / name).write_text(pem(*authorities))
        for name in ('b1', 'b2', 'b3', 'b4'):
            (self.dir / f'boards/{name}.pem').write_text(pem(name, authorities[0]))

    def plan(self, goal, **variables):
        wanted = wanted_of(lambda name: str(variables.get(name, '')), str(self.dir))
        wish = Wish(goal, 'kitchen', 'lan', str(self.dir), protection=wanted)
        plan = plan_of(Cluster(boards_of(self.hosts, self.found)), wish)
        return {**plan, 'generated': f'key{next(self.generated)}'}

    def refuses(self, message, goal, **variables):
        with self.subTest(message), self.assertRaisesRegex(Refusal, message):
            self.plan(goal, **variables)

    def found_ensemble(self, outside='', **variables):
        self.found = {name: fresh(host['picket_id']) for name, host in self.hosts.items()}
        for found in self.found.values():
            found['own_settings'] = zoo_cfg.settings_of(outside)
        plan = self.plan('site', **variables)
        for name in plan['turns']:
            self.apply(plan, name)

    def apply(self, plan, name):
        """Returns whether the board has changed."""
        part, before = plan['boards'][name], self.found[name]
        outside = zoo_cfg.lines_of(before['own_settings'])
        settings = zoo_cfg.settings_of(zoo_cfg.with_block(outside, 'k', dict(part['settings'])))
        after = {**member(part['sid']), 'settings': settings,
                 'own_settings': before['own_settings'],
                 'has_super_login': bool(part['super_login']),
                 'version': part['package'].split('_')[1] if part['package'] else before['version']}
        known = {key['mark']: key['mark'] for key in plan['key_sources']}
        known['generated'] = plan['generated']
        for prefix, setting in (('key', 'keyFile'), ('second_key', 'secondKeyFile')):
            if path := settings.get(f'picket.cluster.{setting}'):
                key = part['keys'][path]
                after.update({f'{prefix}_file': path, f'{prefix}_mark': known[key['mark']],
                              f'{prefix}_version': key['version']})
        kept = before if credentials.has_client_tls(settings) else {}
        files = part['certificates']
        after['certificates'] = {**dict.fromkeys(credentials.CERTIFICATE_FILES),
                                 **kept.get('certificates', {}),
                                 **{it: credentials.fingerprint_of(files[it]) for it in files}}
        after['authorities'] = (credentials.authorities_in(files[places.BOARD_CA])
                                if places.BOARD_CA in files else kept.get('authorities', []))
        self.found[name] = after
        return after != before

    def restarts(self, **variables):
        """Runs `secure`. Yields after each restart."""
        for _ in range(10):
            plan = self.plan('secure', **variables)
            if not plan['rounds']:
                return
            for name in plan['turns']:
                if self.apply(plan, name):
                    self.assert_boards_work_together(plan)
                    yield name
        self.fail('secure does not end')

    def secure(self, **variables):
        return list(self.restarts(**variables))

    def values(self, key):
        return {found['settings'].get(key) for found in self.found.values()}

    def stages(self):
        return {stage or 'off' for stage in self.values('picket.cluster.tls')}

    def assert_boards_work_together(self, plan):
        positions = [STAGES.index(stage) for stage in self.stages()]
        self.assertLessEqual(max(positions) - min(positions), 1)
        for dialer, listener in itertools.permutations(self.found.values(), 2):
            self.assertIn(dialer['key_mark'], (listener['key_mark'], listener['second_key_mark']))
        for sid, address in plan['servers'].items():
            settings = self.found[f'b{sid}']['settings']
            port = settings['secureClientPort' if plan['tls'] else 'clientPort']
            self.assertEqual(address.rpartition(':')[2], port)

    def test_the_stage_of_a_new_ensemble(self):
        for stage, variables in (('require', {}), ('off', {'cluster_tls': 'false'}),
                                 ('prefer', {'cluster_tls': 'prefer'})):
            self.found_ensemble(**variables)
            self.assertEqual(self.stages(), {stage})
        self.found_ensemble(key_version=7, client_tls='require')
        self.assertEqual(self.values('clientPort'), {None})
        self.assertEqual(self.secure(key_version=7, client_tls='require'), [])
        for host in self.hosts.values():
            host['picket_settings'] = {'sslQuorum': True}
        self.found_ensemble()
        self.assertEqual((self.stages(), self.secure()), ({'off'}, []))

    def test_a_migration_leaves_tls_off(self):
        self.found = {f'b{sid}': {**member(sid), **APACHE, 'version': None, 'key_mark': None,
                                  'directories': []} for sid in SIDS}
        self.refuses('ZooKeeper was found', 'secure')
        plan = self.plan('migrate', cluster_tls='require')
        self.assertIsNone(dict(plan['boards']['b1']['settings'])['picket.cluster.tls'])
        self.assertRegex(plan['warnings'][0], 'not apply picket_cluster_tls')

    def test_every_stage_is_reached_from_every_other_with_the_leader_last(self):
        for start, end in itertools.product(STAGES, repeat=2):
            self.found_ensemble(cluster_tls=start)
            rounds = abs(STAGES.index(start) - STAGES.index(end))
            self.assertEqual(self.secure(cluster_tls=end), ['b2', 'b3', 'b1'] * rounds)
            self.assertEqual(self.stages(), {end})

    def test_a_run_can_be_interrupted_after_any_restart(self):
        for count in range(1, 9):
            self.found_ensemble(cluster_tls='off')
            old = self.found['b1']['key_mark']
            list(itertools.islice(self.restarts(**EVERYTHING), count))
            interrupted = copy.deepcopy(self.found)
            for goal in ('site', 'upgrade'):
                plan = self.plan(goal, cluster_tls='off', client_tls='off', key_version=9)
                self.assertFalse(any(self.apply(plan, name) for name in plan['turns']))
                self.assertRegex(plan['warnings'][0], 'secure is unfinished')
            self.assertEqual(len(self.secure(**EVERYTHING)), 9 - count)
            keys = {(it['key_mark'], it['second_key_mark']) for it in self.found.values()}
            self.assertEqual([(key == old, second) for key, second in keys], [(False, None)])
            self.assertEqual((self.stages(), self.values('clientPort')), ({'require'}, {None}))
            self.assertEqual(self.secure(**EVERYTHING), [])

            self.found = copy.deepcopy(interrupted)
            self.secure(cluster_tls='off', client_tls='off')
            self.assertEqual((self.stages(), self.values('secureClientPort')), ({'off'}, {None}))
            self.assertEqual({it['key_version'] for it in self.found.values()}, {2})

            for name in interrupted:
                self.found = {**copy.deepcopy(interrupted), name: fresh(int(name[1]))}
                plan = self.plan('site')
                self.assertEqual([it for it in plan['turns'] if self.apply(plan, it)], [name])
                self.assert_boards_work_together(plan)

    def test_a_power_cut_between_the_last_two_files_of_a_rotation(self):
        for count in (6, 8):
            self.found_ensemble()
            found = self.found[list(itertools.islice(self.restarts(key_version=2), count))[-3]]
            found.update(second_key_mark=found['key_mark'], second_key_version=2)
            self.secure()
            self.assertEqual(self.values('picket.cluster.secondKeyFile'), {None})
            self.assertEqual({it['key_version'] for it in self.found.values()}, {2})

    def test_a_board_that_is_locked_out_follows_the_others(self):
        self.found_ensemble(cluster_tls='off')
        stale = {**self.found['b3'], 'mode': None, 'is_idle': True}
        self.secure(**EVERYTHING)
        current = self.found['b3']
        for goal in ('site', 'secure'):
            self.found['b3'] = stale
            plan = self.plan(goal)
            self.assertEqual([it for it in plan['turns'] if self.apply(plan, it)], ['b3'])
            self.assertEqual(self.found['b3'], current)

    def test_a_stopped_server_is_started_before_anything_changes(self):
        self.found_ensemble(cluster_tls='prefer')
        self.found['b3'].update(mode=None, is_idle=True)
        self.assertEqual(self.plan('secure')['rounds'],
                         ['start or repair b3', 'set cluster TLS to require'])

    def test_a_stage_that_was_set_by_hand_is_kept_and_can_be_lowered(self):
        self.found_ensemble('picket.cluster.tls=require\n')
        self.secure(cluster_tls='off')
        self.assertEqual(self.stages(), {'off'})

    def test_the_plain_port_is_closed_and_comes_back_as_it_was(self):
        self.hosts['b2']['picket_settings'] = {'clientPort': 2182, 'clientPortAddress': '10.9.0.2'}
        self.found_ensemble()
        before = copy.deepcopy(self.found)
        self.secure(client_tls='require', tls_port=2443)
        self.assertEqual(self.values('clientPort'), {None})
        self.assertEqual(self.values('clientPortAddress'), {None, '10.9.0.2'})
        self.assertEqual(self.values('secureClientPortAddress'), {None, '10.9.0.2'})
        self.assertEqual(self.secure(), [])
        for goal in ('site', 'upgrade', 'reboot', 'backup', 'reconfigure'):
            plan = self.plan(goal)
            self.assertEqual((plan['tls'], plan['servers']['2']),
                             (credentials.QUERY_OPTIONS, '10.9.0.2:2443'))
        self.refuses('clients use 2443', 'secure', tls_port=2281)
        self.secure(client_tls='off')
        self.assertEqual(self.found, before)

    def test_only_a_new_board_needs_the_certificate_directory(self):
        self.found_ensemble(client_tls='require')
        del self.hosts['b1']
        self.hosts['b4'], self.found['b4'] = {'picket_id': 1}, fresh(4)
        self.found = {name: self.found[name] for name in ('b4', 'b2', 'b3')}
        plan = self.plan('site', tls_clients='app')
        self.assertEqual(plan['certificates'], {
            'directory': str(self.dir), 'clients': [],
            'boards': {'b4': ['10.0.0.4', 'b4.lan', 'b4', 'b1', 'isos.lan']},
        })
        self.assertEqual((plan['lost'], plan['asker']), ({'1': '10.0.0.1:2281'}, 'b2'))
        self.issue('another')
        self.refuses('does not have the CA that b2 uses', 'site')
        self.apply(plan, 'b4')
        self.assertNotIn('certificates', self.plan('site'))

    def test_all_boards_trust_a_new_ca_before_one_uses_it(self):
        self.found_ensemble(client_tls='require')
        self.issue('second', 'first')
        self.assertEqual(sorted(self.plan('secure')['boards']['b1']['certificates']),
                         [places.BOARD_CA, places.CA_BUNDLE])
        self.assertEqual(len(self.secure()), 6)
        self.assertEqual(self.found['b1']['certificates'][places.CERTIFICATE],
                         credentials.fingerprint_of(str(self.dir / 'boards/b1.pem')))

    def test_no_rollback_locks_a_server_out(self):
        def return_to_zookeeper():
            for found in self.found.values():
                former = {**found['settings'], 'extendedTypesEnabled': 'true'}
                found.update(APACHE, stage='replaced', former_settings=former)
                del found['settings']['picket.access']

        for message, variables in {
            'stage require. Run picket.cluster.secure -e picket_cluster_tls=off first': {},
            'stage prefer': {'cluster_tls': 'prefer'},
            'TLS is on.*picket_client_tls=off': {'cluster_tls': 'off', 'client_tls': 'accept'},
        }.items():
            self.found_ensemble(**variables)
            return_to_zookeeper()
            self.refuses(f'ZooKeeper .*{message}', 'give_back')
        self.found_ensemble(cluster_tls='accept')
        return_to_zookeeper()
        self.assertEqual(len(self.plan('give_back')['turns']), 3)
        self.found_ensemble(cluster_tls='accept')
        next(self.restarts(cluster_tls='accept', key_version=2))
        return_to_zookeeper()
        self.refuses('rotation is unfinished', 'give_back')

    def test_mistakes(self):
        self.found_ensemble(key_version=3)
        self.assertRegex(self.plan('secure', key_version=2)['warnings'][0], 'set it to 4')
        self.refuses('off, accept, prefer or require', 'secure', cluster_tls='on')
        self.refuses('picket_client_tls is true', 'secure', client_tls='true')
        self.refuses('picket_key_version is true', 'secure', key_version='true')
        self.refuses('picket_tls_port is 443', 'secure', tls_port=443)
        self.refuses('2181, which b1 uses', 'secure', client_tls='accept', tls_port=2181)
        self.refuses('picket_tls_clients needs client TLS', 'secure', tls_clients='app')
        for message, settings in (('use picket.cluster.secure', {'picket.cluster.tls': 'off'}),
                                  ('b1 has its own secureClientPort', {'secureClientPort': 1})):
            self.hosts['b1']['picket_settings'] = settings
            self.refuses(message, 'secure', client_tls='accept')
        del self.hosts['b1']['picket_settings']
        self.found['b1']['settings']['server.1'] += ';2181'
        self.refuses('server.1 has a client port', 'secure', client_tls='require')
        self.found['b1']['settings']['picket.cluster.secondKeyFile'] = '/etc/picket/next'
        self.refuses('manual key rotation', 'site')
        del self.found['b3']
        self.hosts['b3']['ansible_host'] = '10.0.0.3'
        self.refuses('omit --limit', 'secure')

    def test_too_few_voters_need_consent_to_the_downtime(self):
        self.hosts = {'b1': self.hosts['b1']}
        self.found_ensemble()
        self.assertEqual(self.secure(), [])
        self.refuses('picket_accept_pause', 'secure', key_version=2)

    def test_the_version_is_stored_with_the_key_without_changing_it(self):
        reports = []
        for version in (1, 12):
            text = credentials.key_text('secret\n# key version 5\n', version)
            (self.dir / 'key').write_text(text)
            reports.append(credentials.report(str(self.dir / 'key'), None))
        self.assertEqual([it['key_version'] for it in reports], [1, 12])
        self.assertEqual(reports[0]['key_mark'], reports[1]['key_mark'])

    def test_a_missing_or_failing_command_is_explained(self):
        for command, message in ((str(self.dir / 'none'), 'set picket_command'),
                                 ('sh -c "echo no space >&2; exit 2"', 'certificates: no space'),
                                 ('true', 'did not create')):
            with self.assertRaisesRegex(Refusal, message):
                certificates.issue(command, str(self.dir), {'b9': []}, [])
