"""What the playbooks plan, refuse and write for broker failover and catch-up."""
import socket
import subprocess
import unittest
from pathlib import Path

from ansible_collections.picket.cluster.plugins.module_utils.setup import failover_files
from ansible_collections.picket.cluster.plugins.plugin_utils import brokers
from ansible_collections.picket.cluster.plugins.plugin_utils.cluster import Cluster
from ansible_collections.picket.cluster.plugins.plugin_utils.inventory import boards_of
from ansible_collections.picket.cluster.plugins.plugin_utils.refusal import Refusal
from test_plan import SIDS, fresh
from test_self_care import Boards

CATCH_UP, FAST = 'picket.mqtt.catchUp', 'picket.mqtt.fastFailover'
FLOATING, ADDRESS = 'picket_broker_floating_address', '10.0.0.50'
MQTT = {'picket.mqtt.url': 'mqtt://b1:1883'}
ON, OFF = ['true'] * 3, [None] * 3


class Brokers(Boards):
    def set_for_all(self, **variables):
        for host in self.hosts.values():
            host.update(variables)

    def url(self, *names, goal='site'):
        group = {name: self.hosts[name] for name in names}
        cluster = Cluster(boards_of(self.hosts, self.found))
        floating = brokers.floating_address_of(group, self.hosts)
        brokers.refuse_missing_failover(group, floating, cluster, goal)
        return brokers.url_of(group, floating, cluster)

    def test_several_brokers_need_a_floating_address(self):
        self.assertEqual([self.url(), self.url('b2')], [None, 'mqtt://b2:1883'])
        self.assertRaisesRegex(Refusal, f'set {FLOATING}', self.url, 'b1', 'b2')
        self.set_for_all(**{FLOATING: ADDRESS}, picket_mqtt_port=1884)
        self.assertEqual(self.url('b1', 'b2'), 'mqtt://10.0.0.50:1884')
        self.assertRaisesRegex(Refusal, 'list the brokers', self.url)

    def test_brokers_must_have_the_same_users(self):
        self.set_for_all(**{FLOATING: ADDRESS})
        self.hosts['b2']['picket_mqtt_users'] = {'panel': 'secret'}
        self.assertRaisesRegex(Refusal, 'picket_mqtt_users differs', self.url, 'b1', 'b2')

    def test_bad_variables_are_named(self):
        for variable, value, message in (
            (FLOATING, '10.0.0.50/24', 'without a prefix length'),
            (FLOATING, 'fd00::50', 'IPv4'),
            (FLOATING, '127.0.0.1', 'unused IPv4'),
            ('ansible_host', ADDRESS, 'the address of b1'),
            ('picket_broker_router_id', 256, 'from 1 to 255'),
            ('picket_mqtt_persistence', True, 'retained messages'),
        ):
            with self.subTest(value), self.assertRaisesRegex(Refusal, message):
                brokers.floating_address_of({'b1': {FLOATING: ADDRESS, variable: value}}, {})

    def test_an_upgrade_does_not_point_servers_at_an_address_without_a_holder(self):
        self.set_for_all(**{FLOATING: ADDRESS})
        self.found['b1']['floating_address'] = None
        self.assertRaisesRegex(Refusal, 'site first', self.url, 'b1', goal='upgrade')
        self.found['b1']['floating_address'] = ADDRESS
        self.assertIn(ADDRESS, self.url('b1', goal='upgrade'))

    def test_fast_pings_come_with_the_floating_address(self):
        self.assertEqual(self.values(FAST, 'site', mqtt=MQTT, has_broker_failover=True), ON)
        self.configure({FAST: 'true'})
        self.assertEqual(self.values(FAST, 'site', mqtt=MQTT), OFF)

    def test_only_a_new_ensemble_with_a_broker_gets_catch_up(self):
        self.assertEqual(self.values(CATCH_UP, 'upgrade', mqtt=MQTT), OFF)
        self.assertEqual(self.plan('site', mqtt=MQTT)['catch_up_topic'], '')
        self.use(fresh, *SIDS)
        self.assertEqual(self.values(CATCH_UP, 'site'), OFF)
        self.assertEqual(self.values(CATCH_UP, 'site', mqtt=MQTT), ON)
        self.set_for_all(picket_settings={'picket.mqtt.topic': 'attic'})
        self.assertEqual(self.plan('site', mqtt=MQTT)['catch_up_topic'], 'attic')

    def test_catch_up_stays_on_until_it_is_turned_off(self):
        self.configure({CATCH_UP: 'true'})
        self.found['b3'] = fresh(3)
        self.assertEqual(self.values(CATCH_UP, 'site', mqtt=MQTT), ON)
        self.set_for_all(picket_mqtt_catch_up=False)
        self.assertEqual(self.values(CATCH_UP, 'site', mqtt=MQTT), ['false'] * 3)
        self.assertEqual(self.plan('site', mqtt=MQTT)['catch_up_topic'], '')


class Files(unittest.TestCase):
    def test_the_manual_ships_the_files_of_the_role(self):
        folder = Path(__file__).parents[3] / 'docs/examples/broker-failover'
        config = failover_files.config('192.168.1.50', 'eth0', 50, 250, 1883)
        self.assertCountEqual(
            [it.read_text() for it in folder.iterdir() if it.suffix != '.sh'],
            [failover_files.CHECK_SCRIPT, *failover_files.DROP_INS.values(), config])

    def test_a_listener_that_never_replies_fails_the_health_check(self):
        with socket.create_server(('127.0.0.1', 0)) as hung:
            command = ['bash', '-c', failover_files.CHECK_SCRIPT, '-', str(hung.getsockname()[1])]
            self.assertEqual(subprocess.run(command, check=False).returncode, 1)
            with hung.accept()[0] as connection:
                self.assertIn(b'MQTT', connection.recv(100))
