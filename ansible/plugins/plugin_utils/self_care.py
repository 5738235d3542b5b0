"""Decides on data repair, automatic voters and the host agent, and adds their keys to a plan."""
from dataclasses import dataclass
from typing import Any, Callable, Optional

from ..module_utils import zoo_cfg
from ..module_utils.peer import credentials
from . import board_plan
from .cluster import Cluster, commonest
from .inventory import ELIGIBLE, HOST_AGENT, REPAIR, VOTERS, Board, switch_of
from .protection import settings_of
from .refusal import Refusal

AUTOCREATE = 'db.autocreate'
# Not `secure` and `reconfigure`, which must be able to provide what automatic voters need.
_GOALS_THAT_SET_VOTERS = ('site', 'upgrade', 'restore')
_TURN_OFF = 'run picket.cluster.site with picket_voters=off'

Plan = dict[str, Any]
Settings = dict[str, Optional[str]]


@dataclass(frozen=True)
class Wanted:
    """The inventory's variables. None means that a variable is not set."""

    repair: Optional[bool] = None
    # 0 for off.
    voters: Optional[int] = None


def wanted_of(text: Callable[[str], str]) -> Wanted:
    """`text` returns the value of a variable, by its name without `picket_`."""
    # YAML reads off as a boolean.
    counts = {'': None, 'off': 0, 'false': 0, '3': 3, '5': 5}
    if text('voters') not in counts:
        raise Refusal(f'picket_voters is {text("voters")}: it must be 3, 5 or off.')
    return Wanted(switch_of(text('repair'), 'picket_repair'), counts[text('voters')])


class SelfCare:
    def __init__(self, cluster: Cluster, wanted: Wanted, goal: str) -> None:
        self.cluster, self.goal = cluster, goal
        # A migration keeps the settings of the ZooKeeper servers.
        self.wanted = Wanted() if goal == 'migrate' else wanted
        given = wanted.voters if goal in _GOALS_THAT_SET_VOTERS else None
        kept = commonest(str(_voters_on(each)) for each in cluster.witnesses)
        self.voters: int = int(kept or 0) if given is None else given
        self.turns_on_voters = bool(given)

    def settle_roles(self) -> None:
        """Call this before comparing the members with the inventory."""
        cluster = self.cluster
        if any(map(_voters_on, cluster.witnesses)) or (self.voters and not cluster.witnesses):
            cluster.leave_roles_to_leader(self.voters)

    def add_to(self, plan: Plan, wanted_stage: Optional[str]) -> None:
        """The plan must already have the keys of TLS and of dynamic reconfiguration."""
        if plan.get('action') == 'retire':
            return
        cluster = self.cluster
        if self.wanted.voters not in (None, self.voters):
            plan['warnings'].append(
                'This playbook does not apply picket_voters: run picket.cluster.site.')
        if self.voters and self.goal == 'secure' and wanted_stage not in (None, 'require'):
            raise Refusal(f'Automatic voters need picket_cluster_tls=require: first {_TURN_OFF}.')
        for board in (each for each in cluster.seen if each.name in plan['boards']):
            part = plan['boards'][board.name]
            settings: Settings = dict(part['settings'])
            planned = {**board_plan.outside_block(cluster, board), **settings}
            settings[REPAIR] = 'true' if self._repairs(board) else None
            settings[HOST_AGENT] = 'auto' if self._has_auto_agent(board) else None
            settings[VOTERS] = None
            if self.voters:
                self._check_voters(board, planned)
                settings.update({VOTERS: str(self.voters), AUTOCREATE: 'false'})
                if board.role == 'observer':
                    settings[ELIGIBLE] = 'false'
            # An upgrade must not touch a line such as picket.repair=false outside the block.
            part['settings'] = [[key, value] for key, value in settings.items()
                                if value or not _is_off_anyway(key, planned)]
            is_new = not cluster.witnesses and self.goal != 'restore'
            part['bootstraps'] = bool(self.voters and is_new and cluster.members[board.sid])

    def _repairs(self, board: Board) -> bool:
        if self.wanted.repair is not None:
            return self.wanted.repair
        models = [board] if board in self.cluster.veterans else self.cluster.witnesses
        return not models or any(zoo_cfg.is_true(settings_of(each), REPAIR) for each in models)

    def _has_auto_agent(self, board: Board) -> bool:
        models = [board] if board in self.cluster.veterans else self.cluster.witnesses
        kept = commonest(settings_of(each).get(HOST_AGENT) or 'always' for each in models)
        return (board.host_agent or kept or 'auto') == 'auto'

    def _check_voters(self, board: Board, planned: Settings) -> None:
        """Names everything that is missing at once."""
        secure = ' and run picket.cluster.secure' if self.cluster.witnesses else ''
        is_met = {
            'at least three boards whose picket_role is voter': len(self.cluster.eligible) >= 3,
            f'cluster TLS (set picket_cluster_tls=require{secure})':
                planned.get(credentials.STAGE) == 'require',
            'dynamic reconfiguration (set picket_dynamic_reconfig=true)':
                zoo_cfg.is_true(planned, zoo_cfg.RECONFIG_ENABLED),
            f'a majority quorum (remove the group and weight lines of {board})':
                not any(key.startswith('group.') for key in planned),
            f'{AUTOCREATE}=false (remove that key from picket_settings of {board})':
                not zoo_cfg.is_true(board.settings, AUTOCREATE),
        }
        if missing := [what for what, holds in is_met.items() if not holds]:
            raise Refusal(f'Automatic voters need {"; ".join(missing)}. To do without them, '
                          f'{_TURN_OFF}.')


def _voters_on(board: Board) -> int:
    return {'3': 3, '5': 5}.get(settings_of(board).get(VOTERS, ''), 0)


def _is_off_anyway(key: str, planned: Settings) -> bool:
    is_off = planned.get(key) in (None, 'false', 'off', 'always')
    return key in (REPAIR, VOTERS, HOST_AGENT) and is_off
