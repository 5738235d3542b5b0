"""The ways in which a peer gives something up: the lead, its place in the ensemble, its board."""
import os
import signal
from pathlib import Path

from .. import durable
from ..setup import backup_timer
from . import credentials, package, places, shared_files, system
from .board import Board
from .data import DIRECTORY_MODE, unused
from .former import PID_FILE, Former
from .installation import DROP_IN

HAND_OVER_SECONDS = 30
RETURNED_UNIT = 'zookeeper-returned.service'
APACHE_DATA = 'version-2'


def leads(board: Board) -> bool:
    return board.mode() == 'leader'


def hand_over(board: Board) -> None:
    os.kill(board.running[0].pid, signal.SIGUSR2)
    if not system.wait_for(lambda: board.mode() == 'follower', HAND_OVER_SECONDS):
        raise system.Failure('Leadership transfer timed out: check the servers with picket status')


def retire(board: Board) -> None:
    """Afterwards the board can join any ensemble as a new one."""
    system.switch_off(places.BACKUP_TIMER, places.HOST_UNIT, places.UNIT)
    board.peer_data.set_aside()
    for path in (places.CLUSTER_KEY, places.MQTT_PASSWORD, places.MQTT_LOGIN,
                 *credentials.OPTIONAL_FILES):
        durable.remove(path)
    shared_files.remove()
    if durable.read_text(places.BACKUP_SETTINGS) == backup_timer.DEFAULT_SETTINGS:
        durable.remove(places.BACKUP_SETTINGS)
    if os.path.exists(places.CONFIG):
        durable.move(places.CONFIG, f'{places.CONFIG}.retired')


def has_anything(board: Board) -> bool:
    return package.is_known() or os.path.exists(places.SETTINGS) or bool(board.data.entries())


def erase(board: Board) -> None:
    """The configuration goes last, because it tells a second run where the data are."""
    system.switch_off(places.BACKUP_TIMER, places.HOST_UNIT, places.UNIT)
    board.data.delete()
    for unit in (places.UNIT, places.HOST_UNIT):
        durable.remove(f'{places.UNITS}/{unit}.d/{DROP_IN}')
    durable.remove(places.BACKUP_SCHEDULE)
    durable.remove(places.TRANSIT)
    package.purge()
    durable.remove(places.SETTINGS)


def give_back(board: Board) -> None:
    """Puts Apache's server in the place of the peer."""
    apache = board.former
    if apache.stage in ('replaced', 'returning'):
        apache.keep('returning')
        system.switch_off(places.HOST_UNIT, places.UNIT)
        # Apache's server votes with whatever it has, so it needs all that the peer acknowledged.
        if board.peer_data.remembers_voters:
            _export(apache)
        apache.keep('exported')
    if apache.stage != 'noted':
        retire(board)
    if not os.path.exists(apache.config):
        durable.move(f'{apache.config}.replaced', apache.config)
    if apache.unit is not None:
        durable.remove(apache.barrier)
        system.run('systemctl', 'daemon-reload')
        system.start(apache.unit)
    elif not any(process.kind == 'apache' for process in board.running):
        _start_as_before(apache)
    durable.remove(places.FORMER)


def _start_as_before(apache: Former) -> None:
    system.run('systemd-run', '--collect', f'--unit={RETURNED_UNIT}', f'--uid={apache.uid}',
               f'--working-directory={apache.cwd}', *apache.argv)
    # zkServer.sh stops whichever process this file names.
    pid = system.unit_state(RETURNED_UNIT)['MainPID']
    if pid != '0':
        durable.write_text(Path(apache.data.data_dir, PID_FILE), pid, uid=apache.uid)


def _export(apache: Former) -> None:
    target = apache.data
    staging = Path(target.data_dir, 'from-picket')
    durable.remove(staging)
    try:
        system.run(places.PROGRAM, 'export', places.CONFIG, '--to', str(staging))
    except system.Failure:
        # Apache's server cannot take over without the data, so the peer goes on.
        apache.keep('replaced')
        system.attempt('systemctl', 'enable', '--now', places.UNIT)
        raise
    if (staging / APACHE_DATA / 'snapshot.0').exists():
        # The peer has never got a transaction, so Apache's own data are the newer ones.
        durable.remove(staging)
        return
    for directory in target.directories:
        old = Path(directory, APACHE_DATA)
        if old.exists():
            durable.move(old, unused(Path(f'{old}.before-picket')))
    for name in (APACHE_DATA, 'myid'):
        if not os.path.lexists(Path(target.data_dir, name)):
            os.chown(staging / name, apache.uid, -1)
            durable.move(staging / name, Path(target.data_dir, name))
    durable.remove(staging)
    for directory in target.directories:
        durable.make_directory(Path(directory, APACHE_DATA), DIRECTORY_MODE)
        system.run('chown', '--recursive', str(apache.uid), f'{directory}/{APACHE_DATA}')
    system.flush(*target.directories)
