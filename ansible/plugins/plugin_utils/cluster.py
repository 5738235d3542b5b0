"""All boards together: who the members are, who leads, and at which address each one is."""
from collections import Counter
from typing import Any, Iterable, Optional

from ..module_utils import zoo_cfg
from ..module_utils.addresses import DEFAULT_PORT, format_address
from ..module_utils.ensemble_text import listed
from .inventory import Board
from .refusal import Refusal

_TURNS = {None: 0, 'observer': 1, 'follower': 2, 'leader': 3, 'standalone': 3}


class Cluster:
    """A list of members is a dict that says, by id, whether the server votes."""

    def __init__(self, boards: list) -> None:
        self.boards = boards
        self.by_sid = {board.sid: board for board in boards}
        self.seen = [board for board in boards if board.found is not None]
        self.unseen = [board for board in boards if board.found is None]
        self.wanted = {each.sid: each.role == 'voter' for each in boards if each.role != 'gone'}
        self.veterans = [board for board in self.seen if board.found['has_served']]
        self.serving = [board for board in self.seen if board.found['mode'] is not None]
        self.leaders = [board for board in self.serving if _TURNS[board.found['mode']] == 3]
        # The boards whose files say best how the ensemble is.
        self.witnesses = self.serving or self.veterans
        lists = [tuple(sorted(each.members.items())) for each in self.leaders or self.witnesses]
        stored = filter(None, (each.found['in_force'] for each in self.witnesses))
        newest = max(stored, key=lambda each: each['version'], default={'servers': {}})
        # The server lines of the last dynamic reconfiguration, which overrule those of the files.
        self.in_force = zoo_cfg.servers_of(newest['servers'])
        reconfigured = {sid: line.is_voter for sid, line in self.in_force.items()}
        self.members = dict(reconfigured or commonest(lists) or self.wanted)
        self.eligible = sorted(voters_of(self.wanted))
        self.has_automatic_voters = False

    def leave_roles_to_leader(self, voters_max: int) -> None:
        """With automatic voters, members keep their roles, and newcomers join as observers."""
        self.has_automatic_voters = True
        if not self.witnesses:
            first = self.eligible[:voters_max if len(self.eligible) >= voters_max else 3]
            self.members = {sid: sid in first for sid in self.wanted}
        voters = voters_of(self.members)
        if len(voters) == 1:
            # A sole voter, as after a recovery, cannot promote others by itself.
            voters.update([sid for sid in self.eligible if sid not in voters][:1])
        self.wanted = {sid: sid in voters for sid in self.wanted}

    def in_turn(self, boards: Iterable) -> list:
        """Those first that the ensemble misses least, the leader last."""
        return sorted(boards, key=lambda board: (_TURNS[board.found['mode']], board.sid))

    def line_of(self, sid: int, reader: Optional[Board] = None) -> zoo_cfg.ServerLine:
        """The line of a server stays as it is written. Its own file may have 0.0.0.0 there."""
        if sid in self.in_force:
            return self.in_force[sid]
        if reader is not None and reader in self.veterans and sid in reader.lines:
            return reader.lines[sid]
        lines = [each.lines[sid] for each in self.witnesses if sid in each.lines]
        known = commonest(line for line in lines if line.host not in zoo_cfg.WILDCARDS)
        return known or zoo_cfg.ServerLine(self.by_sid[sid].name)

    def known_address(self, sid: int) -> Optional[str]:
        """Where the other members look for a server at present."""
        others = [each for each in self.witnesses if each.sid != sid]
        return commonest(each.found['resolved'].get(str(sid)) for each in others)

    def address_of(self, board: Board) -> str:
        """Peers keep to the network on which they talk, even if Ansible comes by another one."""
        candidates = [self.known_address(board.sid), board.ssh_address]
        if board.found is not None:
            own = board.found['addresses']
            if board.given_address not in (None, *own):
                raise Refusal(
                    f'picket_address of {board} is {board.given_address}, but the board has '
                    f'{listed(own) or "no address"}: correct or remove the variable.'
                )
            if not board.found['ensemble'] and self.line_of(board.sid).host.endswith('.local'):
                # mDNS may have answered with the Wi-Fi address, which /etc/hosts would then keep.
                candidates[0] = board.found['preferred_addresses'].get(candidates[0])
            candidates = [each for each in candidates if each in own] + own
        address = next(filter(None, [board.given_address, *candidates]), None)
        if address is None:
            raise Refusal(f'The address of {board} is not known: set its picket_address.')
        return address

    def client_address(self, sid: int, address: str) -> str:
        """`host:port` at which a server is asked how it is."""
        board = self.by_sid.get(sid)
        if board in self.veterans:
            settings = board.found['settings']
        else:
            settings = {**self.shared('settings'), **(board.settings if board else {})}
            settings[f'server.{sid}'] = str(self.line_of(sid))
        own, port = zoo_cfg.client_place(settings, sid)
        return format_address(own or address, port or DEFAULT_PORT)

    def shared(self, part: str) -> dict:
        """The settings in `part` of their reports on which all members agree."""
        first, *others = [board.found[part] for board in self.witnesses] or [{}]
        return {
            key: value for key, value in first.items()
            if key != 'clientPortAddress' and all(each.get(key) == value for each in others)
        }


def commonest(values: Iterable) -> Any:
    """None where there is no value. Empty ones do not count."""
    counted = Counter(filter(None, values)).most_common(1)
    return counted[0][0] if counted else None


def voters_of(members: dict) -> set:
    return {sid for sid, votes in members.items() if votes}


def members_text(members: dict) -> str:
    return listed(f'{sid}{"" if members[sid] else " (observer)"}' for sid in sorted(members))
