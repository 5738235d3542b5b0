"""What has to hold before a playbook touches any board. Each guard raises Refusal or returns."""
import re
from typing import Iterable, Iterator

from ..module_utils import zoo_cfg
from ..module_utils.ensemble_text import listed
from ..module_utils.peer import credentials, places
from .cluster import Cluster, members_text, voters_of
from .inventory import is_address, is_loopback
from .mqtt_settings import LOGIN_FILE, WRITABLE
from .packages import FIRST_VERSION, is_unsupported
from .refusal import Objection, Refusal

# A peer would not find its data, or clients their server, if one of these changed.
FIXED_KEYS = ('dataDir', 'dataLogDir', 'clientPort', 'clientPortAddress')
_LACKING = {
    'dynamic configuration': r'dynamicConfigFile=.+|reconfigEnabled=true',
    'observer masters': r'observerMasterPort=.+',
    'oracle': r'oraclePath=.+',
}
# These name key stores and JAAS files, which the playbooks do not copy.
_MANUAL = {
    'TLS': r'secureClientPort=.+|(sslQuorum|(client\.)?portUnification)=true',
    'SASL': r'.*Sasl(Auth)?=true|authProvider\..*SASL.*|java\.security\.auth\.login\.config=.+',
}


def same_ensemble(cluster: Cluster, name: str) -> None:
    for board in cluster.veterans:
        if board.found['ensemble'] not in (None, name):
            raise Refusal(
                f'{board} belongs to the ensemble {board.found["ensemble"]}, but picket_name is '
                f'{name}: correct picket_name, or the address of the board.'
            )


def supported_releases(cluster: Cluster, goal: str) -> None:
    """A server of an earlier release must never run beside a current one.

    Stopped ones may be upgraded even while current ones run, so an interrupted run can be repeated.
    """
    running, installed = [], []
    for board in cluster.veterans:
        found = board.found
        if found['former'] == 'apache' and found['stage'] != 'replaced':
            # ZooKeeper does not use the package, and a migration replaces it.
            continue
        # Installing a package does not restart the server.
        reported = re.findall(r'-picket-([^,\s]+)', found['server_version'] or '')
        if any(map(is_unsupported, [found['version'], *reported])):
            installed.append(board)
            running += [board] if found['is_running'] else []
    if boards := running if goal == 'upgrade' else installed:
        raise Refusal(
            f'Picket on {listed(boards)} is older than {FIRST_VERSION}, so nothing was changed. '
            'Upgrading it needs downtime. Stop all servers, with: ansible -K -i INVENTORY picket '
            "-b -a 'systemctl stop picket'. Then run picket.cluster.upgrade, which installs the "
            'package and starts them. For a lost board, or servers from a clone or npm, see picket '
            'help reference/ansible#upgrading-from-before-080.'
        )


def boards_fit(cluster: Cluster) -> None:
    """Each line of the inventory is about the board that it leads to."""
    addresses = {board.name: cluster.address_of(board) for board in cluster.boards}
    for board in cluster.seen:
        same = [name for name, address in addresses.items() if address == addresses[board.name]]
        if len(same) > 1:
            raise Refusal(f'{listed(same)} are the same board, {addresses[board.name]}: correct '
                          'their ansible_host.')
    for board in cluster.veterans:
        found, settings = board.found, board.found['settings']
        if found['sid'] not in (None, board.sid):
            raise Refusal(
                f'{board} has the data of server {found["sid"]}, but its picket_id is {board.sid}: '
                f'set picket_id={found["sid"]}.'
            )
        if 'dynamicConfigFile' in settings:
            raise Refusal(f'{board} has a dynamicConfigFile: put its lines into zoo.cfg instead.')
        if not board.lines and len(cluster.boards) > 1:
            raise Refusal(
                f'{board} has the data of a standalone server. To keep the data, start with an '
                'inventory of only this board. To delete it, run picket.cluster.reset with --limit '
                f'{board}.'
            )
        is_tls_only = credentials.is_tls_only(settings, board.sid)
        if zoo_cfg.client_place(settings, board.sid)[1] is None and not is_tls_only:
            raise Refusal(f'The server on {board} cannot be queried: set clientPort in zoo.cfg.')
        gets_new_data = (found['former'], found['stage']) == ('apache', 'noted')
        for key in FIXED_KEYS[2 if gets_new_data else 0:2 if is_tls_only else None]:
            if board.settings.get(key, settings.get(key)) != settings.get(key):
                raise Refusal(
                    f'picket_settings would change {key} of {board}, which is '
                    f'{settings.get(key, "not set")}. This requires an empty board, so change one '
                    f'board at a time: set it only for {board} (inventory line or host_vars), '
                    f'run picket.cluster.reset with --limit {board}, then picket.cluster.site.'
                )
    for board in cluster.seen:
        host = cluster.line_of(board.sid).host
        if is_address(host) and host not in board.found['addresses']:
            raise Refusal(
                f'The line server.{board.sid} has the address {host}, which {board} does not '
                'have. Assign that address to the board, or correct the line in '
                '/etc/picket/zoo.cfg on every board and restart the servers one at a time, '
                f'{board} first.'
            )
    if len(cluster.leaders) > 1:
        raise Refusal(
            f'{listed(cluster.leaders)} each claim to be the leader. If this persists on a second '
            'run, they are separate ensembles: compare the server lines in their zoo.cfg files.'
        )


def loopback_names(cluster: Cluster) -> Iterator[Objection]:
    """The name of a new member goes into its server line, and into every board's /etc/hosts."""
    for board in (each for each in cluster.boards if each.role != 'gone'):
        is_member = bool(cluster.witnesses) and board.sid in cluster.members
        host = cluster.line_of(board.sid).host
        if is_member and is_loopback(host) and not is_address(host):
            yield Objection(
                f'The line server.{board.sid} has the name {host}, so /etc/hosts maps that name to '
                f'{board} on every board. To correct it, remove the server and add it again under '
                'its host name, with picket.cluster.reconfigure.', False)
        elif is_loopback(board.name):
            yield Objection(
                f'The name {board} means a different computer on each board: list this board '
                f'under its host name, like "board{board.sid} ansible_connection=local '
                f'picket_id={board.sid}".', not is_member)


def all_seen(cluster: Cluster) -> None:
    if cluster.unseen:
        raise Refusal(f'All boards are needed, including {listed(cluster.unseen)}: omit --limit.')


def has_ensemble(cluster: Cluster) -> None:
    if not cluster.veterans:
        raise Refusal('These boards have no ensemble yet: run picket.cluster.site.')


def has_leader(cluster: Cluster) -> None:
    if not cluster.leaders:
        raise Refusal(
            'No board in the inventory is the leader, and this playbook needs a serving ensemble. '
            'On a board, run picket status to see which servers are missing, and '
            'journalctl -u picket to see why.'
        )


def same_members(cluster: Cluster) -> None:
    differ = any(board.lines and board.members != cluster.members for board in cluster.serving)
    if differ and not cluster.in_force:
        raise Refusal(
            'The boards do not have the same server lines, possibly because of an unfinished '
            'membership change: run picket.cluster.reconfigure.'
        )
    if cluster.members != cluster.wanted:
        is_foreign = any(board.found['stage'] == 'noted' for board in cluster.seen)
        remedy = '' if is_foreign else ', or change the members with picket.cluster.reconfigure'
        raise Refusal(
            f'The ensemble has the servers {members_text(cluster.members)}, but the inventory has '
            f'{members_text(cluster.wanted)}. Correct the inventory{remedy}.'
        )


def no_checkout(cluster: Cluster) -> None:
    boards = [board for board in cluster.seen if board.found['former'] == 'checkout']
    if boards:
        raise Refusal(
            f'Picket on {listed(boards)} is not run by the packaged service: take '
            'it over with picket.cluster.upgrade.'
        )


def no_apache(cluster: Cluster) -> None:
    boards = [board for board in cluster.seen if board.found['former'] == 'apache']
    boards = [board for board in boards if board.found['stage'] != 'replaced']
    if boards:
        raise Refusal(f'ZooKeeper was found on {listed(boards)}: run picket.cluster.migrate.')


def no_restore(cluster: Cluster) -> None:
    records = [board.found['restoring'] for board in cluster.seen if board.found['restoring']]
    if any(record['is_imported'] for record in records):
        raise Refusal('A restore was interrupted: run picket.cluster.restore again.')
    if records:
        raise Refusal(
            'A restore was interrupted before it changed any data: run picket.cluster.restore '
            f'again, or cancel it by deleting {places.RESTORING} on all boards.'
        )


def all_have_peers(cluster: Cluster) -> None:
    bare = [each for each in cluster.seen if each.role != 'gone' and not each.found['settings']]
    if bare:
        raise Refusal(
            f'No server was found on {listed(bare)}. For a new board, run picket.cluster.site. For '
            'a server from a checkout, start it or set picket_checkout_config to its zoo.cfg.'
        )


def no_groups(cluster: Cluster) -> None:
    if any(key.startswith('group.') for each in cluster.veterans for key in each.found['settings']):
        raise Refusal(
            'With group lines in zoo.cfg, changing one voter at a time does not preserve the '
            'quorum: change the membership manually; see picket help setups/reconfiguration.'
        )


def can_spare_one(cluster: Cluster) -> None:
    count = len(voters_of(cluster.members))
    if count < 3 and cluster.serving:
        raise Refusal(
            'With fewer than three voters, the ensemble stops serving while one of them is down. '
            'To accept the downtime, pass -e picket_accept_pause=true.'
        )


def can_reload_data(cluster: Cluster) -> None:
    """A voter that restarts with damaged data needs a quorum of the others to copy it from."""
    voters = voters_of(cluster.members)
    damaged = [each for each in cluster.seen if each.sid in voters and each.found['data_problem']]
    if 2 * len(damaged) >= len(voters) and any(each in cluster.serving for each in damaged):
        raise Refusal(
            f'The stored data of {listed(damaged)} is not intact, and the other voters do not form '
            'a quorum, so a restart could lose data. Run picket.cluster.backup now. Then wait for '
            'the repair, or run picket.cluster.reset and picket.cluster.restore.'
        )
    for board in cluster.seen:
        if board.sid in cluster.wanted and not board.found['would_return']:
            raise Refusal(
                f'The server on {board} would not return after a restart: '
                f'{board.found["data_problem"]}. Fix that first. If the others form a quorum, '
                'you can also stop it, and run picket.cluster.site with picket_repair=true.'
            )


def no_mqtt_login(cluster: Cluster) -> None:
    if cluster.shared('settings').get('picket.mqtt.passwordFile') == places.MQTT_PASSWORD:
        raise Refusal(
            'The servers log in to the MQTT broker, but picket_mqtt_password is not set. Set it, '
            'or set it to "" to remove the login.'
        )


def no_mqtt_write_login(cluster: Cluster, planned: dict) -> None:
    has_login = cluster.shared('settings').get(LOGIN_FILE) == places.MQTT_LOGIN
    if has_login and planned.get(WRITABLE) and LOGIN_FILE not in planned:
        raise Refusal(
            'Writes over MQTT use a login, but picket_mqtt_login is not set. Set it, or set it to '
            '"" to remove the login.'
        )


def are_empty(boards: Iterable) -> None:
    for board in boards:
        found, record = board.found, board.found['restoring']
        if record and record['is_imported']:
            has_data = True
        elif found['mode'] is not None:
            has_data = found['has_znodes']
        else:
            has_data = found['has_served'] and not record
        if has_data:
            raise Refusal(
                f'{board} holds data, and a restore never overwrites data. Delete it with '
                'picket.cluster.reset, then restore.'
            )


def can_be_taken_over(cluster: Cluster) -> None:
    """Names every obstacle at once, because each costs a restart of Apache's servers."""
    obstacles = {}
    for board in cluster.seen:
        for obstacle in _obstacles(board.found, len(board.lines)):
            obstacles.setdefault(obstacle, []).append(board)
    if obstacles:
        raise Refusal(' '.join(f'{listed(boards)}: {what}' for what, boards in obstacles.items()))


def can_be_given_back(cluster: Cluster) -> None:
    if cluster.in_force:
        raise Refusal('The members were changed by dynamic reconfiguration, which the former '
                      'ZooKeeper servers cannot follow: see picket help setups/migration.')
    for board in cluster.seen:
        if board.found['former'] != 'apache':
            raise Refusal(
                f'{board} has no ZooKeeper server that is running or that picket.cluster.migrate '
                'replaced. Start it, or migrate back manually; see picket help setups/migration.'
            )
        theirs, ours = board.found['former_settings'], board.found['settings']
        if zoo_cfg.servers_of(theirs) != board.lines:
            raise Refusal(
                f'The members have changed since {board} ran ZooKeeper: change them back with '
                'picket.cluster.reconfigure.'
            )
        key = 'extendedTypesEnabled'
        if ours.get(key, 'true') == 'true' and theirs.get(key) != 'true':
            raise Refusal(
                f'ZooKeeper on {board} ran without {key} and would delete every TTL znode. '
                f'If you have none, set {key} to false and run picket.cluster.site first.'
            )


def _obstacles(found: dict, servers: int) -> list:
    if found['former'] != 'apache':
        return [] if found['has_served'] else ['ZooKeeper is not running; start it.']
    if found['stage'] in ('returning', 'exported'):
        return ['the migration back was interrupted; finish it with -e picket_to=zookeeper.']
    if found['stage'] == 'replaced':
        return []
    obstacles = [
        f'Picket does not support {feature}; remove {key} first.' if feature in _LACKING else
        f'this playbook does not migrate {feature} ({key}); see picket help setups/migration.'
        for key, value in found['settings'].items()
        for feature, pattern in {**_LACKING, **_MANUAL}.items()
        if re.fullmatch(pattern, f'{key}={value}', re.I)
    ]
    version = re.match(r'(\d+)\.(\d+)', found['server_version'] or '')
    stopped = 'migrate with all servers stopped; see picket help setups/migration.'
    if version and (int(version[1]), int(version[2])) < (3, 8):
        obstacles.append(f'ZooKeeper {version[0]} is older than 3.8; upgrade it, or {stopped}')
    if servers < 3 and not obstacles:
        obstacles.append(f'a live migration needs at least three servers; {stopped}')
    return obstacles
