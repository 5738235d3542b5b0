"""From inventory and boards to what a playbook does: which board gets what, and in which order.

Nothing here touches a board. The tasks of the role `peer` carry the plan out.
"""
from dataclasses import dataclass, field, replace
from typing import Container, Optional

from ..module_utils.ensemble_text import listed
from ..module_utils.peer import places, room
from . import (
    access_plan,
    archive,
    board_plan,
    brokers,
    guards,
    mqtt_settings,
    protection_guards,
    reconfig_rounds,
    reconfig_settings,
    self_care,
)
from .cluster import Cluster, commonest, voters_of
from .http_ports import page_urls
from .inventory import Board
from .packages import is_unsupported, package_for, room_for
from .protection import Wanted
from .protection_plan import ProtectionPlan
from .refusal import Refusal
from .rounds import State, all_rounds

_PACKAGED = (guards.no_checkout, guards.no_apache)
_STEADY = (guards.no_restore, guards.boards_fit, guards.same_members)
WITHOUT_INSTALLATION = ('reboot', 'backup', 'give_back', 'reset')
GUARDS = {
    'site': (*_PACKAGED, *_STEADY),
    'upgrade': (guards.no_apache, *_STEADY, guards.all_have_peers),
    'reboot': (*_PACKAGED, guards.has_ensemble, *_STEADY, guards.all_have_peers),
    'backup': (*_PACKAGED, guards.has_ensemble, *_STEADY),
    'reconfigure': (guards.all_seen, *_PACKAGED, guards.no_restore, guards.has_ensemble,
                    guards.boards_fit, guards.no_groups, guards.has_leader),
    'restore': (guards.all_seen, *_PACKAGED, guards.boards_fit, guards.same_members),
    'migrate': (guards.all_seen, guards.no_checkout, guards.can_be_taken_over, *_STEADY,
                guards.has_leader),
    'give_back': (guards.all_seen, guards.can_be_given_back, *_STEADY,
                  protection_guards.admits_zookeeper),
    'secure': (guards.all_seen, *_PACKAGED, guards.has_ensemble, *_STEADY, guards.all_have_peers),
    'reset': _PACKAGED,
}


@dataclass(frozen=True)
class Wish:
    """What the inventory says of the ensemble as a whole."""

    goal: str
    name: str
    domain: str
    packages: str
    version: Optional[str] = None
    may_pause: bool = False
    gives_up: bool = False
    backup: Optional[str] = None
    # The keys picket.mqtt.* of zoo.cfg.
    mqtt: dict = field(default_factory=dict)
    knows_mqtt_password: bool = False
    knows_mqtt_login: bool = False
    # By key, the topic prefixes that the ACL of the inventory's broker depends on.
    broker_prefixes: dict = field(default_factory=dict)
    has_broker_failover: bool = False
    daily_backups: Optional[bool] = None
    protection: Wanted = Wanted()
    reconfig: reconfig_settings.Wanted = reconfig_settings.Wanted()
    care: self_care.Wanted = self_care.Wanted()
    access: access_plan.Wanted = access_plan.Wanted()


def plan_of(cluster: Cluster, wish: Wish) -> dict:
    """Raises Refusal where the playbook must not begin."""
    care = self_care.SelfCare(cluster, wish.care, wish.goal)
    care.settle_roles()
    plan = _unprotected_plan(cluster, wish)
    if 'boards' not in plan:
        return plan
    protection = ProtectionPlan(cluster, wish.protection, plan)
    writes_files = wish.goal not in WITHOUT_INSTALLATION
    plan = protection.change() if wish.goal == 'secure' else protection.keep(writes_files)
    if wish.goal == 'secure' and plan['rounds'] and not wish.may_pause:
        guards.can_spare_one(cluster)
    if writes_files:
        restarts_for_members = wish.goal == 'reconfigure' and 'change' not in plan
        # A migration keeps the settings of the ZooKeeper servers.
        wanted = reconfig_settings.Wanted() if wish.goal == 'migrate' else wish.reconfig
        wanted = replace(wanted, is_needed=care.turns_on_voters)
        reconfig_settings.add_to(plan, cluster, wanted, restarts_for_members)
        care.add_to(plan, wish.protection.stage)
        brokers.add_to(plan, cluster, wish.has_broker_failover)
        access_plan.add_to(plan, cluster, wish.access, wish.goal)
        _add_shared_files(plan, cluster)
    return plan


def _add_shared_files(plan: dict, cluster: Cluster) -> None:
    for part in plan['boards'].values():
        board = cluster.by_sid[part['sid']]
        sources = board_plan.file_sources(cluster, board, dict(part['settings']))
        part['shared_files'] = list(sources)
        plan['key_sources'] += [{'mark': path, 'board': name, 'file': path}
                                for path, name in sources.items()]


def _unprotected_plan(cluster: Cluster, wish: Wish) -> dict:
    guards.same_ensemble(cluster, wish.name)
    guards.supported_releases(cluster, wish.goal)
    for guard in GUARDS[wish.goal]:
        guard(cluster)
    if wish.goal == 'give_back':
        access_plan.refuse_rollback(cluster, 'ZooKeeper')
    if wish.goal == 'reset':
        return _reset(cluster, wish)
    if wish.goal not in ('backup', 'restore'):
        guards.can_reload_data(cluster)
    if not cluster.veterans:
        # The boards that are left out may be an ensemble, with a key and members of its own.
        guards.all_seen(cluster)
    if wish.goal in ('upgrade', 'reboot') and not wish.may_pause:
        guards.can_spare_one(cluster)
    if wish.goal == 'reconfigure':
        is_dynamic = reconfig_settings.is_dynamic(cluster, wish.reconfig)
        return (_next_dynamic_round if is_dynamic else _next_round)(cluster, wish)
    if wish.goal == 'backup':
        return {**_plan(cluster, wish, _sources_of_backup(cluster), cluster.members), 'lost': {}}
    boards = cluster.in_turn(each for each in cluster.seen if each.sid in cluster.members)
    plan = _plan(cluster, wish, boards, cluster.members)
    return {**plan, **_restore(cluster, wish)} if wish.goal == 'restore' else plan


def _plan(cluster: Cluster, wish: Wish, boards: list, members: dict) -> dict:
    addresses = {it.name: cluster.address_of(it) for it in cluster.boards if it.role != 'gone'}
    named = {**cluster.members, **members}
    has_backups = wish.daily_backups
    if has_backups is None:
        reports = [each.found['has_init_backups'] for each in cluster.witnesses]
        has_backups = any(reports) or not reports
    return {
        'turns': [board.name for board in boards],
        'boards': _parts(cluster, wish, boards, members),
        'names': {
            board.name: board_plan.names_for(cluster, board, named, wish.domain)
            for board in cluster.seen
        },
        'addresses': addresses,
        'has_init_backups': has_backups,
        'declines_backups': wish.daily_backups is False,
        'is_new': not cluster.witnesses,
        'pages': page_urls(cluster),
        'servers': _servers(cluster, members),
        'observers': sorted(set(members) & set(cluster.by_sid) - voters_of(members)),
        # What is waited for before a board's turn.
        'gate': 'in_sync' if wish.may_pause and len(voters_of(members)) < 3 else 'spare',
        'lost': _lost_servers(cluster),
        'unseen': _servers(cluster, [it.sid for it in cluster.unseen if it.sid in members]),
        'replaces_unsupported': any(is_unsupported(it.found['version']) for it in cluster.veterans),
        'warnings': _warnings(cluster, wish.goal) + [
            f'The data of {board} is not intact: {board.found["data_problem"]}. '
            'See picket help operate/recovery.'
            for board in cluster.seen if board.found['data_problem']
        ],
    }


def _parts(cluster: Cluster, wish: Wish, boards: list, members: dict) -> dict:
    parts = {board.name: _part(cluster, wish, board, members) for board in boards}
    lacks = [
        room.shortage(board.name, board.found['free_bytes'], room_for(path), 'install the package')
        for board in boards if (path := parts[board.name]['package_path'])
    ]
    if any(lacks):
        raise Refusal(' '.join(filter(None, lacks)))
    return parts


def _part(cluster: Cluster, wish: Wish, board: Board, members: dict) -> dict:
    package = None
    if wish.goal not in WITHOUT_INSTALLATION:
        if wish.mqtt and not wish.knows_mqtt_password:
            guards.no_mqtt_login(cluster)
        given = {**board_plan.outside_block(cluster, board), **board.settings}
        mqtt_settings.refuse_mismatch(board.name, given, wish.broker_prefixes)
        if not wish.knows_mqtt_login:
            guards.no_mqtt_write_login(cluster, given)
        in_use = commonest(each.found['version'] for each in cluster.veterans)
        package = package_for(board, wish.packages, wish.version, wish.goal == 'upgrade', in_use)
    # A newcomer lists the members and itself, so that newcomers can never form a quorum alone.
    listed_here = {board.sid: cluster.wanted.get(board.sid, True), **members}
    settings = board_plan.settings_for(cluster, board, listed_here, wish.mqtt, wish.domain)
    return {
        'sid': board.sid,
        'ensemble': wish.name,
        'package': package,
        'package_path': package and f'{wish.packages}/{package}',
        'can_roll_back': not is_unsupported(board.found['version']),
        # Pairs, because Ansible does not keep the order of a dict on its way to the board.
        'settings': [list(pair) for pair in settings.items()],
        'first_settings': [list(pair) for pair in board_plan.first_settings(cluster).items()],
        'new_keys': board_plan.new_keys(cluster, settings),
        'checkout_config': board.checkout_config,
        'is_idle': board.found['is_idle'],
    }


def _servers(cluster: Cluster, sids: Container) -> dict:
    boards = [board for board in cluster.boards if board.sid in sids]
    return {str(it.sid): cluster.client_address(it.sid, cluster.address_of(it)) for it in boards}


def _warnings(cluster: Cluster, goal: str) -> list:
    if goal == 'restore':
        return []
    if goal == 'backup':
        return [
            f'The server on {board} is not serving: the backup skips it.'
            for board in cluster.seen if board.sid in cluster.members and not board.found['mode']
        ]
    if goal == 'migrate':
        return [
            f'Picket on {board} will store its data in {places.DATA}, not in '
            f'{listed(board.found["directories"])}. To use another disk, set dataDir or dataLogDir '
            'in picket_settings before the migration.'
            for board in cluster.seen
            if board.found['stage'] == 'noted' and 'dataDir' not in board.settings
            and not all(each.startswith('/var/lib/') for each in board.found['directories'])
        ]
    voters = voters_of(cluster.members)
    new = [each for each in cluster.seen if each.sid in voters and each not in cluster.veterans]
    if cluster.serving or not cluster.veterans or 2 * len(new) < len(voters):
        return []
    return [
        f'{listed(new)} have no data, and the other voters do not form a quorum. The servers will '
        'be installed but will not serve: see picket help operate/recovery#data-loss-on-a-majority.'
    ]


def _lost_servers(cluster: Cluster) -> dict:
    """Members whose boards the inventory does not lead to. They must not run any more."""
    lost = {}
    for sid in cluster.members:
        board, address = cluster.by_sid.get(sid), cluster.known_address(sid)
        is_new = board in cluster.seen and board not in cluster.veterans
        if address and (board is None or (is_new and address not in board.found['addresses'])):
            lost[str(sid)] = cluster.client_address(sid, address)
    return lost


def _next_round(cluster: Cluster, wish: Wish) -> dict:
    state = State(
        lists={each.sid: each.members for each in cluster.seen if not each.found['is_idle']},
        leader=cluster.leaders[0].sid,
        wanted=cluster.wanted,
        present=frozenset(cluster.by_sid),
        configured=frozenset(board.sid for board in cluster.seen if board.lines),
    )
    rounds = all_rounds(state, wish.may_pause)
    if not rounds:
        return {**_plan(cluster, wish, [], cluster.members), 'rounds': [], 'action': None}
    # A package that is missing is named now, and not when the others already list the newcomer.
    _parts(cluster, wish, [cluster.by_sid[sid] for sid in cluster.wanted], cluster.wanted)
    step = rounds[0]
    at_work = {sid: votes for sid, votes in step.members.items()
               if sid in state.lists or (step.action == 'start' and sid in step.sids)}
    # A server whose vote is being changed may say either that it follows or that it observes.
    voters = voters_of(step.members).intersection(*map(voters_of, state.lists.values()))
    return {
        **_plan(cluster, wish, [cluster.by_sid[sid] for sid in step.sids], step.members),
        'servers': _servers(cluster, at_work),
        'observers': sorted(set(at_work) - voters),
        # The rounds are known to leave a majority as long as all of these servers work.
        'gate': 'in_sync',
        'rounds': [each.what for each in rounds],
        'action': step.action,
    }


def _next_dynamic_round(cluster: Cluster, wish: Wish) -> dict:
    rounds = reconfig_rounds.all_rounds(cluster, wish.may_pause)
    if not rounds:
        plan = _plan(cluster, wish, [], cluster.members)
        return {**plan, 'rounds': [], 'action': None, 'change': None}
    _parts(cluster, wish, [cluster.by_sid[sid] for sid in cluster.wanted], cluster.wanted)
    step = rounds[0]
    if step.action == 'restart' and not wish.may_pause:
        guards.can_spare_one(cluster)
    boards = cluster.in_turn(cluster.by_sid[sid] for sid in step.sids)
    at_work = reconfig_rounds.running_of(cluster)
    if step.action != 'retire':
        at_work.update(step.sids)
    change = None
    if step.change:
        command, sid = step.change
        server = str(sid)
        if command == 'add':
            server = f'server.{sid}={replace(cluster.line_of(sid), is_voter=step.members[sid])}'
        # Otherwise, a second voter could leave before the leader has replaced the first.
        awaits_spare = cluster.has_automatic_voters and command == 'remove' and sid in at_work
        change = {'arguments': [command, server], 'spare': sid if awaits_spare else None,
                  'observers': sorted(at_work - voters_of(cluster.members))}
    return {
        **_plan(cluster, wish, boards, step.members),
        'servers': _servers(cluster, dict.fromkeys(at_work)),
        'observers': sorted(at_work - voters_of(step.members)),
        'rounds': [each.what for each in rounds],
        'action': step.action,
        'change': change,
    }


def _sources_of_backup(cluster: Cluster) -> list:
    """In the order in which they try: by free space, and the leader last."""
    if not cluster.serving:
        guards.has_leader(cluster)
    return sorted(cluster.serving, key=lambda it: (it in cluster.leaders, -it.found['free_bytes']))


def _reset(cluster: Cluster, wish: Wish) -> dict:
    """Where --limit leaves voters out, they have to go on serving."""
    # A standby may get a vote at any moment.
    standbys = cluster.eligible if cluster.has_automatic_voters else []
    voters = [board for board in cluster.veterans if board.sid in standbys
              or (cluster.members if cluster.in_force else board.members).get(board.sid)]
    staying = [it for it in cluster.unseen if cluster.members.get(it.sid) or it.sid in standbys]
    if wish.gives_up or not (voters and staying):
        return {'turns': []}
    if len(voters) > 1:
        raise Refusal(
            f'{listed(staying)} may lose quorum without {listed(voters)}. Reset one '
            'voter at a time, or abandon the ensemble with -e picket_give_up=true.'
        )
    return {**_plan(cluster, wish, voters, cluster.members), 'gate': 'spare', 'lost': {}}


def _restore(cluster: Cluster, wish: Wish) -> dict:
    if not wish.backup:
        raise Refusal('Specify the backup to restore with -e picket_backup=FILE.')
    checksum = archive.checksum_of(wish.backup)
    done = {'checksum': checksum, 'is_imported': True}
    filled = [board for board in cluster.seen if board.found['restoring'] == done]
    # Once the restored ensemble has served, the backup is an old copy that no board may get.
    has_begun = any(board.found['remembers_voters'] for board in filled)
    if not has_begun:
        guards.are_empty(board for board in cluster.seen if board not in filled)
    empty = [it.name for it in cluster.seen if it not in filled and it.sid in cluster.members]
    return {'backup': wish.backup, 'checksum': checksum, 'imports': [] if has_begun else empty}
