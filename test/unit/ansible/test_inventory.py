"""What the planning task makes of whole inventories: variables, names and default backups."""
import collections
import pathlib
import re
import sys
import unittest
from unittest import mock

from test_plan import SIDS, fresh, member
from test_self_care import Boards

# The real modules would install Ansible's collection loader, which breaks the other tests' imports.
STUBS = {'ansible.plugins.action': mock.Mock(ActionBase=type('Action', (), {'run': mock.Mock()})),
         'ansible.utils.display': mock.Mock()}
try:
    with mock.patch.dict(sys.modules, STUBS):
        from ansible_collections.picket.cluster.plugins.action import picket_plan
except ImportError:
    picket_plan = None

ROOT = pathlib.Path(__file__).parents[3]
URL = 'picket.mqtt.url'


@unittest.skipIf(picket_plan is None, 'Ansible is not installed')
class Inventories(Boards):
    def use(self, report, *sids):
        super().use(report, *sids)
        self.brokers = {}

    def run_task(self, goal='site', **options):
        """Returns the plan. Its `said` has the warnings and the refusal."""
        hosts = {name: {**it, 'peer_found': {'board': self.found.get(name)}}
                 for name, it in {**self.brokers, **self.hosts}.items()}
        action = picket_plan.ActionModule()
        action._task = mock.Mock(args=collections.defaultdict(
            bool, goal=goal, name='kitchen', domain='lan', timeout=9, packages=self.dir, **options))
        with mock.patch.object(picket_plan, 'Display') as display:
            plan = action.run(None, {
                'hostvars': hosts, 'ansible_play_hosts_all': list(self.found),
                'groups': {'picket': list(self.hosts), 'picket_broker': list(self.brokers)}})
        said = [it.args[0] for it in display().warning.call_args_list] + [plan.get('msg', '')]
        return {'failed': False, **plan, 'said': '\n'.join(said)}

    def check(self, fails, message, goal='site'):
        plan = self.run_task(goal)
        self.assertRegex(plan['said'], message)
        self.assertEqual(plan['failed'], fails, plan['said'])
        return plan

    def rename(self, old, new):
        self.hosts[new], self.found[new] = self.hosts.pop(old), self.found.pop(old)

    def test_a_near_miss_is_refused_for_a_new_board(self):
        for typo, meant in (('picket_base_partiton', 'picket_base_partition'),
                            ('picket_host_power_off', 'picket_host_powers_off'),
                            ('picket_mqtt_anonymus', 'picket_mqtt_anonymous')):
            self.use(member, *SIDS)
            self.hosts['b3'][typo] = 'x'
            self.check(False, f'{typo}.* b3: did you mean {meant}')
            self.found['b3'] = fresh(3)
            self.check(True, f'{typo}.* b3: did you mean {meant}')
            self.check(False, typo, 'backup')

    def test_a_near_miss_of_a_server_variable_is_always_refused(self):
        for typo, message in (('picket_rol', 'did you mean picket_role'),
                              ('picket_verison', 'did you mean picket_version'),
                              ('picket_mqtt_writeable', 'did you mean picket_mqtt_writable'),
                              ('picket_supervisor_host', 'check its name')):
            self.hosts['b3'] = {'picket_id': 3, typo: 'x'}
            self.check(True, message)

    def test_other_unknown_variables_are_named_once(self):
        self.use(fresh, *SIDS)
        for host in self.hosts.values():
            host.update(picket_psu='left', piket_rack='a', ticket='1')
        self.brokers['mq'] = {'ansible_host': '10.0.0.9', 'picket_web_ui': 'read'}
        said = self.check(False, 'picket_psu.* b1, b2 and b3')['said']
        self.assertEqual(re.findall(r'variable (\w+)', said),
                         ['picket_psu', 'picket_web_ui', 'piket_rack'])

    def test_every_variable_that_is_read_or_documented_is_known(self):
        files = [*ROOT.glob('ansible/[pr]*/**/*.yml'), *ROOT.glob('ansible/plugins/*/*.py'),
                 *ROOT.glob('docs/*/ansible.md'), ROOT / 'ansible/inventory-sample.ini']
        names = {name for it in files
                 for name in re.findall(r'\bpicket_[a-z_]*[a-z]\b', it.read_text())}
        names -= {'picket_broker', 'picket_psu', 'picket_base_partiton', *(it.stem for it in files)}
        self.assertEqual(names - set(picket_plan.variables.KNOWN), set())

    def test_the_login_of_the_broker_must_reach_the_servers(self):
        self.use(fresh, *SIDS)
        self.brokers['b2'] = self.hosts['b2']
        self.hosts['b2'].update(picket_mqtt_password='sesame', picket_mqtt_users={'a': 'sesame'})
        plan = self.check(True, '^picket_mqtt_password is set for b2, but not for b1 and b3')
        self.assertNotIn('sesame', plan['said'])
        self.found = {name: member(it['picket_id']) for name, it in self.hosts.items()}
        self.check(True, 'picket_mqtt_password')
        self.configure({URL: 'mqtt://b2:1883'})
        self.check(False, 'picket_mqtt_password')
        for host in self.hosts.values():
            host['picket_mqtt_password'] = 'sesame'
        self.check(False, '^$')

    def test_a_broker_needs_only_the_variables_that_it_reads(self):
        self.use(fresh, *SIDS)
        for host in self.hosts.values():
            host.update(picket_name='kitchen', picket_mqtt_password='a')
        self.brokers['mq'] = {'ansible_host': '10.0.0.9', 'picket_mqtt_password': 'b'}
        self.check(True, 'picket_mqtt_password differs between b1 and mq')
        self.brokers['mq']['picket_mqtt_password'] = 'a'
        self.check(False, '^$')
        self.brokers['mq']['picket_voters'] = 3
        self.check(True, 'picket_voters is set for mq, but not')

    def test_no_variable_depends_on_the_order_of_hosts(self):
        for variable in ('picket_voters', 'picket_client_tls', 'picket_super_login', 'picket_name'):
            for report, name in ((fresh, 'b1'), (fresh, 'b3'), (member, 'b2')):
                self.use(report, *SIDS)
                self.hosts[name][variable] = 'x'
                self.check(report is fresh, f'{variable} is set for {name}')
        del self.found['b2']
        self.check(False, 'picket_name is set for b2')

    def test_spelling_and_variables_of_one_board_may_differ(self):
        self.use(fresh, 0, 1, 2)
        for host, value in zip(self.hosts.values(), (True, 'yes', 'True'), strict=True):
            host['picket_repair'] = value
        self.hosts['b0'].update(picket_backup_timer_dir='/mnt/a', picket_base_wifi=False,
                                picket_mqtt_replay_bytes=65536, picket_page='read')
        self.assertIn('server.0', dict(self.check(False, '^$')['boards']['b1']['settings']))

    def test_a_new_server_is_not_named_after_the_control_node(self):
        for name in ('localhost', 'LocalHost.localdomain', 'ip6-localhost', '127.0.0.1', '::1'):
            self.use(fresh, *SIDS)
            self.rename('b1', name)
            self.check(True, f'{name} .*ansible_connection=local')
        self.use(member, *SIDS)
        self.hosts['localhost'], self.found['localhost'] = {'picket_id': 4}, fresh(4)
        self.check(True, 'ansible_connection=local', 'reconfigure')

    def test_a_member_keeps_localhost_only_if_its_server_line_needs_it(self):
        self.rename('b1', 'localhost')
        self.brokers['localhost'] = self.hosts['localhost']
        plan = self.check(False, 'ansible_connection=local')
        self.assertNotIn('localhost', str([plan['names']['b2'], plan['boards']['b2']]))
        self.configure({'server.1': 'localhost:2888:3888'})
        plan = self.check(False, 'server.1 has the name localhost')
        self.assertIn('10.0.0.1 localhost', str(plan['names']['b2']))

    def test_a_tunnel_is_not_the_address_of_a_board(self):
        self.hosts['b3']['ansible_host'] = '127.0.0.1'
        self.assertEqual(self.check(False, '^$')['addresses']['b3'], '10.0.0.3')
        del self.found['b3']
        for found in self.found.values():
            del found['resolved']['3']
        self.check(True, 'set its picket_address')
        self.hosts['b3']['picket_address'] = '::1'
        self.check(True, 'picket_address of b3 is ::1')

    def test_the_boards_must_be_able_to_find_the_broker(self):
        for name, host in (('localhost', None), ('mq', '::1'), ('mq', 'alias'), ('alias', None)):
            self.use(member, *SIDS)
            self.found['b2']['resolves_broker'] = 'alias' not in (name, host)
            self.brokers[name] = {'ansible_host': host}
            self.check(True, f'set picket_address for {name}')
        self.configure({URL: 'mqtt://alias:1883'})
        self.check(False, 'set picket_address for alias')
        self.brokers['alias']['picket_address'] = '10.0.0.9'
        self.found['b2']['resolves_broker'] = True
        self.assertIn([URL, 'mqtt://10.0.0.9:1883'],
                      self.check(False, '^$')['boards']['b1']['settings'])

    def test_only_a_new_ensemble_gets_daily_backups_unasked(self):
        def backups(**options):
            return self.run_task(**options)['has_init_backups']

        self.assertEqual([backups(), backups(daily_backups=True)], [False, True])
        self.found['b2']['has_init_backups'] = True
        self.assertEqual([backups(), backups(daily_backups=False)], [True, False])
        self.use(fresh, *SIDS)
        self.assertEqual([backups(), backups(daily_backups='no')], [True, False])
