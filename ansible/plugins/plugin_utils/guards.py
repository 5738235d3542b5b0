"""What has to hold before a playbook touches any board. Each guard raises Refusal or returns."""
import re
from typing import Iterable

from ..module_utils import zoo_cfg
from ..module_utils.ensemble_text import listed
from ..module_utils.peer import places
from .cluster import Cluster, members_text, voters_of
from .inventory import is_address
from .refusal import Refusal

# A peer would not find its data, or clients their server, if one of these changed.
FIXED_KEYS = ('dataDir', 'dataLogDir', 'clientPort', 'clientPortAddress')
_LACKING = {
    'dynamic configuration': r'dynamicConfigFile=.+|reconfigEnabled=true',
    'TLS': r'secureClientPort=.+|(sslQuorum|(client\.)?portUnification)=true',
    'SASL': r'.*Sasl(Auth)?=true|authProvider\..*SASL.*|java\.security\.auth\.login\.config=.+',
    'observer masters': r'observerMasterPort=.+',
    'oracle': r'oraclePath=.+',
}


def same_ensemble(cluster: Cluster, name: str) -> None:
    for board in cluster.veterans:
        if board.found['ensemble'] not in (None, name):
            raise Refusal(
                f'{board} belongs to the ensemble {board.found["ensemble"]}, and picket_name is '
                f'{name}: correct picket_name, or the address of the board.'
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
                f'{board} has the data of server {found["sid"]}, and its picket_id is {board.sid}: '
                f'write picket_id={found["sid"]}.'
            )
        if 'dynamicConfigFile' in settings:
            raise Refusal(f'{board} has a dynamicConfigFile: put its lines into zoo.cfg instead.')
        if not board.lines and len(cluster.boards) > 1:
            raise Refusal(
                f'{board} has the data of a server that ran alone. To keep them, begin with an '
                'inventory of this board only. To delete them: picket.cluster.reset with --limit '
                f'{board}.'
            )
        if zoo_cfg.client_place(settings, board.sid)[1] is None:
            raise Refusal(f'The server of {board} cannot be asked: give its zoo.cfg a clientPort.')
        gets_new_data = (found['former'], found['stage']) == ('apache', 'noted')
        for key in FIXED_KEYS[2:] if gets_new_data else FIXED_KEYS:
            if board.settings.get(key, settings.get(key)) != settings.get(key):
                raise Refusal(
                    f'picket_settings would change {key} of {board}, which is '
                    f'{settings.get(key, "not set")}. That needs an empty board, so go one board '
                    f'at a time: give the setting to {board} alone, in its line or its host_vars, '
                    f'run picket.cluster.reset with --limit {board}, then picket.cluster.site.'
                )
    for board in cluster.seen:
        host = cluster.line_of(board.sid).host
        if is_address(host) and host not in board.found['addresses']:
            raise Refusal(
                f'The line server.{board.sid} has the address {host}, which {board} does not '
                'have. Give the board that address. Or correct that line in /etc/picket/zoo.cfg on '
                f'every board, and restart the peers one at a time, {board} first.'
            )
    if len(cluster.leaders) > 1:
        raise Refusal(
            f'{listed(cluster.leaders)} each say that they lead. If they still do at a second '
            'try, they are not one ensemble: compare the server lines of their zoo.cfg.'
        )


def all_seen(cluster: Cluster) -> None:
    if cluster.unseen:
        raise Refusal(f'This needs every board, {listed(cluster.unseen)} too: leave --limit out.')


def has_ensemble(cluster: Cluster) -> None:
    if not cluster.veterans:
        raise Refusal('These boards have no ensemble yet: run picket.cluster.site.')


def has_leader(cluster: Cluster) -> None:
    if not cluster.leaders:
        raise Refusal(
            'No board of the inventory leads, and this needs an ensemble that serves. '
            'picket status on a board says who is missing, and journalctl -u picket why.'
        )


def same_members(cluster: Cluster) -> None:
    if any(board.lines and board.members != cluster.members for board in cluster.serving):
        raise Refusal(
            'The boards do not have the same server lines, as in the middle of a change of '
            'members: run picket.cluster.reconfigure.'
        )
    if cluster.members != cluster.wanted:
        is_foreign = any(board.found['stage'] == 'noted' for board in cluster.seen)
        remedy = '' if is_foreign else ', or change the members with picket.cluster.reconfigure'
        raise Refusal(
            f'The ensemble has the servers {members_text(cluster.members)}, and the inventory '
            f'{members_text(cluster.wanted)}. Correct the inventory{remedy}.'
        )


def no_checkout(cluster: Cluster) -> None:
    boards = [board for board in cluster.seen if board.found['former'] == 'checkout']
    if boards:
        raise Refusal(
            f"On {listed(boards)} there is a Picket that the package's service does not run: take "
            'it over with picket.cluster.upgrade.'
        )


def no_apache(cluster: Cluster) -> None:
    boards = [board for board in cluster.seen if board.found['former'] == 'apache']
    boards = [board for board in boards if board.found['stage'] != 'replaced']
    if boards:
        raise Refusal(f'On {listed(boards)} there is a ZooKeeper: run picket.cluster.migrate.')


def no_restore(cluster: Cluster) -> None:
    records = [board.found['restoring'] for board in cluster.seen if board.found['restoring']]
    if any(record['is_imported'] for record in records):
        raise Refusal('A restore was cut off: run picket.cluster.restore again.')
    if records:
        raise Refusal(
            'A restore was cut off before it changed any data: run picket.cluster.restore again, '
            f'or give it up by deleting {places.RESTORING} on all boards.'
        )


def all_have_peers(cluster: Cluster) -> None:
    bare = [each for each in cluster.seen if each.role != 'gone' and not each.found['settings']]
    if bare:
        raise Refusal(
            f'No peer was found on {listed(bare)}. For a new board, run picket.cluster.site. A '
            'peer from a checkout has to run, or picket_checkout_config has to name its zoo.cfg.'
        )


def no_groups(cluster: Cluster) -> None:
    if any(key.startswith('group.') for each in cluster.veterans for key in each.found['settings']):
        raise Refusal(
            'With group lines in zoo.cfg, one voter a step does not keep the quorum: change the '
            'members by hand, as docs/ensemble.md says.'
        )


def can_spare_one(cluster: Cluster) -> None:
    count = len(voters_of(cluster.members))
    if count < 3 and cluster.serving:
        raise Refusal(
            'With fewer than three voters the ensemble stops serving while one of them is away. '
            'Accept that with -e picket_accept_pause=true.'
        )


def no_mqtt_login(cluster: Cluster) -> None:
    if cluster.shared('settings').get('picket.mqtt.passwordFile') == places.MQTT_PASSWORD:
        raise Refusal(
            'The peers log in at their broker, and picket_mqtt_password is not set. Set it, or set '
            'it to "" to take the login away.'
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
                f'{board} holds data, and a restore overwrites none. Delete them with '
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
    for board in cluster.seen:
        if board.found['former'] != 'apache':
            raise Refusal(
                f'On {board} there is no ZooKeeper that runs, or that picket.cluster.migrate has '
                'replaced. Start it, or go back by hand, as docs/migration.md says.'
            )
        theirs, ours = board.found['former_settings'], board.found['settings']
        if zoo_cfg.servers_of(theirs) != board.lines:
            raise Refusal(
                f'The members have changed since {board} had a ZooKeeper: change them back with '
                'picket.cluster.reconfigure.'
            )
        key = 'extendedTypesEnabled'
        if ours.get(key, 'true') == 'true' and theirs.get(key) != 'true':
            raise Refusal(
                f'The ZooKeeper of {board} ran without {key}, and would delete every TTL znode. '
                f'If there is none, set {key} to false and run picket.cluster.site first.'
            )


def _obstacles(found: dict, servers: int) -> list:
    if found['former'] != 'apache':
        return [] if found['has_served'] else ['no ZooKeeper runs there; start it.']
    if found['stage'] in ('returning', 'exported'):
        return ['the way back was cut off; finish it with -e picket_to=zookeeper.']
    if found['stage'] == 'replaced':
        return []
    obstacles = [
        f'Picket has no {feature}; take {key} out first.'
        for key, value in found['settings'].items()
        for feature, pattern in _LACKING.items()
        if re.fullmatch(pattern, f'{key}={value}', re.I)
    ]
    version = re.match(r'(\d+)\.(\d+)', found['server_version'] or '')
    stopped = 'move in with all servers stopped, as docs/migration.md says.'
    if version and (int(version[1]), int(version[2])) < (3, 8):
        obstacles.append(f'ZooKeeper {version[0]} is older than 3.8; upgrade it, or {stopped}')
    if servers < 3 and not obstacles:
        obstacles.append(f'fewer than three servers cannot spare one; {stopped}')
    return obstacles
