"""Refuses plans that would lock out a server or its clients, or override a user's own TLS setup."""
from ..module_utils.ensemble_text import listed
from ..module_utils.peer import credentials, places
from .cluster import Cluster
from .inventory import Board
from .protection import STAGES, client_tls_of, settings_of, stage_of
from .refusal import Refusal


def no_manual_rotation(cluster: Cluster) -> None:
    """The playbooks could not tell which of the two keys is the new one."""
    ours = {places.CLUSTER_KEY, places.NEW_CLUSTER_KEY}
    for board in cluster.witnesses:
        settings = settings_of(board)
        files = {settings.get(credentials.KEY_FILE), settings.get(credentials.SECOND_KEY_FILE)}
        if credentials.SECOND_KEY_FILE in settings and files != ours:
            raise Refusal(
                f'A manual key rotation is in progress on {board}: finish it and remove '
                f'{credentials.SECOND_KEY_FILE} from zoo.cfg.'
            )


def can_manage_client_tls(board: Board, outside_block: dict[str, str]) -> None:
    for key in {**outside_block, **board.settings}:
        if key == credentials.SECURE_PORT or key.startswith(('ssl.keyStore.', 'ssl.trustStore.')):
            raise Refusal(
                f'{board} has its own {key}, which conflicts with picket_client_tls: remove it '
                'from picket_settings and zoo.cfg, or turn client TLS off with '
                'picket.cluster.secure.'
            )


def has_free_port(board: Board, port: str) -> None:
    if port == {**settings_of(board), **board.settings}.get('clientPort'):
        raise Refusal(f'picket_tls_port is {port}, which {board} uses as its plain client port: '
                      'choose another port.')


def can_close_plain_port(cluster: Cluster, board: Board) -> None:
    if port := cluster.line_of(board.sid, board).client:
        raise Refusal(
            f'The line server.{board.sid} has a client port, so picket_client_tls=require cannot '
            f'close it. In the zoo.cfg of every board, remove ";{port}" and the like from the '
            'server lines, and set clientPort instead.'
        )


def admits_zookeeper(cluster: Cluster) -> None:
    """A server without TLS still works beside servers at the stage accept."""
    boards = cluster.witnesses
    stage = max(map(stage_of, boards), default=0)
    obstacles, options = [], '-e picket_cluster_tls=off'
    if stage > STAGES.index('accept'):
        obstacles.append(f'cluster TLS is at the stage {STAGES[stage]}')
    if any(map(client_tls_of, boards)):
        obstacles.append('client TLS is on')
        options += ' -e picket_client_tls=off'
    if any(credentials.SECOND_KEY_FILE in settings_of(board) for board in boards):
        obstacles.append('a key rotation is unfinished')
    if obstacles:
        raise Refusal(
            f'ZooKeeper would be locked out or lose its clients, because {listed(obstacles)}. '
            f'Run picket.cluster.secure {options} first.'
        )
