"""Decides whether the playbooks manage dynamic reconfiguration, and adds its keys to a plan.

A board that has the super user's login file is the sign that they do. `reconfigEnabled` alone is
not, because a user may have set it, and the playbooks create no super user unasked.
"""
from dataclasses import dataclass
from typing import Any, Optional

from ..module_utils.ensemble_text import listed
from ..module_utils.peer import places
from ..module_utils.peer.super_login import DIGEST, DIGEST_KEYS
from ..module_utils.zoo_cfg import RECONFIG_ENABLED, WILDCARDS, is_true
from . import board_plan
from .cluster import Cluster, commonest
from .inventory import Board
from .refusal import Refusal

# Where the login comes from. These are also keys of the role's `peer_keys`.
GIVEN, STORED, GENERATED = 'given_login', 'stored_login', 'generated_login'
_DIGEST_ENABLED = 'DigestAuthenticationProvider.enabled'

Plan = dict[str, Any]


@dataclass(frozen=True)
class Wanted:
    # picket_dynamic_reconfig; None if it is not set.
    is_enabled: Optional[bool] = None
    has_login: bool = False
    # Automatic voters need it.
    is_needed: bool = False


def is_dynamic(cluster: Cluster, wanted: Wanted) -> bool:
    """Whether `reconfigure` changes the members with `picket members`, and not with restarts."""
    members = [each for each in cluster.veterans if each.sid in cluster.members]
    can_use = _is_kept_on(cluster, wanted)
    if cluster.in_force and not can_use:
        raise Refusal('The members were changed by dynamic reconfiguration, so the server lines of '
                      'zoo.cfg no longer count: set picket_dynamic_reconfig=true.')
    if cluster.has_automatic_voters and not can_use:
        raise Refusal('With automatic voters, the members cannot be changed by restarts: set '
                      'picket_dynamic_reconfig=true.')
    # Restarts that were interrupted must finish first.
    agree = all(each.members == cluster.members for each in members if each in cluster.serving)
    return can_use and (agree or bool(cluster.in_force))


def is_ready(boards: list[Board]) -> bool:
    """Whether all of these boards run with the same super user and have its login."""
    reports = [board.found or {} for board in boards]
    return len({each['settings'].get(DIGEST) for each in reports}) == 1 and all(
        each['has_super_login'] and is_true(each['settings'], RECONFIG_ENABLED) for each in reports)


def add_to(plan: Plan, cluster: Cluster, wanted: Wanted, restarts_for_members: bool) -> None:
    if plan.get('action') == 'retire':
        return
    boards = [board for board in cluster.seen if board.name in plan['boards']]
    login, source = _login_of(cluster, wanted)
    obstacle = next(filter(None, (_obstacle(cluster, board, login) for board in boards)), None)
    if wanted.is_enabled is None and wanted.is_needed:
        is_on = True
    elif wanted.is_enabled is None and not cluster.witnesses:
        is_on = not obstacle
    else:
        is_on = _is_kept_on(cluster, wanted)
    if is_on and obstacle:
        raise Refusal(f'{obstacle}, or set picket_dynamic_reconfig=false.')
    for board in boards:
        part = plan['boards'][board.name]
        if is_on or wanted.is_enabled is False:
            settings = {**dict(part['settings']), RECONFIG_ENABLED: 'true' if is_on else None}
            part['settings'] = [list(pair) for pair in settings.items()]
        if cluster.in_force and not is_on and (
            wanted.is_enabled is False or not is_true(_given(cluster, board), RECONFIG_ENABLED)
        ):
            raise Refusal('The members were changed by dynamic reconfiguration, so it must stay '
                          'on: set picket_dynamic_reconfig=true.')
        part['super_login'] = login if is_on else None
        is_live = is_on and not restarts_for_members
        part['follows_members'] = is_live or bool(cluster.in_force)
    if is_on and source:
        plan['key_sources'].append({'mark': login, 'board': source, 'file': places.SUPER_LOGIN})


def _is_kept_on(cluster: Cluster, wanted: Wanted) -> bool:
    if wanted.is_enabled is not None:
        return wanted.is_enabled
    return bool(_holders(cluster.witnesses))


def _holders(boards: list[Board]) -> list[Board]:
    return [board for board in boards if board.found and board.found['has_super_login']]


def _login_of(cluster: Cluster, wanted: Wanted) -> tuple[str, Optional[str]]:
    """Where the login comes from, and the name of the board to read it on, if any."""
    if wanted.has_login:
        return GIVEN, None
    digests = {board.name: (board.found or {})['settings'].get(DIGEST)
               for board in _holders(cluster.witnesses or cluster.seen)}
    usual = commonest(digests.values())
    source = next((name for name, digest in digests.items() if digest == usual), None)
    return STORED if source else GENERATED, source


def _given(cluster: Cluster, board: Board) -> dict[str, str]:
    return {**board_plan.outside_block(cluster, board), **board.settings}


def _obstacle(cluster: Cluster, board: Board, login: str) -> Optional[str]:
    given = _given(cluster, board)
    if board.settings.get(RECONFIG_ENABLED, 'true').lower() != 'true':
        return f'picket_settings of {board} turns {RECONFIG_ENABLED} off: remove that key'
    if _DIGEST_ENABLED in given and not is_true(given, _DIGEST_ENABLED):
        return f'Dynamic reconfiguration needs a digest login: remove {_DIGEST_ENABLED} on {board}'
    if login == GENERATED and any(given.get(key) for key in DIGEST_KEYS):
        return (f'Dynamic reconfiguration needs the login of the superDigest on {board}: set '
                'picket_super_login to its USER:PASSWORD')
    wildcards = [f'server.{sid}' for sid, line in board.lines.items() if line.host in WILDCARDS]
    if wildcards and not cluster.in_force:
        return (f'Dynamic reconfiguration gives all servers the same lines: name a host in '
                f'{listed(wildcards)} in the zoo.cfg of {board}')
    return None
