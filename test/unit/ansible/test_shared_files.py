"""Which of the files of `picket init` a board offers, accepts and deletes."""
import pathlib
import tempfile
import unittest
from unittest import mock

from ansible_collections.picket.cluster.plugins.module_utils.peer import places, shared_files


class SharedFiles(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.addCleanup(mock.patch.stopall)
        mock.patch.object(places, 'SETTINGS', directory.name).start()
        self.dir = pathlib.Path(directory.name)
        self.users = self.dir / 'jaas.conf'

    def test_only_existing_files_beside_zoo_cfg_are_offered(self):
        self.users.touch()
        offered = {'picket.sasl.jaasFile': str(self.users)}
        others = {'picket.mqtt.caFile': __file__, 'picket.mqtt.loginFile': f'{self.dir}/missing',
                  'ssl.keyStore.location': str(self.users)}
        self.assertEqual(shared_files.report({**offered, **others}), offered)

    def test_the_users_and_secrets_of_an_earlier_server_go(self):
        self.users.write_text(f'{shared_files.JAAS_HEADING}Server {{}};')
        (self.dir / 'mqtt-password.2').touch()
        self.assertTrue(shared_files.is_replaceable(str(self.users)))
        shared_files.remove()
        self.assertEqual(list(self.dir.iterdir()), [])

    def test_a_hand_written_jaas_file_stays(self):
        self.users.write_text('QuorumLearner {};')
        shared_files.remove()
        self.assertFalse(shared_files.is_replaceable(str(self.users)))
