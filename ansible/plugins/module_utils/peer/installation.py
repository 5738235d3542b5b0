"""Brings a board to the peer that the controller has planned for it.

Package and files change only while the peer is stopped. So a peer that runs has read what is on the
medium, and no run has to remember that a restart is due. With dynamic reconfiguration, the keys of
the members are the exception, because a running server follows them.
"""
import os
import re
import tempfile
from pathlib import Path
from typing import Optional, Sequence

from .. import durable, zoo_cfg
from ..wanted_file import WantedFile
from . import credentials, package, places, shared_files, super_login, system, volatile
from .board import NEW_CONFIG, Board
from .data import Data, is_open_to_service

DROP_IN = 'data-directories.conf'


class Installation:
    def __init__(self, board: Board, plan: dict, keys: dict, certificates: dict,
                 mqtt_password: Optional[str], mqtt_login: Optional[str]) -> None:
        self.board = board
        self.sid = plan['sid']
        is_due = plan['package'] and not plan['package'].startswith(f'picket_{board.version}_')
        self.package = f'{places.TRANSIT}/{plan["package"]}' if is_due else None
        base = board.text or NEW_CONFIG + zoo_cfg.lines_of(dict(plan['first_settings']))
        settings = dict(plan['settings'])
        login = plan.get('super_login') and super_login.parse(keys[plan['super_login']])
        if login:
            outside = zoo_cfg.settings_of(zoo_cfg.outside_block(base))
            settings.update(super_login.digest_settings(login, {**outside, **settings}))
        self.text = zoo_cfg.with_block(base, plan['ensemble'], settings)
        self.new_keys = [key for key in plan.get('new_keys', ())
                         if board.settings.get(key) != settings.get(key)]
        self.follows_members = plan.get('follows_members', False)
        self.can_roll_back = plan.get('can_roll_back', False)
        self.checks_broker = plan.get('checks_broker', False)
        self.is_closed = plan.get('is_closed', False)
        self.bootstraps = plan.get('bootstraps', False)
        self.data = Data.of(zoo_cfg.settings_of(self.text))
        self.secrets = {path: credentials.key_text(keys[key['mark']], key['version'])
                        for path, key in plan['keys'].items()}
        self.secrets.update({path: certificates.get(path, '') for path in plan['certificates']})
        self.secrets.update({path: keys[path] for path in plan.get('shared_files', ())
                             if shared_files.is_replaceable(path)})
        if login:
            self.secrets[places.SUPER_LOGIN] = f'{login}\n'
        if mqtt_password:
            self.secrets[places.MQTT_PASSWORD] = f'{mqtt_password}\n'
        if mqtt_login:
            self.secrets[places.MQTT_LOGIN] = f'{mqtt_login}\n'
        for copy, path in board.former.password_files().items() if board.is_foreign else ():
            self.secrets[copy] = Path(path).read_bytes().decode('utf-8', 'surrogateescape')

    def differing_files(self) -> list:
        return [file for file in self._files() if file.differs()]

    def live_files(self) -> list:
        """The differing files if all of them may be written while the server runs, else none."""
        files, live = self.differing_files(), [places.SUPER_LOGIN]
        before, after = map(zoo_cfg.without_members, (self.board.text, self.text))
        if self.follows_members and before == after:
            live.append(places.CONFIG)
        return files if all(file.path in live for file in files) else []

    def needs_restart(self) -> bool:
        board = self.board
        said = (board.ask() or {}).get('Zookeeper version')
        # apt leaves the peer running when it installs another version.
        is_outdated = said is not None and f'-picket-{board.version},' not in said
        has_changed = self.differing_files() and not self.live_files()
        return bool(self.package or board.is_foreign or is_outdated or has_changed)

    def check(self, hosts_lines: list) -> list:
        """Lets the version that is to run judge the files that it is to get. Returns warnings."""
        for directory in self.data.directories:
            if not is_open_to_service(directory):
                raise system.Failure(
                    f'The service cannot access {directory}: choose a dataDir outside home and '
                    'temporary directories, with parent directories that all users can enter'
                )
        unpacked = f'{places.TRANSIT}/unpacked'
        with tempfile.TemporaryDirectory(dir='/dev/shm') as trial:
            text = zoo_cfg.with_values(self.text, {'dataDir': trial, 'dataLogDir': None})
            if self.checks_broker and self.is_closed:
                # The ensemble may be closed by its tree, which the check does not see.
                text = zoo_cfg.with_values(text, {'picket.access': 'closed'})
            options = ['--json', '--broker'] if self.checks_broker else ['--json']
            Path(trial, 'myid').write_text(f'{self.sid}\n')
            for path, secret in self.secrets.items():
                stand_in = f'{trial}/{os.path.basename(path)}'
                durable.write_text(stand_in, secret, 0o600)
                text = re.sub(rf'(?m){re.escape(path)}(?=,|\s*$)', stand_in, text)
            durable.write_text(f'{trial}/zoo.cfg', text)
            try:
                program = package.unpack(self.package, unpacked) if self.package else places.PROGRAM
                storage = self.check_storage(program)
                done = system.attempt(program, 'check', *options, f'{trial}/zoo.cfg')
            finally:
                if self.package:
                    durable.remove(unpacked)
        report = system.json_in(done.stdout)
        if report is None:
            raise system.Failure(f'picket check failed, so no server was changed: {done.stdout}')
        findings = [{**each, 'text': _without_line_numbers(each['text'], trial)}
                    for each in report['findings']]
        errors = '\n'.join(
            each['text'] for each in findings if each['severity'] == 'error'
            or (each.get('isRefusedIfNew') and self._introduces(each, trial, hosts_lines)))
        if errors:
            raise system.Failure(
                'picket check rejected the planned configuration, so no server was changed. '
                f'Correct the inventory or the file on the board. {errors}'
            )
        return storage + relevant_warnings(findings, trial, bool(self.board.running), hosts_lines)

    def check_storage(self, program: str = places.PROGRAM) -> list:
        """A takeover that moves the data counts as a new server. Returns warnings."""
        board = self.board
        moves_data = board.is_foreign and board.data != self.data
        return volatile.check(program, zoo_cfg.settings_of(self.text), moves_data or not board.text)

    def install(self) -> None:
        """Leaves the peer stopped."""
        board = self.board
        if board.is_foreign:
            board.former.retire()
        if system.unit_state(places.UNIT)['LoadState'] == 'loaded':
            system.run('systemctl', 'stop', places.UNIT)
        if self.package:
            package.install(self.package)
        for each in package.copies():
            durable.remove(each)
        if board.is_foreign:
            self._take_data()
        elif self.data.sid not in (None, self.sid):
            # The controller allows another id only where the peer has never served.
            self.data.set_aside()
        for file in self.differing_files():
            file.make()
        # Not among the wanted files: the server deletes it, and it must never return.
        if self.bootstraps and not self.data.remembers_voters:
            durable.write_text(f'{self.data.data_dir}/initialize', '', 0o640)
        self.data.give_to_peer()
        if board.is_foreign and board.former.kind == 'apache':
            board.former.keep('replaced')
        elif board.is_foreign:
            durable.remove(places.FORMER)
        system.run('systemctl', 'daemon-reload')

    def start(self) -> None:
        """The host reads the same files as the peer, so it starts anew with it."""
        system.run('systemctl', 'enable', places.UNIT)
        system.flush()
        try:
            system.start(places.UNIT)
        except system.Failure as error:
            if not (self.package and self.board.version and self.can_roll_back):
                raise
            back = f'picket.cluster.upgrade -e picket_version={self.board.version}'
            raise system.Failure(f'{error} To roll back, run {back}') from None
        system.run('systemctl', '--no-block', 'try-restart', places.HOST_UNIT)

    def _introduces(self, finding: dict, trial: str, hosts_lines: list) -> bool:
        """Whether a new value of the plan is the cause of this warning of `picket check`."""
        if finding['key'] not in self.new_keys:
            return False
        if finding.get('code') == 'port-in-use' and self.board.running:
            sockets = system.attempt('ss', '-Hltnp', f'sport = :{finding["port"]}').stdout
            holders = {int(pid) for pid in re.findall(r'pid=(\d+)', sockets)}
            return bool(holders - {each.pid for each in self.board.running})
        return bool(relevant_warnings([finding], trial, False, hosts_lines))

    def _take_data(self) -> None:
        if self.board.former.kind == 'apache':
            # Apache's log may end in transactions that were never committed. The peer begins
            # empty, and has no vote until the leader has given it everything.
            self.data.set_aside()
        elif self.board.data != self.data:
            self.board.data.copy_to(self.data)

    def _files(self) -> list:
        """zoo.cfg comes after the files that it names, and before those that it drops."""
        peers = {'owner': places.USER, 'group': places.USER}
        hidden = {'owner': 'root', 'group': places.USER, 'mode': '0640', 'secret': True}
        has_secret = re.search(r'(?im)^\s*[\w.]*(superDigest|password)\s*[=:]', self.text)
        public = {'owner': 'root', 'group': 'root', 'mode': '0644'}
        readable = {**public, 'secret': True}
        rights = {places.CA_BUNDLE: readable, places.BOARD_CA: readable,
                  places.SUPER_LOGIN: {**readable, 'mode': '0600'}}
        redacted = {**hidden, 'redact': zoo_cfg.without_secrets}
        settings = zoo_cfg.settings_of(self.text)
        kept = credentials.CERTIFICATE_FILES if credentials.has_client_tls(settings) else ()
        myid = f'{self.data.data_dir}/myid'
        return [
            *(WantedFile(each, state='directory', mode=None if os.path.isdir(each) else '0750',
                         **peers) for each in self.data.directories),
            WantedFile(myid, f'{self.sid}\n', mode=None if os.path.exists(myid) else '0640',
                       **peers),
            *(WantedFile(path, secret, **rights.get(path, hidden))
              for path, secret in self.secrets.items()),
            *map(self._drop_in, (places.UNIT, places.HOST_UNIT)),
            WantedFile(places.CONFIG, self.text, **(redacted if has_secret else public)),
            *(WantedFile(path, state='absent', secret=True) for path in credentials.OPTIONAL_FILES
              if path not in (*self.secrets, *kept)),
        ]

    def _drop_in(self, unit: str) -> WantedFile:
        """The units may write only below /var/lib/picket."""
        path = f'{places.UNITS}/{unit}.d/{DROP_IN}'
        others = [each.replace('%', '%%') for each in self.data.directories if each != places.DATA]
        if not others:
            return WantedFile(path, state='absent')
        named = ' '.join(f'"{each}"' for each in others)
        text = f'[Unit]\nRequiresMountsFor={named}\n\n[Service]\nReadWritePaths={named}\n'
        return WantedFile(path, text)


def _without_line_numbers(text: str, trial: str) -> str:
    """The line numbers refer to a temporary file that the user never sees."""
    return re.sub(rf'{trial}/zoo\.cfg(:\d+)?|\bline \d+(?=:)', 'zoo.cfg', text)


def relevant_warnings(
    findings: list, trial: str, is_running: bool, hosts_lines: Sequence[str] = ()
) -> list:
    """Without those about the trial's directory, the running server's ports, or /etc/hosts."""
    names = {name for line in hosts_lines for name in line.split()[1:]}

    def is_expected(finding: dict) -> bool:
        code = finding.get('code')
        return (
            trial in finding['text']
            or (code == 'port-in-use' and is_running)
            # The check comes before the task that maps the server lines' names to the boards.
            or (code == 'name-is-loopback' and finding['key'].startswith('server.'))
            or (code == 'address-unavailable' and finding['host'] in names)
        )

    warnings = [each for each in findings if each['severity'] == 'warning']
    return [each['text'] for each in warnings if not is_expected(each)]


def is_enabled() -> bool:
    return system.unit_state(places.UNIT).get('UnitFileState') == 'enabled'
