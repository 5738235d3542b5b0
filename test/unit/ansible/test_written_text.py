"""The playbooks read and refuse the same files as the server."""
import json
import tempfile
import unittest
from pathlib import Path

from ansible_collections.picket.cluster.plugins.module_utils import written_text
from ansible_collections.picket.cluster.plugins.module_utils.peer import former, super_login, system
from ansible_collections.picket.cluster.plugins.module_utils.peer.data import Data

FILES = json.loads((Path(__file__).parents[2] / 'fixtures/text-files.json').read_bytes())


class WrittenText(unittest.TestCase):
    def test_a_configuration_is_read_or_refused_with_its_line(self):
        for each in FILES:
            with self.subTest(each['name']), tempfile.NamedTemporaryFile() as file:
                Path(file.name).write_bytes(bytes.fromhex(each['hex']))
                if 'text' in each:
                    self.assertEqual(former.read_config(file.name), each['text'])
                    continue
                message = f'^{file.name} has {each["error"]}[;,]'
                with self.assertRaisesRegex(system.Failure, message):
                    former.read_config(file.name)

    def test_a_myid_that_does_not_decode_is_not_taken_for_a_missing_one(self):
        with tempfile.TemporaryDirectory() as directory:
            Path(directory, 'myid').write_bytes('1\n'.encode('utf-16-le'))
            with self.assertRaisesRegex(system.Failure, 'myid has zero bytes on line 1'):
                self.fail(Data(directory, directory).sid)

    def test_a_login_and_a_key_may_have_any_encoding(self):
        for encoding in ('utf-8-sig', 'latin-1', 'utf-16', 'utf-16-le', 'utf-16-be'):
            text = 'super:Küche\r\n'.encode(encoding).decode('utf-8', 'surrogateescape')
            self.assertEqual(super_login.parse(text), 'super:Küche')
            self.assertEqual(written_text.copy_of_key(text), text)
