"""The servers that run on this board, whoever has started them: Picket's and Apache's."""
import os
import re
import signal
from dataclasses import dataclass
from pathlib import Path
from typing import Optional

from . import places, system

STOP_SECONDS = 60
_PICKET = re.compile(r'(^|/)(node/cli/main\.js|picket|picket\.js)$')
_APACHE = re.compile(r'org\.apache\.zookeeper\.server\.(quorum\.QuorumPeer|ZooKeeperServer)Main')


@dataclass(frozen=True)
class Process:
    pid: int
    # apache, or the command of Picket: server or host.
    kind: str
    config: str
    argv: list
    cwd: str
    uid: int
    # The service that is there to run it.
    unit: Optional[str]

    @property
    def is_packaged(self) -> bool:
        is_ours = self.unit in (places.UNIT, places.HOST_UNIT)
        return is_ours and any(word.startswith('/usr/lib/picket/') for word in self.argv)

    def end(self) -> None:
        """In good order, so a Picket that leads hands over first."""
        try:
            os.kill(self.pid, signal.SIGTERM)
        except ProcessLookupError:
            return
        if not system.wait_for(lambda: not _argv(self.pid), STOP_SECONDS):
            raise system.Failure(f'Process {self.pid} did not exit: stop it and run this again')


def servers() -> list:
    found = []
    for pid in (int(name) for name in os.listdir('/proc') if name.isdigit()):
        try:
            found.append(_server(pid))
        except (FileNotFoundError, ProcessLookupError):
            continue
    return [process for process in found if process is not None]


def is_host_outdated() -> bool:
    """Whether picket-host runs the sensor loop and zoo.cfg needs the full agent, or vice versa."""
    state = system.unit_state(places.HOST_UNIT)
    if state['ActiveState'] != 'active':
        return False
    runs_loop = any(word.endswith('/sensor-loop.sh') for word in _argv(int(state['MainPID'])))
    wants_loop = system.attempt(places.PROGRAM, 'sensor-plan', places.CONFIG).returncode == 0
    return runs_loop != wants_loop


def command_of(argv: list) -> Optional[tuple]:
    """(kind, zoo.cfg) where these are the arguments of a server."""
    program = os.path.basename(argv[0]) if argv else ''
    for word, following in zip(argv[1:], argv[2:]):
        if program == 'java' and _APACHE.fullmatch(word):
            return 'apache', following
        if program.startswith('node') and _PICKET.search(word) and following in ('server', 'host'):
            return following, next(each for each in reversed(argv) if not each.startswith('--'))
    return None


def _server(pid: int) -> Optional[Process]:
    argv = _argv(pid)
    command = command_of(argv)
    # The paths of a server in a container mean nothing here.
    if command is None or os.readlink(f'/proc/{pid}/ns/pid') != os.readlink('/proc/self/ns/pid'):
        return None
    kind, config = command
    cwd = os.readlink(f'/proc/{pid}/cwd')
    uid = int(re.search(r'^Uid:\s+(\d+)', Path(f'/proc/{pid}/status').read_text(), re.M)[1])
    return Process(pid, kind, os.path.abspath(Path(cwd, config)), argv, cwd, uid, _unit(pid))


def _argv(pid: int) -> list:
    try:
        return os.fsdecode(Path(f'/proc/{pid}/cmdline').read_bytes()).split('\0')[:-1]
    except (FileNotFoundError, ProcessLookupError):
        return []


def _unit(pid: int) -> Optional[str]:
    """A server that cron or sshd has started is in their service, which must not be stopped."""
    groups = Path(f'/proc/{pid}/cgroup').read_text()
    unit = re.search(r'/system\.slice/(?:[^/\n]+\.slice/)?([^/\n]+\.service)$', groups, re.M)
    if unit is None:
        return None
    state = system.unit_state(unit[1])
    if '/transient/' in state['FragmentPath']:
        return None
    about = unit[1] + state.get('ExecStart', '')
    return unit[1] if re.search('zookeeper|zkserver|picket|cli/main', about, re.I) else None
