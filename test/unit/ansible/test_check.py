"""Installation.check with a fake `picket check --json`."""
import json
import subprocess
import unittest
from types import SimpleNamespace
from unittest import mock

from ansible_collections.picket.cluster.plugins.module_utils.peer import installation, system

HOSTS = ['10.0.0.1 b1.lan b1']
# The fields of each finding, and its text.
IN_USE = ({'code': 'port-in-use', 'port': 2181}, 'the client port 2181 is taken now')
EXPECTED = [
    ({'code': 'name-is-loopback', 'key': 'server.1'}, 'server.1: b1 leads to 127.0.1.1 here'),
    ({'code': 'address-unavailable', 'host': 'b1'}, 'the name b1 is not known'),
    ({}, 'TRIAL is lost on reboot'),
    ({'severity': 'note'}, 'snapCount'),
]
RELEVANT = [
    ({'code': 'name-is-loopback', 'key': 'clientPortAddress'}, 'b1 leads to 127.0.1.1 here'),
    ({'code': 'address-unavailable', 'host': 'b7'}, 'the name b7 is not known'),
    ({}, 'tiktime is unknown'),
]


def check(findings: list, is_running: bool = False) -> list:
    """Runs the check against a fake `picket` that reports these findings."""
    def attempt(*command: str) -> subprocess.CompletedProcess:
        file = command[-1]
        rows = [{'severity': 'warning', **fields,
                 'text': f'{file}:3: {text.replace("TRIAL", file.removesuffix("/zoo.cfg"))}'}
                for fields, text in findings]
        code = 2 if any(row['severity'] == 'error' for row in rows) else 0
        report = json.dumps({'findings': rows}, indent=2)
        return subprocess.CompletedProcess(command, code, report)

    plan = SimpleNamespace(data=SimpleNamespace(directories=[]), text='dataDir=/d\n', sid=1,
                           secrets={}, package=None, board=SimpleNamespace(running=is_running),
                           check_storage=lambda program: [], checks_broker=False)
    with mock.patch.object(system, 'attempt', attempt):
        return installation.Installation.check(plan, HOSTS)


class Check(unittest.TestCase):
    def test_only_relevant_warnings_are_reported(self) -> None:
        relevant = [f'zoo.cfg: {text}' for _, text in RELEVANT]
        findings = [*EXPECTED, *RELEVANT, IN_USE]
        self.assertEqual(check(findings, is_running=True), relevant)
        self.assertEqual(check(findings), [*relevant, f'zoo.cfg: {IN_USE[1]}'])

    def test_a_failure_lists_only_the_errors(self) -> None:
        findings = [({'severity': 'error'}, 'tickTime is invalid'), *RELEVANT]
        with self.assertRaisesRegex(system.Failure, r'\. zoo\.cfg: tickTime is invalid\Z'):
            check(findings)

    def test_a_new_port_is_refused_only_if_another_process_holds_it(self) -> None:
        finding = {**IN_USE[0], 'key': 'clientPort'}
        board = SimpleNamespace(running=[SimpleNamespace(pid=7)])
        plan = SimpleNamespace(new_keys=['clientPort'], board=board)
        for sockets, expected in (('("node",pid=7,fd=9)', False), ('("x",pid=8,fd=9)', True),
                                  ('', False)):
            done = subprocess.CompletedProcess([], 0, sockets)
            with self.subTest(sockets), mock.patch.object(system, 'attempt', return_value=done):
                is_refused = installation.Installation._introduces(plan, finding, '/trial', [])
                self.assertEqual(is_refused, expected)
