"""What the playbooks decide and refuse, from inventories and what boards report."""
import pathlib
import tarfile
import tempfile
import unittest
import zlib

from ansible_collections.picket.cluster.plugins.plugin_utils.cluster import Cluster
from ansible_collections.picket.cluster.plugins.plugin_utils.inventory import boards_of
from ansible_collections.picket.cluster.plugins.plugin_utils.packages import order_of
from ansible_collections.picket.cluster.plugins.plugin_utils.plan import GUARDS, Wish, plan_of
from ansible_collections.picket.cluster.plugins.plugin_utils.refusal import Refusal

SIDS = (1, 2, 3)
SETTINGS = {'dataDir': '/srv/z', 'clientPort': '2182',
            **{f'server.{sid}': f'b{sid}:2888:3888' for sid in SIDS}}
APACHE = {'former': 'apache', 'stage': 'noted', 'server_version': '3.8.0'}
STOPPED = {'is_running': False, 'is_idle': True, 'mode': None}


def fresh(sid):
    nothing = 'version ensemble sid key_mark mode server_version former stage restoring'.split()
    return {
        **dict.fromkeys(nothing), 'architecture': 'arm64', 'addresses': [f'10.0.0.{sid}'],
        'settings': {}, 'own_settings': {}, 'resolved': {}, 'has_served': False, 'is_idle': True,
        'remembers_voters': False, 'key_file': '/key', 'has_znodes': False, 'free_bytes': 1 << 30,
        'key_version': 1, 'second_key_mark': None, 'certificates': {}, 'authorities': [],
        'in_force': None, 'has_super_login': False, 'preferred_addresses': {},
        'is_repairing': False, 'data_problem': '', 'would_return': True,
        'shared_files': {}, 'has_init_backups': False, 'is_running': False,
    }


def member(sid):
    return {
        **fresh(sid), 'version': '0.9.0', 'ensemble': 'kitchen', 'sid': sid, 'key_mark': 'a',
        'settings': dict(SETTINGS), 'own_settings': {'tickTime': '900', 'maxCnxns': str(sid)},
        'resolved': {str(each): f'10.0.0.{each}' for each in SIDS}, 'has_served': True,
        'remembers_voters': True, 'is_idle': False, 'is_running': True,
        'mode': 'leader' if sid == 1 else 'follower',
    }


class Plans(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = pathlib.Path(directory.name)
        for name in ('0.9.0_arm64', '0.10.0_arm64', '1.0.0_amd64'):
            (self.dir / f'picket_{name}.deb').touch()
        self.hosts = {f'b{sid}': {'picket_id': sid} for sid in SIDS}
        self.found = {f'b{sid}': member(sid) for sid in SIDS}

    def plan(self, goal, **wish):
        cluster = Cluster(boards_of(self.hosts, self.found))
        return plan_of(cluster, Wish(goal, 'kitchen', 'lan', str(self.dir), **wish))

    def refuses(self, message, goal, **wish):
        with self.subTest(message), self.assertRaisesRegex(Refusal, message):
            self.plan(goal, **wish)

    def backup(self, name='version-2/snapshot.1f'):
        path = self.dir / 'backup.tar.gz'
        with tarfile.open(path, 'w:gz') as archive:
            archive.addfile(tarfile.TarInfo(name))
        return str(path)

    def test_an_upgrade_takes_the_newest_package_and_the_leader_last(self):
        plan = self.plan('upgrade')
        self.assertEqual(plan['turns'], ['b2', 'b3', 'b1'])
        self.assertEqual(plan['boards']['b1']['package'], 'picket_0.10.0_arm64.deb')
        self.assertIsNone(self.plan('site')['boards']['b1']['package'])
        ordered = ['0.2.0~rc1', '0.2.0', '0.2.0+1', '0.2.1', '0.10.0']
        self.assertEqual(sorted(reversed(ordered), key=order_of), ordered)

    def test_every_playbook_refuses_a_running_release_before_0_8_0(self):
        for found in ({'version': '0.7.0'}, {'server_version': '3.9.5-picket-0.7.0, built on'},
                      {'version': None, 'former': 'checkout', 'stage': 'noted',
                       'server_version': '3.9.5-picket-0.1.0, built on'}):
            self.found['b3'] = {**member(3), **found}
            for goal in GUARDS:
                self.refuses('on b3 is older than 0.8.0.*systemctl stop picket', goal)
        self.found['b3'] = {**member(3), 'version': '0.8.0~rc1'}
        self.assertTrue(self.plan('upgrade')['boards']['b3']['can_roll_back'])

    def test_only_upgrade_accepts_such_a_release_once_its_servers_are_stopped(self):
        for found in self.found.values():
            found.update(STOPPED, version='0.3.0')
        self.found['b2']['is_running'] = True
        self.refuses('on b2 is older', 'upgrade')
        # An interrupted run has upgraded this board.
        self.found['b2'] = member(2)
        for goal in set(GUARDS) - {'upgrade'}:
            self.refuses('on b1 and b3 is older', goal)
        part = self.plan('upgrade')['boards']['b1']
        self.assertEqual([part[key] for key in ('package', 'can_roll_back')],
                         ['picket_0.10.0_arm64.deb', False])

    def test_such_a_release_is_never_installed(self):
        (self.dir / 'picket_0.7.0_arm64.deb').touch()
        self.refuses('picket_version is 0.7.0.* only 0.8.0 or later', 'upgrade', version='0.7.0')
        for name in ('0.9.0', '0.10.0'):
            (self.dir / f'picket_{name}_arm64.deb').unlink()
        for goal, found in (('site', fresh(3)), ('upgrade', {**member(3), **STOPPED})):
            self.found = {'b3': {**found, 'version': '0.7.0'}, 'b1': member(1)}
            self.refuses('b3 needs .*0.8.0 or later', goal)

    def test_such_a_release_is_replaced_where_no_server_uses_it(self):
        self.found['b3'] = {**fresh(3), 'version': '0.7.0'}
        self.assertEqual(self.plan('site')['boards']['b3']['package'], 'picket_0.9.0_arm64.deb')
        for sid in SIDS:
            self.found[f'b{sid}'] = {**member(sid), **APACHE, 'version': '0.7.0',
                                     'directories': []}
        self.assertEqual(self.plan('migrate')['boards']['b3']['package'], 'picket_0.10.0_arm64.deb')

    def test_a_new_card_gets_what_the_others_have(self):
        self.found['b3'] = {**fresh(3), 'key_mark': 'other'}
        plan = self.plan('site')
        new = plan['boards']['b3']
        self.assertEqual(new['package'], 'picket_0.9.0_arm64.deb')
        self.assertLessEqual(SETTINGS.items(), dict(new['settings']).items())
        self.assertEqual(new['first_settings'], [['tickTime', '900']])
        self.assertEqual([key['board'] for key in plan['key_sources']], ['b1'])
        self.assertEqual(plan['servers']['3'], '10.0.0.3:2182')

    def test_a_new_card_gets_the_leaders_users_and_broker_password(self):
        for sid in (1, 2):
            files = {'picket.sasl.jaasFile': '/users', 'picket.mqtt.passwordFile': f'/secret.{sid}'}
            self.found[f'b{sid}'].update(own_settings=files, shared_files=files)
        self.found['b3'] = fresh(3)
        plan = self.plan('site')
        self.assertEqual(dict(plan['boards']['b3']['first_settings']),
                         self.found['b1']['own_settings'])
        self.assertEqual([plan['boards'][it]['shared_files'] for it in self.hosts],
                         [[], [], ['/users', '/secret.1']])
        for path in ('/users', '/secret.1'):
            self.assertIn({'mark': path, 'board': 'b1', 'file': path}, plan['key_sources'])
        self.hosts['b3']['picket_settings'] = {'picket.sasl.jaasFile': '/own'}
        self.assertEqual(self.plan('site')['boards']['b3']['shared_files'], ['/secret.1'])

    def test_sites_and_the_leader_preference_reach_every_board(self):
        for name, variables in self.hosts.items():
            variables.update(picket_site='home' if name == 'b1' else 'away',
                             picket_settings={'picket.leader.prefer': 'site=home'})
        keys = ('picket.leader.prefer', 'picket.domain.1', 'picket.domain.2')
        for board in self.plan('site')['boards'].values():
            self.assertEqual([dict(board['settings']).get(key) for key in keys],
                             ['site=home', 'site=home', 'site=away'])

    def test_a_value_is_new_unless_a_member_has_it(self):
        self.found['b1']['settings'] = {**self.found['b1']['settings'], 'tickTime': '2'}
        self.found['b3'] = fresh(3)
        self.hosts['b3']['picket_settings'] = {'tickTime': 2, 'syncLimit': 9999}
        new_keys = self.plan('site')['boards']['b3']['new_keys']
        self.assertEqual({'tickTime', 'syncLimit'}.intersection(new_keys), {'syncLimit'})

    def test_only_an_ensemble_with_the_backups_of_init_passes_them_on(self):
        self.assertFalse(self.plan('site')['has_init_backups'])
        self.found['b2']['has_init_backups'] = True
        for goal in ('site', 'reconfigure'):
            self.assertTrue(self.plan(goal)['has_init_backups'])

    def test_a_local_name_is_pinned_to_the_preferred_interface_only_on_adoption(self):
        for found in self.found.values():
            found['settings']['server.2'] = 'b2.local:2888:3888'
            found['resolved']['2'] = '10.0.0.102'
        self.found['b2'].update(addresses=['10.0.0.2', '10.0.0.102'],
                                preferred_addresses={'10.0.0.102': '10.0.0.2'})
        self.assertEqual(self.plan('site')['addresses']['b2'], '10.0.0.102')
        self.found['b2']['ensemble'] = None
        self.assertEqual(self.plan('site')['addresses']['b2'], '10.0.0.2')

    def test_page_and_registry_are_opened_only_where_asked(self):
        self.hosts['b1'].update(picket_page='read', picket_settings={'admin.serverPort': 8081})
        self.hosts['b2'].update(picket_isos_port=2058, picket_page=False,
                                picket_settings={'picket.http.names': 'rack'})
        plan = self.plan('site')
        self.assertEqual(plan['pages'], ['http://10.0.0.1:8081/'])
        keys = ('picket.page', 'picket.isos.port', 'picket.http.names')
        self.assertEqual(
            [[dict(plan['boards'][it]['settings']).get(key) for key in keys] for it in self.hosts],
            [['read', None, 'b1.lan,b1,isos.lan'], ['off', '2058', 'b2.lan,b2,isos.lan,rack'],
             [None, None, None]],
        )
        self.hosts['b3']['picket_isos_port'] = 80
        self.refuses('picket_isos_port of b3 is 80', 'site')
        self.hosts['b3']['picket_page'] = True
        self.refuses('picket_page of b3 is true', 'site')

    def test_https_ports_get_their_url_and_names(self):
        self.hosts['b1'].update(picket_page='read', picket_settings={'admin.forceHttps': True})
        self.hosts['b2'].update(picket_settings={'picket.isos.securePort': 2059})
        plan = self.plan('site')
        self.assertEqual(plan['pages'], ['https://10.0.0.1:8080/'])
        self.assertIn('isos.lan', dict(plan['boards']['b2']['settings'])['picket.http.names'])

    def test_the_name_of_the_registry_leads_only_to_boards_that_have_one(self):
        def named():
            return [it.split()[2] for it in self.plan('site')['names']['b3'] if 'isos.lan' in it]

        self.hosts['b1']['picket_isos_port'] = 2058
        self.found['b2']['own_settings']['picket.isos.port'] = '2058'
        self.assertEqual(named(), ['b1', 'b2'])
        self.found['b1']['own_settings']['picket.isos.port'] = '2058'
        self.found['b3'] = fresh(3)
        self.assertEqual(named(), ['b3', 'b1', 'b2'])
        del self.found['b2']
        self.assertEqual(named(), ['b3', 'b1', 'b2'])

    def test_host_names_that_were_written_into_zoo_cfg_stay_known(self):
        for name, found in self.found.items():
            self.hosts[name]['picket_page'] = 'read'
            found['own_settings']['picket.http.names'] = 'rack'
        self.found['b3'] = fresh(3)
        for name, part in self.plan('site')['boards'].items():
            self.assertEqual(dict(part['settings'])['picket.http.names'],
                             f'{name}.lan,{name},isos.lan,rack')

    def test_a_replacement_answers_to_the_old_name(self):
        self.hosts['new'], self.found['new'] = self.hosts.pop('b3'), fresh(9)
        plan = self.plan('site')
        self.assertIn('10.0.0.9 new.lan new b3 isos.lan', plan['names']['b1'])
        self.assertEqual(plan['lost'], {'3': '10.0.0.3:2182'})

    def test_a_board_with_an_old_file_gets_the_list_that_serves(self):
        del self.found['b3']['settings']['server.2']
        self.refuses('do not have the same server lines', 'site')
        self.found['b3'].update(mode=None, is_idle=True)
        self.assertIn('server.2', dict(self.plan('site')['boards']['b3']['settings']))

    def test_a_fresh_board_alone_founds_nothing(self):
        self.found = {'b3': fresh(3)}
        for sid in SIDS:
            self.hosts[f'b{sid}']['ansible_host'] = f'10.0.0.{sid}'
        self.refuses('omit --limit', 'site')

    def test_only_reconfigure_adds_a_member(self):
        self.hosts['b4'], self.found['b4'] = {'picket_id': 4}, fresh(4)
        self.refuses('change the members with picket.cluster.reconfigure', 'site')

    def test_a_new_board_should_get_the_id_of_a_lost_one(self):
        del self.hosts['b3'], self.found['b3']
        self.hosts['b4'], self.found['b4'] = {'picket_id': 4}, fresh(4)
        self.refuses('Give a new board the picket_id of the lost server 3', 'reconfigure')

    def test_mistakes_in_a_line(self):
        for message, variables in {
            'picket_id of b3 is missing': {'picket_id': None},
            'from 0 to 254': {'picket_id': 255},
            'its picket_id is 0': {'picket_id': 0},
            'b2 and b3 have the same picket_id': {'picket_id': 2},
            'set picket_id=3': {'picket_id': 4},
            'voter, observer or gone': {'picket_role': 'leader'},
            'picket.cluster.reconfigure': {'picket_role': 'observer'},
            'but the board has 10.0.0.3': {'picket_address': '10.0.0.7'},
            'text on one line': {'picket_rack': 'a\nskipACL=yes'},
            'has server.4: remove it': {'picket_settings': {'server.4': 'x:1:2'}},
            'would change dataDir': {'picket_settings': {'dataDir': '/srv/other'}},
        }.items():
            self.hosts['b3'] = {'picket_id': 3, **variables}
            self.refuses(message, 'site')

    def test_boards_that_a_playbook_must_not_touch(self):
        def apache(**more):
            return {**APACHE, 'settings': {**SETTINGS, **more}}

        for goal, message, found in (
            ('reset', 'belongs to the ensemble garage', {'ensemble': 'garage'}),
            ('site', 'each claim to be the leader', {'mode': 'leader'}),
            ('site', 'a standalone server', {'settings': {'clientPort': '1'}}),
            ('site', 'picket.cluster.upgrade', {'former': 'checkout', 'stage': 'noted'}),
            ('site', 'picket.cluster.migrate', APACHE),
            ('site', 'restore was interrupted', {'restoring': {'is_imported': False}}),
            ('upgrade', 'picket_version=0.10.0', {'version': '0.11.0'}),
            ('upgrade', 'picket_VERSION_armhf.deb', {'architecture': 'armhf'}),
            ('upgrade', 'b3 has 100 MiB free', {'free_bytes': 100 << 20}),
            ('upgrade', 'No server was found on b3', fresh(3)),
            ('reconfigure', 'group lines', {'settings': {**SETTINGS, 'group.1': '1:2:3'}}),
            ('migrate', 'older than 3.8', {**APACHE, 'server_version': '3.4.13'}),
            ('migrate', 'not support dynamic.*not migrate TLS',
             apache(reconfigEnabled='true', sslQuorum='true')),
            ('migrate', 'not migrate SASL', apache(**{'quorum.auth.enableSasl': 'true'})),
        ):
            self.found['b3'] = {**member(3), **found}
            self.refuses(message, goal)

    def test_the_way_back_must_not_cost_znodes(self):
        for found in self.found.values():
            found.update(APACHE, stage='replaced', former_settings=SETTINGS)
        self.refuses('delete every TTL znode', 'give_back')
        self.found['b1']['settings']['server.4'] = 'b4:1:2'
        self.refuses('members have changed', 'give_back')

    def test_a_restore_fills_only_what_is_empty(self):
        backup = self.backup()
        plan = self.plan('restore', backup=backup)
        self.assertEqual(plan['imports'], ['b1', 'b2', 'b3'])
        for found in ({'has_znodes': True}, {'mode': None}):
            self.found['b3'] = {**member(3), **found}
            self.refuses('b3 holds data', 'restore', backup=backup)
        self.found['b3'].update(restoring={'checksum': plan['checksum'], 'is_imported': True})
        self.found['b3'].update(remembers_voters=False)
        self.assertEqual(self.plan('restore', backup=backup)['imports'], ['b1', 'b2'])
        # The run was cut off at its very end.
        for found in self.found.values():
            found.update(remembers_voters=True, has_znodes=True)
        self.assertEqual(self.plan('restore', backup=backup)['imports'], [])

    def test_a_reset_of_some_boards_asks_the_others(self):
        self.assertEqual(self.plan('reset')['turns'], [])
        del self.found['b3']
        self.refuses('one voter at a time', 'reset')
        self.refuses('one voter at a time', 'reset', may_pause=True)
        self.assertEqual(self.plan('reset', gives_up=True)['turns'], [])
        del self.found['b2']
        self.assertEqual([self.plan('reset')[key] for key in ('turns', 'gate')], [['b1'], 'spare'])

    def test_a_forgotten_password_takes_no_login_away(self):
        for found in self.found.values():
            found['settings']['picket.mqtt.passwordFile'] = '/etc/picket/mqtt-password'
        self.refuses('picket_mqtt_password is not set', 'upgrade', mqtt={'picket.mqtt.url': 'x'})

    def set_for_all(self, **variables):
        for sid in SIDS:
            self.hosts[f'b{sid}'] = {'picket_id': sid, **variables}

    def mqtt_keys(self, **wish):
        settings = self.plan('site', **wish)['boards']['b1']['settings']
        return {key[12:]: value for key, value in settings if key.startswith('picket.mqtt.')}

    def test_mqtt_variables_become_keys(self):
        self.set_for_all(
            picket_mqtt_topic='attic', picket_mqtt_include=['/home', '/lab'],
            picket_mqtt_exclude='/home/a, /home/b', picket_mqtt_values='yes',
            picket_mqtt_writable='/home', picket_mqtt_writes_per_minute=600,
            picket_mqtt_login='mqtt:sesame', picket_mqtt_home_assistant=True,
            picket_mqtt_home_assistant_prefix='ha')
        self.hosts['b1']['picket_mqtt_replay_bytes'] = 65536
        self.assertEqual(self.mqtt_keys(), {
            'topic': 'attic', 'include': '/home,/lab', 'exclude': '/home/a,/home/b',
            'values': 'true', 'replayBytesMax': '65536', 'writable': '/home',
            'writesPerMinute': '600', 'loginFile': '/etc/picket/mqtt-login',
            'homeAssistant': 'true', 'homeAssistantPrefix': 'ha'})
        self.assertNotIn('sesame', str(self.plan('site')))

    def test_settings_may_be_json_text_as_in_an_ini_inventory(self):
        self.set_for_all(picket_settings='{"picket.mqtt.locks": true}')
        self.assertEqual(self.mqtt_keys(), {'locks': 'true'})
        for text, message in (('{tickTime: 900}', 'not JSON: .*double quotes'), ('[]', 'must map')):
            self.set_for_all(picket_settings=text)
            self.refuses(message, 'site')

    def test_lock_topics_have_a_variable(self):
        self.set_for_all(picket_mqtt_locks='true')
        self.assertEqual(self.mqtt_keys(), {'locks': 'true'})

    def test_an_earlier_inventory_gets_no_new_mqtt_key(self):
        self.set_for_all(**{f'picket_mqtt_{name}': 'x' for name in (
            'port', 'username', 'password', 'users', 'plugs', 'anonymous', 'persistence')})
        self.assertEqual(self.mqtt_keys(mqtt={'picket.mqtt.url': 'x'}), {'url': 'x'})
        self.set_for_all(picket_settings={'picket.mqtt.topic': 'attic', 'tickTime': 900})
        before = self.plan('site')
        self.set_for_all(picket_mqtt_topic='attic', picket_settings={'tickTime': 900})
        self.assertEqual(self.plan('site'), before)

    def test_wrong_mqtt_variables_are_refused(self):
        for name, value, message in [
            ('values', 'maybe', 'true or false'), ('replay_bytes', '8M', 'from 65536 to'),
            ('writes_per_minute', 0, 'from 1 to'), ('topic', 'a/#', 'use a topic without'),
            ('home_assistant_prefix', 'ha/', 'empty levels'), ('include', 'home', 'start with /'),
            ('exclude', '/a /b', 'comma is missing'), ('writable', '/home/#', 'wildcard'),
            ('writable', ['/a', '/zookeeper/b'], 'has /zookeeper'),
            ('writable', '/a\nskipACL=yes', 'one line'), ('writable', 'home', 'start with /'),
            ('login', 'sesame', 'must be USER:PASSWORD, in quotes.$'),
        ]:
            self.set_for_all(**{f'picket_mqtt_{name}': value})
            self.refuses(f'^picket_mqtt_{name} of b1 (?!.*sesame).*{message}', 'site')
        self.set_for_all(picket_mqtt_topic='a', picket_settings={'picket.mqtt.topic': 'b'})
        self.refuses('both picket_mqtt_topic and picket.mqtt.topic', 'site')
        self.set_for_all(picket_mqtt_login='mqtt:sesame')
        self.hosts['b2']['picket_mqtt_login'] = 'mqtt:other'
        self.refuses('^picket_mqtt_login differs between b2 and b3: set it once', 'site')

    def test_the_brokers_acl_must_be_for_the_topic_in_use(self):
        self.set_for_all(picket_settings={'picket.mqtt.topic': 'attic'})
        self.plan('site', broker_prefixes={'picket.mqtt.topic': 'attic'})
        self.refuses("topic=attic, but the broker's ACL is for picket: set picket_mqtt_topic",
                     'site', broker_prefixes={'picket.mqtt.topic': 'picket'})

    def test_a_forgotten_login_is_not_taken_from_mqtt_writes(self):
        for found in self.found.values():
            found['settings']['picket.mqtt.loginFile'] = '/etc/picket/mqtt-login'
        self.assertEqual(self.mqtt_keys(), {})
        self.set_for_all(picket_mqtt_writable='/home')
        self.refuses('picket_mqtt_login is not set', 'site')
        self.assertEqual(self.mqtt_keys(knows_mqtt_login=True), {'writable': '/home'})

    def test_a_migration_says_where_the_data_go(self):
        self.found['b3'].update(APACHE, directories=['/mnt/ssd'])
        self.assertRegex(self.plan('migrate')['warnings'][0], 'b3 .* not in /mnt/ssd')

    def test_only_some_boards_are_wired_to_the_supervisor(self):
        self.hosts['b1']['picket_supervisor_port'] = '/dev/ttyAMA0'
        boards = self.plan('site')['boards']
        ports = [dict(boards[name]['settings'])['picket.supervisor.port'] for name in ('b1', 'b3')]
        self.assertEqual(ports, ['/dev/ttyAMA0', '/dev/not-wired'])

    def test_the_follower_with_most_room_makes_the_backup(self):
        self.found['b2']['free_bytes'] = 1
        self.assertEqual(self.plan('backup')['turns'], ['b3', 'b2', 'b1'])

    def test_a_backup_does_without_a_server_that_is_down(self):
        self.found['b3']['mode'] = None
        plan = self.plan('backup')
        self.assertEqual(plan['turns'], ['b2', 'b1'])
        self.assertRegex(plan['warnings'][0], 'b3 is not serving')

    def test_a_backup_of_a_single_server_needs_no_pause(self):
        self.hosts, self.found = {'b1': self.hosts['b1']}, {'b1': member(1)}
        for key in ('server.2', 'server.3'):
            del self.found['b1']['settings'][key]
        self.assertEqual(self.plan('backup')['turns'], ['b1'])

    def test_too_many_new_cards_are_named(self):
        self.found.update(b1={**member(1), 'mode': None}, b2=fresh(2), b3=fresh(3))
        self.assertRegex(self.plan('site')['warnings'][0], 'b2 and b3 have no data')

    def test_a_snapshot_is_restored_only_with_its_checksum(self):
        file, content = self.dir / 'tree.backup', b'ZKSN' + bytes(1 << 20)
        whole = content + zlib.adler32(content).to_bytes(8, 'big') + b'\0\0\0\1/'
        file.write_bytes(whole)
        self.assertEqual(self.plan('restore', backup=str(file))['imports'], ['b1', 'b2', 'b3'])
        for damaged in (whole[:4], whole[:-1], whole.replace(b'\0', b'\1', 1)):
            file.write_bytes(damaged)
            self.refuses('truncated or corrupt', 'restore', backup=str(file))

    def test_only_whole_backups_are_restored(self):
        self.refuses('use a file', 'restore', backup=self.backup('../snapshot.1'))
        cut = pathlib.Path(self.backup())
        cut.write_bytes(cut.read_bytes()[:-4])
        self.refuses('cannot be read', 'restore', backup=str(cut))
