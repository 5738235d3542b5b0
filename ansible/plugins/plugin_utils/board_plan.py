"""What one board is to have: the block of its zoo.cfg, and that of its /etc/hosts."""
from dataclasses import replace

from ..module_utils.addresses import DEFAULT_PORT
from ..module_utils.peer import places
from .cluster import Cluster
from .guards import FIXED_KEYS
from .http_ports import REGISTRY_PORTS, name_settings
from .inventory import HOST_NAME, Board, is_address

SUPERVISOR_PORT = 'picket.supervisor.port'
# Every zoo.cfg has to name a port. The real one of a board without a line may be its Bluetooth's.
NOT_WIRED = '/dev/not-wired'
FIRST_SETTINGS = {'tickTime': '2000', 'initLimit': '10', 'syncLimit': '5'}


def settings_for(cluster: Cluster, board: Board, members: dict, mqtt: dict, domain: str) -> dict:
    settings = {'dataDir': places.DATA}
    if not cluster.line_of(board.sid, board).client:
        settings['clientPort'] = str(DEFAULT_PORT)
    before = board.found['settings'] if board in cluster.veterans else cluster.shared('settings')
    settings.update({key: before[key] for key in FIXED_KEYS if key in before})
    # Only an ensemble of one can grow, a standalone server cannot.
    settings['standaloneEnabled'] = 'false'
    settings['picket.cluster.keyFile'] = places.CLUSTER_KEY
    settings.update(mqtt)
    for sid in sorted(members):
        settings[f'server.{sid}'] = str(replace(cluster.line_of(sid, board), is_voter=members[sid]))
    known = [cluster.by_sid[sid] for sid in sorted(members) if sid in cluster.by_sid]
    settings.update({f'picket.domain.{each.sid}': each.domain for each in known if each.domain})
    settings.update({f'picket.power.{each.sid}': each.power for each in known if each.power})
    if any(SUPERVISOR_PORT in each.settings for each in cluster.boards):
        settings[SUPERVISOR_PORT] = NOT_WIRED
    names = name_settings(board, outside_block(cluster, board), domain)
    return {**settings, **dict(sorted(board.settings.items())), **names}


def first_settings(cluster: Cluster) -> dict:
    """A new card gets what all members have outside their block, such as what was taken over."""
    if not cluster.witnesses:
        return FIRST_SETTINGS
    own = [each.found['own_settings'] for each in cluster.witnesses]
    # The members may have the same secret under different file names.
    files = {key: path for board in cluster.in_turn(cluster.witnesses)
             for key, path in board.found['shared_files'].items()
             if all(key in each for each in own) and board.found['own_settings'][key] == path}
    return {**cluster.shared('own_settings'), **files}


def new_keys(cluster: Cluster, settings: dict) -> list:
    """The keys whose planned value no member of the ensemble has yet."""
    return [key for key, value in settings.items()
            if all(each.found['settings'].get(key) != value for each in cluster.witnesses)]


def file_sources(cluster: Cluster, board: Board, block: dict) -> dict:
    """By path, the member from which a new board gets a file: the leader, if it has the file."""
    if board in cluster.veterans or board in cluster.serving:
        return {}
    planned = {**outside_block(cluster, board), **block}
    return {path: each.name for each in cluster.in_turn(cluster.witnesses)
            for key, path in each.found['shared_files'].items() if planned.get(key) == path}


def names_for(cluster: Cluster, reader: Board, members: dict, domain: str) -> list:
    """The reader's own line comes first, so that isos.DOMAIN leads to it before the others."""
    # Java's URL tries only the first address of a name, so each address needs a registry.
    registries = [each for each in cluster.boards if _has_registry(cluster, each)]
    lines = []
    for sid in sorted({*members, *cluster.wanted}, key=lambda sid: (sid != reader.sid, sid)):
        board = cluster.by_sid.get(sid)
        # A board that replaces another one also answers to the name in that one's server line.
        names = [cluster.line_of(sid).host]
        if board is not None:
            names = [*board.names_in(domain), *names]
        if board in (registries or cluster.boards):
            names.append(f'isos.{domain}')
        names = [each for each in names if HOST_NAME.fullmatch(each) and not is_address(each)]
        address = cluster.address_of(board) if board else cluster.known_address(sid)
        if address and names:
            lines.append(' '.join([address, *dict.fromkeys(names)]))
    return lines


def _has_registry(cluster: Cluster, board: Board) -> bool:
    return any(it in {**outside_block(cluster, board), **board.settings} for it in REGISTRY_PORTS)


def outside_block(cluster: Cluster, board: Board) -> dict:
    """A board that --limit leaves out is assumed to have what all the others have."""
    has_file = board.found and board.found['settings']
    return board.found['own_settings'] if has_file else first_settings(cluster)
