"""The files that the role `peer` shares with people: zoo.cfg and /etc/hosts."""
import tempfile
import unittest
from pathlib import Path

from ansible_collections.picket.cluster.plugins.module_utils import written_text, zoo_cfg
from ansible_collections.picket.cluster.plugins.module_utils.hosts_file import with_names
from ansible_collections.picket.cluster.plugins.module_utils.peer.data import Data
from ansible_collections.picket.cluster.plugins.module_utils.peer.former import Former
from ansible_collections.picket.cluster.plugins.module_utils.peer.processes import command_of

BY_HAND = '# Mine.\ntickTime 1000\nwords : a,\\\n  b\nserver.9=x:1:2\npicket.domain.9=rack=a\n'


def saved(text):
    encodings = ('utf-8-sig', 'utf-16')
    return [text.encode(), *(text.replace('\n', '\r\n').encode(each) for each in encodings)]


class Configuration(unittest.TestCase):
    def test_myid_and_key_may_come_from_notepad(self):
        self.assertEqual({written_text.sid_in(data) for data in saved('\n 0 \n')}, {0})
        for data in saved('a secret\n'):
            key = data.decode('utf-8', 'surrogateescape')
            self.assertEqual(written_text.copy_of_key(key), key)

    def test_it_is_read_as_java_does(self):
        for data in saved(BY_HAND):
            self.assertEqual(zoo_cfg.settings_of(written_text.decode(data)), {
                'tickTime': '1000', 'words': 'a,b', 'server.9': 'x:1:2',
                'picket.domain.9': 'rack=a',
            })

    def test_the_block_overrules_lines_only_while_it_has_their_keys(self):
        block = {'words': 'c\\', 'server.1': 'a:1:2'}
        text = zoo_cfg.with_block(BY_HAND, 'kitchen', block)
        self.assertEqual(zoo_cfg.settings_of(text), {'tickTime': '1000', **block})
        self.assertEqual(zoo_cfg.ensemble_of(text), 'kitchen')
        self.assertEqual(zoo_cfg.with_block(text, 'kitchen', block), text)
        later = zoo_cfg.with_block(text, 'kitchen', {})
        self.assertEqual(zoo_cfg.settings_of(later), {'tickTime': '1000', 'words': 'a,b'})

    def test_server_lines_are_written_as_they_were(self):
        for line in ('a:1:2', '[fe80::1]:1:2:observer', 'a.local:1:2;0.0.0.0:2182'):
            self.assertEqual(str(zoo_cfg.servers_of({'server.1': line})[1]), line)
        self.assertEqual(zoo_cfg.client_place({'server.1': 'a:1:2;0.0.0.0:7'}, 1), (None, 7))
        with self.assertRaisesRegex(ValueError, 'not of the form'):
            zoo_cfg.servers_of({'server.1': 'a:1:2|b:1:2'})


class Takeover(unittest.TestCase):
    def test_copied_and_set_aside_data_is_closed_to_other_users(self):
        with tempfile.TemporaryDirectory() as top:
            segment = Path(top, 'old/journal/1.seg')
            segment.parent.mkdir(parents=True)
            segment.touch()
            segment.chmod(0o666)
            old, new = (Data.of({'dataDir': f'{top}/{name}'}) for name in ('old', 'srv/new'))
            for _ in range(2):
                old.copy_to(new)
            self.assertTrue(Path(new.data_dir, 'set-aside.1/journal/1.seg').exists())
            made = Path(top, 'srv').rglob('*')
            self.assertEqual([it for it in made if it.stat().st_mode & 0o027], [])

    def test_paths_in_a_home_are_replaced(self):
        former = Former('checkout', 'z', 'dataDir=data\npicket.mqtt.passwordFile=pw\n', '/home/pi')
        self.assertEqual(former.data.log_dir, '/home/pi/data')
        self.assertEqual(former.password_files(), {'/etc/picket/password-1': '/home/pi/pw'})
        self.assertEqual(zoo_cfg.settings_of(former.text_for_peer()), {
            'dataDir': '/var/lib/picket', 'picket.mqtt.passwordFile': '/etc/picket/password-1',
        })

    def test_properties_of_java_become_settings(self):
        argv = ['java', '-Dzookeeper.log.dir=/x', '-Dzookeeper.extendedTypesEnabled=true',
                '-Djute.maxbuffer=9', '-Dcom.sun.management.jmxremote.local.only=true']
        text = 'dataDir=/d\ndataLogDir=/l\njute.maxbuffer=5\n'
        former = Former('apache', 'z', text, '/', argv=argv)
        self.assertEqual(zoo_cfg.settings_of(former.text_for_peer()), {
            'dataDir': '/var/lib/picket', 'extendedTypesEnabled': 'true', 'jute.maxbuffer': '9',
            'enforceQuota': 'false',
        })

    def test_only_servers_are_taken_for_servers(self):
        for command, found in {
            'node /opt/p/dist/node/cli/main.js server a.cfg': ('server', 'a.cfg'),
            '/usr/bin/node /usr/bin/picket host a.cfg --watch': ('host', 'a.cfg'),
            'java -cp x org.apache.zookeeper.server.quorum.QuorumPeerMain z': ('apache', 'z'),
            'node /usr/bin/picket cli get server': None,
            'sudo picket server a.cfg': None,
            'k3s server': None,
        }.items():
            self.assertEqual(command_of(command.split()), found, command)


class Names(unittest.TestCase):
    def test_a_name_leads_to_its_board_alone_until_the_block_goes(self):
        before = '127.0.0.1\tlocalhost Board1\n127.0.1.1 board1\n\n10.0.0.9 nas # mine\n'
        lines = ['10.0.0.1 board1']
        text = with_names(before, lines)
        entries = [line.partition('#')[0].strip() for line in text.splitlines()]
        self.assertEqual(list(filter(None, entries)),
                         ['127.0.0.1 localhost', '10.0.0.9 nas', '10.0.0.1 board1'])
        self.assertEqual(with_names(text, lines), text)
        self.assertEqual(with_names(text, []), before)

    def test_the_template_of_cloud_init(self):
        own = ('{{fqdn}}', '{{hostname}}')
        text = with_names('127.0.1.1 {{fqdn}} {{hostname}}\n', ['10.0.0.1 board1'], own)
        self.assertNotRegex(text, '(?m)^127')
