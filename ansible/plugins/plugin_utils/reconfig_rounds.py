"""The rounds that change the members with `picket members`, without restarting a server.

Newcomers start first and follow without a vote. Each further round changes one server and then
rewrites every zoo.cfg, because a board with a new disk knows only its file. The rounds follow from
the list in force, so an interrupted run is simply repeated.
"""
from dataclasses import dataclass
from typing import Optional

from ..module_utils.ensemble_text import listed
from .cluster import Cluster, members_text, voters_of
from .reconfig_settings import is_ready
from .refusal import Refusal

# By id, whether the server votes.
Members = dict[int, bool]


@dataclass(frozen=True)
class Round:
    # start, restart or retire, as in rounds.py; or write, which needs no restart.
    action: str
    sids: list[int]
    # The list in force after the round.
    members: Members
    what: str
    # The subcommand of `picket members` and its server.
    change: Optional[tuple[str, int]] = None


def all_rounds(cluster: Cluster, may_pause: bool) -> list[Round]:
    members: Members = cluster.members
    wanted: Members = cluster.wanted
    running = running_of(cluster)
    configured = {board.sid for board in cluster.seen if board.lines}
    if len(cluster.eligible) < 3 <= len(voters_of(members)) and not may_pause:
        raise Refusal('With fewer than three voters, the ensemble stops serving while one of them '
                      'is down. To accept that, pass -e picket_accept_pause=true.')
    rounds = []
    # The data of a board that is no member may be those of another ensemble.
    if strangers := sorted(configured - set(members) - running):
        what = f'move the old data of {_servers(strangers)} aside'
        rounds.append(Round('retire', strangers, members, what))
    serving = [board for board in cluster.seen if board.sid in running]
    if not is_ready(serving):
        sids = [board.sid for board in cluster.in_turn(cluster.seen)
                if board.sid in running or (board.sid in members and board.sid in wanted)]
        rounds.append(Round('restart', sids, members, 'turn on dynamic reconfiguration'))
        running = running | set(sids)
    if idle := sorted(set(wanted) - running):
        rounds.append(Round('start', idle, members, f'start {_servers(idle)}'))
        running = running | set(idle)
    changes = _changes(cluster, running)
    rounds += changes
    staying = [board for board in cluster.seen if board.sid in wanted and board.sid not in idle]
    if not changes and any(board.members != members for board in staying):
        what = f'write the members {members_text(members)} to zoo.cfg'
        rounds.append(Round('write', [board.sid for board in staying], members, what))
    if leaving := sorted(configured - set(wanted) - set(strangers)):
        rounds.append(Round('retire', leaving, wanted, f'retire {_servers(leaving)}'))
    return rounds


def running_of(cluster: Cluster) -> set[int]:
    return {board.sid for board in cluster.seen if not board.found['is_idle']}


def _changes(cluster: Cluster, running: set[int]) -> list[Round]:
    """In an order in which fault tolerance never falls below that of the first or the last list."""
    members: Members = dict(cluster.members)
    wanted: Members = cluster.wanted
    observing = {board.sid for board in cluster.serving if board.found['mode'] == 'observer'}
    leader = cluster.leaders[0].sid
    rounds: list[Round] = []

    def change(command: str, sid: int, votes: Optional[bool], what: str) -> None:
        members.pop(sid, None)
        if votes is not None:
            members[sid] = votes
        rounds.append(Round('write', sorted(wanted), dict(members), what, (command, sid)))

    def add_observers() -> None:
        for sid in sorted(set(wanted) - set(members)):
            change('add', sid, False, f'add server {sid} as an observer')

    for sid in sorted(set(members) - running):
        change('remove', sid, None, f'remove the lost server {sid}')
    for sid in sorted(voters_of(wanted) - voters_of(members)):
        if sid not in members and sid in observing:
            change('add', sid, False, f'add server {sid} as an observer')
        if sid in members:
            change('promote', sid, True, f'promote server {sid} to voter')
        else:
            change('add', sid, True, f'add server {sid}')
    if cluster.has_automatic_voters:
        # They are the standbys for the voters that leave.
        add_observers()
    # A voter becomes an observer by leaving and joining again. It keeps serving meanwhile.
    leaving = [sid for sid, votes in members.items() if wanted.get(sid) != votes]
    for sid in sorted(leaving, key=lambda sid: (sid == leader, sid)):
        change('remove', sid, None, f'remove server {sid}')
    add_observers()
    return rounds


def _servers(sids: list[int]) -> str:
    return f'server {sids[0]}' if len(sids) == 1 else f'servers {listed(sids)}'
