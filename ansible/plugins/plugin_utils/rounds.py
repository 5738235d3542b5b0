"""The way from the members that an ensemble has to those that it should have.

The way is a series of rounds. In each, peers restart one by one with a list that differs in at most
one voter, so that every majority of the old list meets every majority of the new one. A server
comes and goes as an observer, because a leader refuses a server that its own list does not have.
The next round follows from the boards' files alone, so a run that was cut off is simply repeated.
"""
from dataclasses import dataclass, replace
from typing import Optional

from ..module_utils.ensemble_text import listed
from .cluster import members_text, voters_of
from .refusal import Refusal


@dataclass(frozen=True)
class State:
    # By id, the list of members of each peer that is at work.
    lists: dict
    leader: int
    wanted: dict
    # Servers whose boards can be reached, and those of them that still have a configuration.
    present: frozenset
    configured: frozenset


@dataclass(frozen=True)
class Round:
    # start, restart, hand_over or retire.
    action: str
    sids: list
    members: dict
    what: str


def all_rounds(state: State, may_pause: bool) -> list:
    """The rounds that are left. Only the first is certain, since leaders change on the way."""
    if len(voters_of(state.wanted)) == 1 < len(voters_of(state.lists[state.leader])):
        # Of two voters neither can leave while the other goes on.
        raise Refusal('An ensemble cannot shrink to one voter: restore a backup on that board.')
    rounds = []
    while (step := _next_round(state)) is not None:
        if not may_pause:
            _refuse_pause(state, step)
        rounds.append(step)
        state = after(state, step)
    return rounds


def after(state: State, step: Round) -> State:
    lists, configured, leader = dict(state.lists), state.configured, state.leader
    if step.action == 'retire':
        lists = {sid: members for sid, members in lists.items() if sid not in step.sids}
        configured -= set(step.sids)
    elif step.action == 'hand_over':
        heirs = (voters_of(step.members) & set(lists)) - {leader}
        leader = max(heirs, key=lambda sid: bool(state.wanted.get(sid)))
    else:
        lists.update({sid: step.members for sid in step.sids})
        configured |= set(step.sids)
    return replace(state, lists=lists, configured=configured, leader=leader)


def _next_round(state: State) -> Optional[Round]:
    now, wanted, lists = state.lists[state.leader], state.wanted, state.lists
    voters = voters_of(now)
    down = [
        sid for sid in sorted(state.present & set(now) - set(lists))
        if sid in voters or (sid in wanted and all(sid in each for each in lists.values()))
    ]
    if down:
        return Round('start', down, now, f'start {_servers(down)}')
    disputed = set().union(*(voters ^ voters_of(each) for each in lists.values()))
    if len(disputed) == 1 and disputed <= set(now):
        return _change_vote(state, min(disputed))
    if disputed:
        return _restart(state, now, "apply the leader's server list to every board")
    # The data of a board that is no member may be those of another ensemble.
    if strangers := sorted(state.configured - set(now) - set(lists)):
        return Round('retire', strangers, now, f'move the old data of {_servers(strangers)} aside')
    # Lost voters go first: the ensemble can stand more failures without them.
    if lost := voters - state.present:
        return _change_vote(state, min(lost))
    if new := [sid for sid in wanted if any(sid not in each for each in lists.values())]:
        return _restart(state, {**now, **dict.fromkeys(new, False)},
                        f'add {_servers(new)} as non-voting')
    if changing := (voters_of(wanted) - voters) or (voters - voters_of(wanted)):
        return _change_vote(state, min(changing, key=lambda sid: (sid == state.leader, sid)))
    if leaving := sorted(state.configured - set(wanted)):
        return Round('retire', leaving, now, f'retire {_servers(leaving)}')
    if any(each != wanted for each in lists.values()):
        return _restart(state, wanted, f'set the members to {members_text(wanted)}')
    return None


def _change_vote(state: State, sid: int) -> Round:
    now = state.lists[state.leader]
    if sid not in state.present:
        rest = {each: votes for each, votes in now.items() if each != sid}
        return _restart(state, rest, f'remove the lost server {sid}')
    if state.wanted.get(sid):
        return _restart(state, {**now, sid: True}, f'promote server {sid} to voter', first=sid)
    if sid == state.leader:
        return Round('hand_over', [sid], now, f'transfer leadership away from server {sid}')
    return _restart(state, {**now, sid: False}, f'demote server {sid} to observer', last=sid)


def _restart(state: State, members: dict, what: str, first: Optional[int] = None,
             last: Optional[int] = None) -> Round:
    """`first` and `last` count among those that do not lead. The leader comes after all."""
    sids = [sid for sid, own in state.lists.items() if own != members and sid in members]
    if not sids:
        strays = sorted(set(state.lists) - set(members))
        raise Refusal(f'The leader does not list {_servers(strays)}: stop Picket there.')
    sids.sort(key=lambda sid: (sid == state.leader, sid == last, sid != first, sid))
    return Round('restart', sids, members, what)


def _refuse_pause(state: State, step: Round) -> None:
    for sid in step.sids if step.action == 'restart' else ():
        for voters in (voters_of(state.lists[state.leader]), voters_of(step.members)):
            left = len(voters & set(state.lists) - {sid})
            if left * 2 > len(voters):
                continue
            remedy = 'A change without downtime needs at least three voters'
            if lost := sorted(voters - state.present):
                remedy = f'Give a new board the picket_id of the lost {_servers(lost)} instead'
            raise Refusal(
                f'The ensemble would stop serving in order to {step.what}: while server {sid} '
                f'restarts, {left} of {len(voters)} voters would be left. {remedy}. To accept '
                'the downtime, pass -e picket_accept_pause=true.'
            )


def _servers(sids: list) -> str:
    return f'server {sids[0]}' if len(sids) == 1 else f'servers {listed(sorted(sids))}'
