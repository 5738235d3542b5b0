"""What is on this board now: package, configuration, data, and the server that runs."""
import ipaddress
import json
import os
import re
import tempfile
from typing import Optional

from .. import zoo_cfg
from ..addresses import DEFAULT_PORT, Deadline, Unreachable, resolve
from ..ensemble import damage_in, is_closed_in
from ..four_letter import ask, fields_of
from ..setup import backup_timer, failover_files
from . import (
    credentials,
    former,
    own_entries,
    package,
    places,
    processes,
    room,
    shared_files,
    system,
)
from .data import Data

NEW_CONFIG = '# Begun by the playbooks of picket.cluster. Lines outside their block stay.\n'
ANSWER_SECONDS = 3
# What `srvr` counts in a tree that holds only /zookeeper.
EMPTY_ZNODES = 5
SERVING = ('leader', 'follower', 'observer', 'standalone')


class Board:
    def __init__(self, checkout_config: Optional[str] = None) -> None:
        self.version = package.installed_version()
        self.running = [each for each in processes.servers() if each.kind != 'host']
        text = _own_config()
        is_managed = zoo_cfg.ensemble_of(text) is not None
        if self.version is None and text and Data.of(zoo_cfg.settings_of(text)).has_journal:
            checkout_config = checkout_config or places.CONFIG
        self.former = former.find(self.running, None if is_managed else checkout_config)
        self.is_foreign = self.former is not None and self.former.stage in ('noted', 'exported')
        # The configuration that the peer has, or would have after a takeover.
        self.text = self.former.text_for_peer() if self.is_foreign else text
        self.settings = zoo_cfg.settings_of(self.text)
        self.peer_data = Data.of(zoo_cfg.settings_of(text))
        self.data = self.former.data if self.is_foreign else self.peer_data

    def ask(self) -> Optional[dict]:
        """The fields of the server's answer to `srvr`; None where it gives none."""
        text = self._send('srvr')
        return None if text is None else fields_of(text)

    def _send(self, word: str) -> Optional[str]:
        server = credentials.own_server(self.settings, self.data.sid)
        if not self.running or server is None:
            return None
        host, port, tls = server
        try:
            return ask(host, port, word, Deadline(ANSWER_SECONDS), tls)
        except Unreachable:
            return None

    def mode(self) -> Optional[str]:
        """None unless the server works in its ensemble."""
        mode = (self.ask() or {}).get('Mode')
        return mode if mode in SERVING else None

    def is_idle(self) -> bool:
        """Whether the ensemble surely does without this board. A silent server may still vote."""
        answer = self.ask()
        return not self.running or (answer is not None and answer.get('Mode') not in SERVING)

    def has_znodes(self) -> bool:
        answer = self.ask() or {}
        znodes = int(answer.get('Node count', 0)) - EMPTY_ZNODES
        # A board without a registry has the entries of the other boards' registries, too. The
        # count also includes the znodes that say who may connect.
        if znodes > 0 and answer.get('Mode') in SERVING:
            host, port, tls = credentials.own_server(self.settings, self.data.sid)
            return not own_entries.are_all((host, port), self.data.data_dir, znodes, tls)
        return znodes > 0

    def report(self, reads_tree: bool) -> dict:
        """What the controller plans with. It holds no key and no password."""
        answer = self.ask() or {}
        key_file = self.settings.get('picket.cluster.keyFile', places.CLUSTER_KEY)
        key_file = self.former.absolute(key_file) if self.is_foreign else key_file
        # Versions before the package wrote no file `voters`.
        has_earlier_life = self.data.has_journal and not self.text.startswith(NEW_CONFIG)
        in_force = self._in_force()
        addresses = _own_addresses()
        brds = '' if self.is_foreign else self._send('brds')
        return {
            'architecture': system.run('dpkg', '--print-architecture').strip(),
            'version': self.version,
            'free_bytes': room.free_bytes(),
            'floating_address': failover_files.configured_address(),
            'addresses': list(addresses),
            'preferred_addresses': addresses,
            'ensemble': zoo_cfg.ensemble_of(self.text),
            'settings': _public(self.text),
            'own_settings': _public(zoo_cfg.outside_block(self.text)),
            'resolved': self._resolved(in_force['servers'] if in_force else {}),
            'in_force': in_force,
            'has_super_login': os.path.exists(places.SUPER_LOGIN),
            'shared_files': shared_files.report(self.settings),
            'has_init_backups': backup_timer.is_from_init() or backup_timer.is_pending(),
            'sid': self.data.sid,
            'has_served': (self.is_foreign or self.data.remembers_voters or has_earlier_life
                           or self.data.is_repairing),
            'is_repairing': self.data.is_repairing,
            **damage_in(brds),
            'is_closed': is_closed_in(brds),
            'blocks_rollback': self.data.blocks_rollback,
            'remembers_voters': self.data.remembers_voters,
            **credentials.report(key_file, self.settings.get(credentials.SECOND_KEY_FILE)),
            'is_running': bool(self.running),
            'is_idle': self.is_idle(),
            'mode': self.mode(),
            'server_version': answer.get('Zookeeper version'),
            'has_znodes': self.has_znodes() if reads_tree else None,
            'former': self.former and self.former.kind,
            'stage': self.former and self.former.stage,
            'former_settings': _public(self.former.text_for_peer()) if self.former else {},
            'directories': self.data.directories,
            'restoring': system.read_record(places.RESTORING),
            'needs_reboot': os.path.exists('/run/reboot-required'),
        }

    def _in_force(self) -> Optional[dict]:
        """The version and the server lines that a reconfiguration has stored, if any."""
        is_enabled = zoo_cfg.is_true(self.settings, zoo_cfg.RECONFIG_ENABLED)
        if self.is_foreign or not (is_enabled and self.version and self.data.has_journal):
            return None
        # The real file may be invalid, and a playbook must still be able to repair it.
        stand_in = {'dataDir': self.data.data_dir, 'dataLogDir': self.data.log_dir,
                    'clientPort': str(DEFAULT_PORT)}
        with tempfile.NamedTemporaryFile('w', dir='/dev/shm', encoding='utf-8') as config:
            config.write(zoo_cfg.lines_of(stand_in))
            config.flush()
            done = system.attempt(places.PROGRAM, 'members', '--json', config.name)
        report = system.json_in(done.stdout)
        if report is None:
            if self.mode():
                raise system.Failure(f'The current members are unknown: {done.stdout.strip()}')
            return None
        servers = zoo_cfg.settings_of('\n'.join(report['lines']))
        in_force = {'version': int(report['version'], 16), 'servers': servers}
        return in_force if report['isReconfigured'] else None

    def _resolved(self, in_force: dict) -> dict:
        """By id, the address to which each server line leads on this board."""
        try:
            servers = zoo_cfg.servers_of({**self.settings, **in_force})
        except ValueError as error:
            path = self.former.config if self.is_foreign else places.CONFIG
            raise system.Failure(f'{path}: {error}: correct it there') from None
        resolved = {}
        for sid, line in servers.items():
            try:
                found = [each[4][0] for each in resolve(line.host, 0, Deadline(1))]
                resolved[sid] = min(found, key=lambda address: ':' in address)
            except Unreachable:
                continue
        return resolved


def _own_config() -> str:
    """Empty where the file is only the package's sample: without servers, and never used."""
    text = former.read_config(places.CONFIG) if os.path.exists(places.CONFIG) else ''
    settings = zoo_cfg.settings_of(text)
    has_servers = any(key.startswith(('server.', 'dynamicConfigFile')) for key in settings)
    return text if has_servers or (settings and Data.of(settings).has_journal) else ''


def _public(text: str) -> dict:
    settings = zoo_cfg.settings_of(text)
    return {key: value for key, value in settings.items() if not re.search('(?i)password$', key)}


def _own_addresses() -> dict:
    """Maps each address to the first one on the same network.

    Those of IPv4 come first, and among them those of the link with the default route.
    """
    routes = json.loads(system.run('ip', '-json', 'route', 'show', 'default') or '[]')
    main = routes[0].get('dev') if routes else None
    floating = failover_files.configured_address()
    found = [
        (each['family'] != 'inet', link['ifname'] != main, each['local'], each['prefixlen'])
        for link in json.loads(system.run('ip', '-json', 'address'))
        for each in link.get('addr_info', [])
        if each.get('scope') == 'global' and each['local'] != floating
    ]
    first = {}
    return {address: first.setdefault(ipaddress.ip_interface((address, bits)).network, address)
            for _, _, address, bits in sorted(found, key=lambda each: each[:2])}
