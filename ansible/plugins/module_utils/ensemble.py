"""How an ensemble is, judged by what each of its servers says of itself."""
import json
import ssl
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from typing import Optional

from .addresses import Deadline, Unreachable, format_address
from .four_letter import NOT_ALLOWED, NOT_SERVING, ask, fields_of

ANSWER_SECONDS = 3
# Who lacks something may be asked again for so long: under a load of writes nobody has them all
# at the moment in which another one is asked.
CATCH_UP_SECONDS = 1
PAUSE_SECONDS = 0.05

VOTING = frozenset(['leader', 'follower', 'standalone'])
LEADING = frozenset(['leader', 'standalone'])
# The lower half of a zxid counts the transactions of an epoch.
COUNTER = 0xFFFFFFFF


@dataclass(frozen=True)
class Server:
    """One line of the list that the caller gives, and what the server says of itself."""

    id: int
    host: str
    port: int
    is_observer: bool = False
    tls: Optional[ssl.SSLContext] = None
    answers: bool = False
    # leader, follower, observer, standalone, read-only; None while it serves nobody.
    mode: Optional[str] = None
    version: Optional[str] = None
    zxid: int = 0
    # False for a Picket with a new card, which follows before it counts in a quorum.
    has_vote: bool = True
    # Why it does not serve; continues a sentence that began with the server.
    problem: str = ''

    @property
    def address(self):
        return format_address(self.host, self.port)

    @property
    def is_picket(self):
        return 'picket' in (self.version or '')

    @property
    def works(self):
        """It does what it is there for: a voter votes, an observer at least observes."""
        if self.is_observer:
            return self.mode in VOTING or self.mode == 'observer'
        return self.mode in VOTING and self.has_vote


@dataclass(frozen=True)
class Leader:
    """What the leader says of the others, where it does."""

    voters: Optional[int] = None
    # Servers without which the rest would be no quorum in sync.
    needed: frozenset = field(default_factory=frozenset)
    # With automatic voters: by id, whether the member is an observer now.
    roles: dict = field(default_factory=dict)


@dataclass(frozen=True)
class Ensemble:
    """The answers of all servers to one question."""

    servers: tuple
    # What had been committed when the question was put.
    committed: int = 0
    told: Leader = Leader()

    @property
    def leaders(self):
        return [server.id for server in self.servers if server.mode in LEADING]

    @property
    def leader(self):
        """None also where two say that they lead: then neither can be believed."""
        return self.leaders[0] if len(self.leaders) == 1 else None

    @property
    def voters(self):
        return [server for server in self.servers if not server.is_observer]

    @property
    def voter_count(self):
        """Whoever counts more is believed: the list may be that of tomorrow."""
        return max(len(self.voters), self.told.voters or 0)

    @property
    def majority(self):
        return self.voter_count // 2 + 1

    @property
    def serving(self):
        # A server that is listed as an observer may have got its vote by now.
        voting = [server for server in self.servers if server.mode in VOTING]
        return self.leader is not None and len(voting) >= self.majority

    @property
    def missing(self):
        return [server.id for server in self.servers if not server.works]

    def has_all(self, server):
        """It works, and has all that had been committed when the question was put."""
        return self.leader is not None and server.works and server.zxid >= self.committed

    @property
    def in_sync(self):
        return self.serving and all(self.has_all(server) for server in self.servers)

    def can_spare(self, board):
        """Whether the others are a majority in sync without `board`; None: whichever it is."""
        if not self.serving:
            return False
        if board is not None and all(server.id != board for server in self.voters):
            return True
        synced = {server.id for server in self.voters if self.has_all(server)}
        if board is None:
            return len(synced) - 1 >= self.majority and not synced & self.told.needed
        return len(synced - {board}) >= self.majority and board not in self.told.needed


def look(servers, seconds=ANSWER_SECONDS):
    """Asks all servers at the same time. Whoever is silent for `seconds` does not answer."""
    ensemble = _judge(_ask_all(servers, seconds))
    catching_up = Deadline(min(CATCH_UP_SECONDS, seconds))
    while not catching_up.is_over():
        late = [server for server in ensemble.servers if _may_be_late(ensemble, server)]
        if not late:
            break
        time.sleep(PAUSE_SECONDS)
        newer = {server.id: server for server in _ask_all(late, seconds)}
        answers = tuple(newer.get(server.id, server) for server in ensemble.servers)
        ensemble = replace(ensemble, servers=answers)
    told = _ask_leader(ensemble, seconds)
    current = tuple(_with_role(server, told.roles.get(server.id)) for server in ensemble.servers)
    return replace(ensemble, servers=current, told=told)


def damage_in(brds: str) -> dict[str, object]:
    """The problem is empty if the data is intact, or if the response does not tell."""
    try:
        data = json.loads(brds)['data']
        return {'data_problem': data['reason'], 'would_return': data.get('onRestart') != 'fails'}
    except (ValueError, KeyError, TypeError):
        return {'data_problem': '', 'would_return': True}


def is_closed_in(brds: str) -> bool:
    try:
        return json.loads(brds)['access'] == 'closed'
    except (ValueError, KeyError, TypeError):
        return False


def _with_role(server, is_observer):
    if is_observer is None:
        return server
    server = replace(server, is_observer=is_observer)
    if server.mode != 'observer':
        return server
    return replace(server, problem='' if is_observer else 'is being promoted to a voter')


def _judge(servers):
    # A leader of Apache's that has committed nothing yet names its epoch with the counter 0, and
    # followers that lack nothing still name the last transaction of an earlier epoch.
    committed = [server.zxid for server in servers if server.mode and server.zxid & COUNTER]
    return Ensemble(tuple(servers), max(committed, default=0))


def _may_be_late(ensemble, server):
    if len(ensemble.leaders) > 1:
        return server.mode in LEADING
    # An observer that is listed as a voter may have been demoted since.
    return (server.works or server.mode == 'observer') and server.zxid < ensemble.committed


def _ask_all(servers, seconds):
    with ThreadPoolExecutor(max_workers=len(servers)) as threads:
        return list(threads.map(lambda server: _ask_server(server, seconds), servers))


def _ask_server(server, seconds):
    try:
        text = ask(server.host, server.port, 'srvr', Deadline(seconds), server.tls)
    except Unreachable as error:
        return with_answer(server, None, str(error))
    server = with_answer(server, text)
    if server.is_picket and server.mode == 'follower' and _lacks_vote(server, seconds):
        return replace(server, has_vote=False, problem='is a follower, but cannot vote yet')
    return server


def _lacks_vote(server, seconds):
    try:
        text = ask(server.host, server.port, 'brds', Deadline(seconds), server.tls)
        return json.loads(text)['hasVote'] is False
    except (Unreachable, ValueError, KeyError, TypeError):
        return False


def with_answer(server, text, problem=''):
    """The server with what it has answered to `srvr`; None: nothing, because of `problem`."""
    said = {'answers': text is not None, 'mode': None, 'version': None, 'zxid': 0, 'has_vote': True}
    fields = fields_of(text or '')
    if text is None:
        said['problem'] = problem
    elif 'Mode' in fields and 'Zxid' in fields:
        said.update(
            mode=fields['Mode'],
            version=fields.get('Zookeeper version', '').partition(',')[0],
            zxid=int(fields['Zxid'], 16),
            problem=_problem_of_mode(server, fields['Mode']),
        )
    elif NOT_SERVING in text:
        said['problem'] = 'is running, but has no leader yet'
    elif NOT_ALLOWED in text:
        said['problem'] = 'does not report its status: add srvr to 4lw.commands.whitelist'
    else:
        said.update(answers=False, problem=f'is not a ZooKeeper server: it sent {_quoted(text)}')
    return replace(server, **said)


def _problem_of_mode(server, mode):
    if mode == 'read-only':
        return 'cannot reach a quorum and is in read-only mode'
    if mode == 'observer' and not server.is_observer:
        return 'is an observer, but should be a voter: its server line ends in :observer'
    return ''


def _quoted(text):
    """Foreign text on one line, without anything that a terminal would obey."""
    shown = ''.join(char if char.isprintable() else ' ' for char in text[:60]).strip()
    return f'"{shown}"' if shown else 'nothing'


def _ask_leader(ensemble, seconds):
    """Picket answers `brds`, and ZooKeeper `mntr` where it is allowed."""
    leader = next((each for each in ensemble.servers if each.id == ensemble.leader), None)
    if leader is None:
        return Leader()
    words = [('brds', _leader_of_boards)] if leader.is_picket else []
    for word, read in [*words, ('mntr', _leader_of_metrics)]:
        try:
            told = read(ask(leader.host, leader.port, word, Deadline(seconds), leader.tls))
        except (Unreachable, ValueError, KeyError, TypeError):
            continue
        if told.voters is not None:
            return told
    return Leader()


def _leader_of_boards(text):
    view = json.loads(text)
    boards = view['boards']
    needed = frozenset(board['sid'] for board in boards if board['isSpare'] is False)
    roles = {board['sid']: board['isObserver'] for board in boards}
    voters = sum(1 for board in boards if not board['isObserver'])
    return Leader(voters, needed, roles if view.get('automaticVoters') else {})


def _leader_of_metrics(text):
    size = fields_of(text).get('zk_quorum_size')
    return Leader(None if size is None else int(size))
