"""The state of an ensemble in sentences, each problem with its remedy where there is one."""
from .ensemble import VOTING


def why(ensemble):
    """How the ensemble is, and what keeps it from being well."""
    sentences = [_state(ensemble)]
    for server in ensemble.servers:
        problem = _problem(ensemble, server)
        if problem:
            end = '' if problem.endswith('?') else '.'
            sentences.append(f'Server {server.id} ({server.address}) {problem}{end}')
    told = ensemble.told.voters
    if told is not None and told != len(ensemble.voters):
        sentences.append(
            f'The ensemble has {_voters(told)}, but the given server list has '
            f'{len(ensemble.voters)}: update the list to match the zoo.cfg that is in use.'
        )
    return ' '.join(sentences)


def spare_text(ensemble, board):
    """Why the ensemble can do without `board` (None: without any one), or why it cannot."""
    who = 'any one server' if board is None else f'server {board}'
    if ensemble.can_spare(board):
        return f'It is safe to take down {who}.'
    if not ensemble.serving:
        return f'It is not safe to take down {who}, because the ensemble is not serving.'
    others = [
        server for server in ensemble.voters if server.id != board and ensemble.has_all(server)
    ]
    left = len(others) - (1 if board is None else 0)
    return (
        f'It is not safe to take down {who}: {left} of {_voters(ensemble.voter_count)} would '
        f'remain in sync, and a quorum needs {ensemble.majority}.'
    )


def _state(ensemble):
    if len(ensemble.leaders) > 1:
        return _split(ensemble)
    if ensemble.leader is None:
        return _leaderless(ensemble)
    synced = sum(1 for server in ensemble.servers if ensemble.has_all(server))
    total = len(ensemble.servers)
    if total == 1:
        return f'Server {ensemble.leader} is serving.'
    if synced == total:
        return f'Server {ensemble.leader} is the leader, and all {total} servers are in sync.'
    return f'Server {ensemble.leader} is the leader, and {synced} of {total} servers are in sync.'


def _split(ensemble):
    names = listed(ensemble.leaders)
    return (
        f'Servers {names} each claim to be the leader. If this lasts more than 30 seconds, the '
        'ensemble has a split brain, and each side acknowledges writes that the other lacks: stop '
        'the servers whose server lines in zoo.cfg differ from those of the majority.'
    )


def _leaderless(ensemble):
    if any(server.mode in ('follower', 'observer') for server in ensemble.servers):
        return (
            'The leader is not among the servers that responded: list every server of the '
            'ensemble, and check that all are reachable.'
        )
    present = sum(1 for server in ensemble.voters if server.answers)
    lacking = ensemble.majority - present
    state = (
        f'There is no leader, so writes fail: {present} of {_voters(ensemble.voter_count)}'
    )
    if lacking > 0:
        return f'{state} responded, and a quorum needs {ensemble.majority}.'
    return (
        f'{state} responded. They are electing a leader. A new ensemble waits for all voters, and '
        'servers with empty disks wait for a majority that has the data: '
        'see picket help operate/recovery#replacing-a-disk.'
    )


def _problem(ensemble, server):
    if server.problem:
        return server.problem
    if server.mode == 'standalone' and len(ensemble.servers) > 1:
        return 'is running standalone: its zoo.cfg has no server lines'
    if server.works and ensemble.leader is not None and not ensemble.has_all(server):
        return f'is behind: it is at zxid {server.zxid:#x}, others at {ensemble.committed:#x}'
    if server.mode not in VOTING and not server.works:
        return f'is in {server.mode} mode'
    return ''


def _voters(count):
    return f'{count} voter' if count == 1 else f'{count} voters'


def listed(items):
    """`a, b and c`."""
    names = [str(item) for item in items]
    return ' and '.join([', '.join(names[:-1]), names[-1]] if len(names) > 1 else names)
