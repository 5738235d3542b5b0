"""Adds the stage, the keys and the certificates to a plan. Only the goal `secure` changes them."""
from dataclasses import asdict, replace
from typing import Any, Optional

from ..module_utils import zoo_cfg
from ..module_utils.addresses import DEFAULT_PORT, format_address, parse_address
from ..module_utils.ensemble_text import listed
from ..module_utils.peer import credentials, places
from . import board_plan, certificates, protection_guards
from .cluster import Cluster, commonest
from .inventory import Board
from .protection import (
    CLIENT_MODES,
    DEFAULT_TLS_PORT,
    GENERATED,
    KEYS_SWAPPED,
    NEW_KEY_ADDED,
    NEW_KEY_ONLY,
    OLD_KEY_ONLY,
    STAGES,
    TLS_ONLY,
    Key,
    Protection,
    Round,
    Wanted,
    client_tls_of,
    keys_of,
    observed,
    rounds_to,
    running,
    settings_of,
)
from .refusal import Refusal

Plan = dict[str, Any]
Settings = dict[str, Optional[str]]


class ProtectionPlan:
    def __init__(self, cluster: Cluster, wanted: Wanted, plan: Plan) -> None:
        self.cluster, self.wanted, self.plan = cluster, wanted, plan
        self.keys = keys_of(cluster, wanted.key_version or 1)
        self.boards: list[Board] = [each for each in cluster.seen if each.name in plan['boards']]
        ports = [settings_of(each)[credentials.SECURE_PORT]
                 for each in cluster.witnesses if client_tls_of(each)]
        self.port: str = commonest(ports) or wanted.tls_port or DEFAULT_TLS_PORT
        if cluster.witnesses:
            self.before = {each.name: running(cluster, each, self.keys) for each in cluster.seen}
        else:
            self.before = dict.fromkeys((each.name for each in cluster.seen), self._first())
        self.after = self.before

    def keep(self, writes_files: bool) -> Plan:
        """The plan of every playbook but `secure`."""
        if writes_files:
            self._add_files(updates_all=False)
            self.plan['warnings'] += self._unmet_wishes()
        return self._with_queries()

    def change(self) -> Plan:
        """The next round of `secure`, and the description of all that remain."""
        rounds = self._rounds()
        if rounds:
            self.after = rounds[0].protections
        self._add_files(updates_all=True)
        return {**self._with_queries(), 'rounds': [each.what for each in rounds],
                'action': 'restart' if rounds else None}

    def _first(self) -> Protection:
        """What a new ensemble gets."""
        wanted = self.wanted
        stage = wanted.stage or ('off' if self._uses_ssl_quorum() else 'require')
        return Protection(STAGES.index(stage), OLD_KEY_ONLY,
                          CLIENT_MODES.index(wanted.client_tls or 'off'))

    def _uses_ssl_quorum(self) -> bool:
        return any({**settings_of(each), **each.settings}.get('sslQuorum', '').lower() == 'true'
                   for each in self.boards)

    def _rounds(self) -> list[Round]:
        wanted, version = self.wanted, self.keys.old.version
        now = {board.name: self.before[board.name] for board in self.boards}
        # The rounds rely on every server running with the files that it has.
        strays = [board.name for board in self.boards
                  if self.plan['boards'][board.name]['is_idle']
                  or observed(board, self.keys) != now[board.name]]
        repair = [Round(now, f'start or repair {listed(strays)}')] if strays else []
        if self.keys.new is None and (wanted.key_version or 0) > version:
            self.keys = replace(self.keys, new=Key(GENERATED, wanted.key_version or 0))
        elif (wanted.key_version or version) < version:
            self.plan['warnings'].append(
                f'The cluster key has version {version}, so picket_key_version='
                f'{wanted.key_version} has no effect. To rotate the key, set it to {version + 1}.')
        target = Protection(
            STAGES.index(wanted.stage or ('off' if self._uses_ssl_quorum() else 'require')),
            NEW_KEY_ONLY if self.keys.new else OLD_KEY_ONLY,
            max(each.client_tls for each in now.values()) if wanted.client_tls is None
            else CLIENT_MODES.index(wanted.client_tls),
        )
        if wanted.clients and not target.client_tls and wanted.client_tls is None:
            raise Refusal('picket_tls_clients needs client TLS: set picket_client_tls to accept '
                          'or require.')
        if target.client_tls and wanted.tls_port not in (None, self.port):
            raise Refusal(f'picket_tls_port is {wanted.tls_port}, but clients use {self.port}. '
                          'To change the port, first run this with picket_client_tls=off.')
        for board in self.boards:
            self._check(board, target)
            if target.client_tls and client_tls_of(board) and not strays:
                outdated = certificates.outdated(wanted.directory, board)
                now[board.name] = replace(now[board.name], outdated=outdated)
        self.before = now
        if target.client_tls:
            self._request_certificates(self.boards, wanted.clients)
        return [*repair, *rounds_to(target, now)]

    def _check(self, board: Board, protection: Protection) -> None:
        if protection.client_tls:
            protection_guards.can_manage_client_tls(board, self._outside_block(board))
            protection_guards.has_free_port(board, self.port)
        if protection.client_tls == TLS_ONLY:
            protection_guards.can_close_plain_port(self.cluster, board)

    def _add_files(self, updates_all: bool) -> None:
        protection_guards.no_manual_rotation(self.cluster)
        for board in self.boards:
            part, protection = self.plan['boards'][board.name], self.after[board.name]
            self._check(board, protection)
            settings = {**dict(part['settings']), **self._cluster_settings(protection)}
            settings.update(self._client_settings(board, protection))
            part['settings'] = [list(pair) for pair in settings.items()]
            part['keys'] = {path: {'mark': key.mark, 'version': key.version}
                            for path, key in self._key_files(protection).items()}
            sources = certificates.sources(self.wanted.directory, board)
            part['certificates'] = {path: sources[path] for path in self._due_files(board)}
        newcomers = [each for each in self.boards if self.plan['boards'][each.name]['certificates']]
        if newcomers and not updates_all:
            clients = () if self.cluster.witnesses else self.wanted.clients
            self._request_certificates(newcomers, clients)
        keys = (self.keys.old, self.keys.new)
        self.plan['key_sources'] = [asdict(key) for key in keys if key and key.board]

    def _due_files(self, board: Board) -> list[str]:
        """A member keeps its files, so most playbooks need no certificate directory."""
        before, after = self.before[board.name], self.after[board.name]
        if not after.client_tls:
            return []
        has_files = board.found and all(board.found['certificates'].values())
        if has_files and client_tls_of(board) and board in self.cluster.veterans:
            return sorted(before.outdated - after.outdated)
        return list(credentials.CERTIFICATE_FILES)

    def _request_certificates(self, boards: list[Board], clients: tuple[str, ...]) -> None:
        certificates.check_authority(self.wanted.directory, self.cluster)
        names = {board.name: self._names_of(board) for board in boards}
        self.plan['certificates'] = {'directory': self.wanted.directory, 'boards': names,
                                     'clients': list(clients)}

    def _names_of(self, board: Board) -> list[str]:
        """Its addresses, and the names that /etc/hosts gives it."""
        address = self.cluster.address_of(board)
        lines = [line.split() for line in self.plan['names'][board.name]]
        names = [name for line in lines if line[0] == address for name in line]
        return list(dict.fromkeys(filter(None, [*names, address, board.ssh_address])))

    def _key_files(self, protection: Protection) -> dict[str, Key]:
        old, new = self.keys.old, self.keys.new
        if new is None or protection.rotation == OLD_KEY_ONLY:
            return {places.CLUSTER_KEY: old}
        if protection.rotation == NEW_KEY_ONLY:
            return {places.CLUSTER_KEY: new}
        return {places.CLUSTER_KEY: old, places.NEW_CLUSTER_KEY: new}

    def _cluster_settings(self, protection: Protection) -> Settings:
        """The swap changes only zoo.cfg, so a power cut cannot leave a board without either key."""
        first, second = {
            NEW_KEY_ADDED: (places.CLUSTER_KEY, places.NEW_CLUSTER_KEY),
            KEYS_SWAPPED: (places.NEW_CLUSTER_KEY, places.CLUSTER_KEY),
        }.get(protection.rotation, (places.CLUSTER_KEY, None))
        return {credentials.KEY_FILE: first, credentials.SECOND_KEY_FILE: second,
                credentials.STAGE: STAGES[protection.stage] if protection.stage else None}

    def _client_settings(self, board: Board, protection: Protection) -> Settings:
        settings: Settings = {}
        address = self._secure_address(board)
        if protection.client_tls == TLS_ONLY:
            # clientPortAddress stays, because the registry and the web UI listen on it too.
            settings.update(clientPort=None)
        elif client_tls_of(board) == TLS_ONLY:
            given = {**self._outside_block(board), **board.settings}
            settings.update(clientPort=given.get('clientPort', str(DEFAULT_PORT)))
        if protection.client_tls:
            settings.update({credentials.SECURE_PORT: self.port, **credentials.STORES,
                             credentials.SECURE_ADDRESS: address})
        return settings

    def _secure_address(self, board: Board) -> Optional[str]:
        """The TLS port listens on the same address as the plain port, unless it has its own."""
        settings = {**self._outside_block(board), **settings_of(board), **board.settings}
        own = settings.get(credentials.SECURE_ADDRESS)
        address: Optional[str] = own or zoo_cfg.client_place(settings, board.sid)[0]
        return address

    def _outside_block(self, board: Board) -> dict[str, str]:
        return dict(board_plan.outside_block(self.cluster, board))

    def _with_queries(self) -> Plan:
        """While any server has no plain port, all have a TLS port."""
        plan, cluster = self.plan, self.cluster
        members = [each for each in cluster.seen if each.sid in cluster.members]
        modes = {*map(client_tls_of, cluster.serving),
                 *(each.client_tls for each in self.after.values())}
        plan['tls'] = credentials.QUERY_OPTIONS if TLS_ONLY in modes else {}
        for part in ('servers', 'lost', 'unseen') if plan['tls'] else ():
            plan[part] = {sid: self._tls_address(cluster.by_sid.get(int(sid)), address)
                          for sid, address in plan[part].items()}
        # Queries that run once need a board that has a certificate, and will keep it.
        askers = sorted(members or cluster.seen,
                        key=lambda each: (each not in cluster.witnesses, each.role == 'gone'))
        plan['asker'] = askers[0].name
        plan['protection'] = self._summary([self.after[each.name] for each in members])
        return plan

    def _tls_address(self, board: Optional[Board], plain_address: str) -> str:
        own = (board and self._secure_address(board) or '').strip('[]')
        host = parse_address(plain_address)[0] if own in zoo_cfg.WILDCARDS else own
        return str(format_address(host, self.port))

    def _summary(self, protections: list[Protection]) -> str:
        stages = '/'.join(STAGES[it] for it in sorted({each.stage for each in protections}))
        modes = sorted({each.client_tls for each in protections})
        port = f', on port {self.port}' if any(modes) else ''
        return (f'Cluster TLS: {stages}. Key version: {self.keys.old.version}. '
                f'Client TLS: {"/".join(CLIENT_MODES[it] for it in modes)}{port}.')

    def _unmet_wishes(self) -> list[str]:
        wanted, now = self.wanted, {self.after[board.name] for board in self.boards}
        unmet = [name for name, is_unmet in {
            'picket_cluster_tls': any(wanted.stage not in (None, STAGES[it.stage]) for it in now),
            'picket_client_tls': any(
                wanted.client_tls not in (None, CLIENT_MODES[it.client_tls]) for it in now),
            'picket_key_version': (wanted.key_version or 0) > self.keys.old.version,
        }.items() if is_unmet]
        if len(now) > 1 or self.keys.new:
            return ['A run of picket.cluster.secure is unfinished: run it again.']
        return [f'This playbook does not apply {name}: run picket.cluster.secure.'
                for name in unmet]
