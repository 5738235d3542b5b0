"""Programs and services of the board, and the frame in which the peer's modules work."""
import fcntl
import json
import os
import re
import signal
import subprocess
import time
from typing import Any, Callable, Optional

from .. import durable
from ..addresses import Deadline

LOCK = '/run/picket-playbooks.lock'


class Failure(Exception):
    """The text is for the user: what went wrong, and what to do."""


def conclude(module: Any, work: Callable[[], dict]) -> None:
    """Ends the module with the result of `work`, once all changes are on the medium."""
    if os.geteuid() != 0:
        module.fail_json(msg='This module needs root on the board: set become to true')
    # A controller that goes away must not leave the peer stopped.
    signal.signal(signal.SIGHUP, lambda *_: None)
    os.umask(0o022)
    os.chdir('/')
    try:
        # The module of a run that was cut off may still be at work.
        with open(LOCK, 'wb') as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            result = work()
    except (Failure, OSError) as error:
        module.fail_json(msg=str(error))
    if result.get('changed') and not module.check_mode:
        flush()
    module.exit_json(**result)


def flush(*places: str) -> None:
    """Flushes the file systems of the system's files, and those of `places`."""
    run('sync', '--file-system', '/etc', '/usr', '/var', *places)


def attempt(*command: str) -> subprocess.CompletedProcess:
    """`stdout` of the result holds standard error, too."""
    env = {**os.environ, 'LC_ALL': 'C.UTF-8', 'DEBIAN_FRONTEND': 'noninteractive'}
    return subprocess.run(
        command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        env=env, encoding='utf-8', errors='replace', check=False,
    )


def run(*command: str) -> str:
    done = attempt(*command)
    if done.returncode != 0:
        raise Failure(
            f'{" ".join(command)} exited with code {done.returncode}: {done.stdout.strip()}')
    return done.stdout


def json_in(output: str) -> Optional[dict]:
    """The report of a command with `--json`. Warnings may come before and after it."""
    start = re.search(r'(?m)^\{$', output)
    return json.JSONDecoder().raw_decode(output, start.start())[0] if start else None


def unit_state(unit: str) -> dict:
    names = 'LoadState,ActiveState,UnitFileState,MainPID,FragmentPath,ExecStart'
    lines = run('systemctl', 'show', '--property', names, unit).splitlines()
    return dict(line.split('=', 1) for line in lines if '=' in line)


def start(unit: str) -> None:
    attempt('systemctl', 'reset-failed', unit)
    if attempt('systemctl', 'start', unit).returncode != 0:
        log = attempt('journalctl', '--unit', unit, '--lines', '8', '--output', 'cat').stdout
        raise Failure(f'{unit} failed to start. Last log lines: {log.strip()}')


def switch_off(*units: str) -> None:
    """Stops services so that they stay stopped after a power cut."""
    there = [unit for unit in units if unit_state(unit)['LoadState'] == 'loaded']
    if there:
        run('systemctl', 'disable', *there)
        flush()
        run('systemctl', 'stop', *there)


def wait_for(condition: Callable[[], Any], seconds: float) -> bool:
    deadline = Deadline(seconds)
    while not condition():
        if deadline.is_over():
            return False
        time.sleep(0.2)
    return True


def read_record(path: str) -> Optional[dict]:
    text = durable.read_text(path)
    try:
        return None if text is None else json.loads(text)
    except ValueError as error:
        raise Failure(f'{path} is corrupt ({error}): correct it or remove it') from None


def write_record(path: str, record: dict) -> None:
    durable.write_text(path, json.dumps(record, indent=2) + '\n', 0o600)
