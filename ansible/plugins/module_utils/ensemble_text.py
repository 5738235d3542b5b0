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
            f'The ensemble has {_voters(told)}, and the list of servers here '
            f'{len(ensemble.voters)}: bring the list in line with the zoo.cfg that is in use.'
        )
    return ' '.join(sentences)


def spare_text(ensemble, board):
    """Why the ensemble can do without `board` (None: without any one), or why it cannot."""
    who = 'any one server' if board is None else f'server {board}'
    if ensemble.can_spare(board):
        return f'The ensemble can spare {who}.'
    if not ensemble.serving:
        return f'The ensemble cannot spare {who}, because it does not serve.'
    others = [
        server for server in ensemble.voters if server.id != board and ensemble.has_all(server)
    ]
    left = len(others) - (1 if board is None else 0)
    return (
        f'The ensemble cannot spare {who}: {_voters(left)} in sync would be left of '
        f'{ensemble.voter_count}, and {ensemble.majority} are needed.'
    )


def _state(ensemble):
    if len(ensemble.leaders) > 1:
        return _split(ensemble)
    if ensemble.leader is None:
        return _leaderless(ensemble)
    synced = sum(1 for server in ensemble.servers if ensemble.has_all(server))
    total = len(ensemble.servers)
    if total == 1:
        return f'Server {ensemble.leader} serves.'
    if synced == total:
        return f'Server {ensemble.leader} leads, and all {total} servers are in sync.'
    return f'Server {ensemble.leader} leads, and {synced} of {total} servers are in sync.'


def _split(ensemble):
    names = listed(ensemble.leaders)
    return (
        f'Servers {names} lead at the same time. If they still do after half a minute, the '
        'ensemble is split, and each side acknowledges writes that the other one lacks: stop the '
        'servers whose zoo.cfg does not have the same server lines as that of the majority.'
    )


def _leaderless(ensemble):
    if any(server.mode in ('follower', 'observer') for server in ensemble.servers):
        return (
            'The servers follow one that does not answer here: list every server of the ensemble, '
            'and see that all can be reached.'
        )
    present = sum(1 for server in ensemble.voters if server.answers)
    lacking = ensemble.majority - present
    state = (
        f'No server leads, so nothing can be written: {present} of {_voters(ensemble.voter_count)}'
    )
    if lacking > 0:
        return f'{state} answer, and {ensemble.majority} are needed.'
    return (
        f'{state} answer. They look for a leader; a new ensemble waits for all, and servers with '
        'new cards wait for a majority that has the data: see docs/failures.md, "Replacing a disk".'
    )


def _problem(ensemble, server):
    if server.problem:
        return server.problem
    if server.mode == 'standalone' and len(ensemble.servers) > 1:
        return 'runs alone, without the others: its zoo.cfg has no server lines'
    if server.works and ensemble.leader is not None and not ensemble.has_all(server):
        return f'lacks transactions: it has {server.zxid:#x}, others {ensemble.committed:#x}'
    if server.mode not in VOTING and not server.works:
        return f'is in the mode {server.mode}'
    return ''


def _voters(count):
    return f'{count} voter' if count == 1 else f'{count} voters'


def listed(items):
    """`a, b and c`."""
    names = [str(item) for item in items]
    return ' and '.join([', '.join(names[:-1]), names[-1]] if len(names) > 1 else names)
