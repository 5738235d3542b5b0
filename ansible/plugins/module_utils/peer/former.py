"""The server whose place the packaged peer takes: a Picket from a checkout, or Apache's.

What is known of it is read from its process, and kept in a record before it is stopped: after a
power cut there may be no process to ask. The record goes through these stages:

  noted      the former server is still the one of this board, though it may be stopped
  replaced   the peer has its configuration; only Apache's record is kept, for the way back
  returning  the peer is being stopped for good
  exported   Apache's server has the peer's data
"""
import os
import re
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Optional

from .. import durable, written_text, zoo_cfg
from . import places, processes, system
from .data import Data, is_open_to_service

PID_FILE = 'zookeeper_server.pid'
BARRIER = '''# Picket has taken the place of this server, which must not start with its old data.
[Unit]
ConditionPathExists=!/
'''
# Picket has these on unless told otherwise, Apache off. All servers of an ensemble have to agree.
APACHE_DEFAULTS = {'extendedTypesEnabled': 'false', 'enforceQuota': 'false'}
# ZooKeeper reads these only as properties, whatever its zoo.cfg says.
_UNPREFIXED = ('jute.', 'readonlymode.', 'znode.')
_PROPERTY = re.compile(
    r'-D(?:zookeeper\.|(?=jute\.|readonlymode\.|znode\.|java\.security\.auth\.))([^=]+)=(.*)'
)
_PASSWORD_FILE = re.compile(r'^([^#\n]*passwordFile[ \t]*[=:][ \t]*)([^,\n]*[^,\s])', re.M)


@dataclass(frozen=True)
class Former:
    # checkout or apache.
    kind: str
    config: str
    text: str
    cwd: str
    unit: Optional[str] = None
    uid: int = 0
    argv: list = field(default_factory=list)
    stage: str = 'noted'

    @property
    def data(self) -> Data:
        written = Data.of(zoo_cfg.settings_of(self.text))
        return Data(self.absolute(written.data_dir), self.absolute(written.log_dir))

    def absolute(self, path: str) -> str:
        return os.path.abspath(Path(self.cwd, path))

    def text_for_peer(self) -> str:
        """Its zoo.cfg, with paths that the packaged service can use."""
        settings = zoo_cfg.settings_of(self.text)
        values = {'dataDir': places.DATA, 'dataLogDir': None}
        if self.kind == 'apache':
            found = filter(None, map(_PROPERTY.fullmatch, self.argv))
            given = {each[1]: each[2] for each in found}
            for key, value in {**APACHE_DEFAULTS, **given}.items():
                is_in_force = key not in settings or key.startswith(_UNPREFIXED)
                if is_in_force and not key.startswith(('log.', 'root.logger', 'jmx.')):
                    values[key] = value
        elif all(map(is_open_to_service, self.data.directories)):
            values['dataDir'] = self.data.data_dir
            values['dataLogDir'] = self.data.log_dir if 'dataLogDir' in settings else None
        copies = iter(self.password_files())
        text = _PASSWORD_FILE.sub(lambda found: found[1] + next(copies), self.text)
        return zoo_cfg.with_values(text, values)

    def password_files(self) -> dict:
        """By the path of its copy, each password file that the configuration names."""
        found = enumerate(_PASSWORD_FILE.finditer(self.text), 1)
        return {f'{places.SETTINGS}/password-{n}': self.absolute(each[2]) for n, each in found}

    @property
    def barrier(self) -> str:
        return f'{places.UNITS}/{self.unit}.d/replaced-by-picket.conf'

    def keep(self, stage: str) -> None:
        system.write_record(places.FORMER, asdict(replace(self, stage=stage)))

    def retire(self) -> None:
        """Stops it, and sees to it that no boot starts it again."""
        self.keep('noted')
        if self.unit not in (None, places.UNIT):
            durable.write_text(self.barrier, BARRIER)
            system.run('systemctl', 'daemon-reload')
            system.run('systemctl', 'stop', self.unit)
        # A unit that somebody has written under the package's name would hide the package's.
        for unit in (places.HOST_UNIT, places.UNIT):
            if os.path.isfile(f'{places.UNITS}/{unit}'):
                system.switch_off(unit)
                durable.move(f'{places.UNITS}/{unit}', f'{places.SETTINGS}/{unit}.replaced')
        for process in processes.servers():
            if process.config == self.config:
                process.end()
        durable.remove(Path(self.data.data_dir, PID_FILE))
        # Whatever started it without a service, cron or a person, now finds no configuration.
        is_shared = os.path.realpath(self.config) == places.CONFIG
        if self.unit is None and not is_shared and os.path.exists(self.config):
            durable.move(self.config, f'{self.config}.replaced')


def find(running: list, named_config: Optional[str] = None) -> Optional[Former]:
    """`named_config` is that of a checkout that may not run at present."""
    record = system.read_record(places.FORMER)
    if record is not None and record['stage'] != 'noted':
        return Former(**record)
    foreign = [each for each in running if not each.is_packaged]
    if len(foreign) > 1:
        files = ' and '.join(each.config for each in foreign)
        raise system.Failure(f'Several servers are running on this board ({files}): keep only one')
    for each in foreign:
        kind = 'apache' if each.kind == 'apache' else 'checkout'
        text = read_config(each.config)
        return Former(kind, each.config, text, each.cwd, each.unit, each.uid, each.argv)
    if record is not None:
        return Former(**record)
    if named_config is None:
        return None
    former = Former('checkout', named_config, read_config(named_config), '/')
    if not former.data.has_journal:
        raise system.Failure(
            f'{named_config} points to {former.data.log_dir}, which has no journal: start the '
            'server as usual so that its data can be located'
        )
    return former


def read_config(path: str) -> str:
    try:
        return written_text.decode(Path(path).read_bytes())
    except written_text.Undecodable as error:
        raise system.Failure(f'{path} {error}') from None
    except OSError as error:
        raise system.Failure(f'The configuration {path} cannot be read: {error.strerror}') from None
