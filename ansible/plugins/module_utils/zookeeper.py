"""
A small ZooKeeper client: one request at a time, reads and writes, nothing that outlives a task.

A read that loses its connection is repeated. A write is not, for it may have happened: it raises
ConnectionLost. The next request goes on in the same session, so that the servers refuse what is
still under way from the old connection, and a sync comes first: what is read then is decisive.
"""
import ipaddress
import socket
import struct
import time
from collections import namedtuple

from . import sasl
from .addresses import Deadline, Unreachable, format_address
from .jute import Malformed, Reader, Writer
from .tls import connect, failure_of

SESSION_MS = 10_000
# To connect and open a session at one server, before the next one is tried.
ATTEMPT_SECONDS = 5
# A server that is silent for so long has lost its contact to the others, or hangs.
REPLY_SECONDS = 7
PAUSE_SECONDS = 0.2
# What a server takes unless its jute.maxbuffer says more.
REQUEST_BYTES_MAX = 0xFFFFF
REPLY_BYTES_MAX = 64 << 20

CREATE, DELETE, GET_DATA, SET_DATA, GET_ACL, SET_ACL = 1, 2, 4, 5, 6, 7
GET_CHILDREN2, SYNC, MULTI, AUTH, SASL, CLOSE = 12, 9, 14, 100, 102, -11
AUTH_XID = -4

NO_NODE, NO_AUTH, BAD_VERSION, NODE_EXISTS, NOT_EMPTY = -101, -102, -103, -110, -111
SESSION_EXPIRED, SESSION_MOVED, AUTH_FAILED, AUTH_REQUIRED = -112, -118, -115, -124
# In a multi, for every operation behind the one that failed.
NOT_TRIED = -2
# As in node/common/jute/refusal.ts.
REFUSAL_MARKER = 0x636c7364

REFUSALS = {
    -1: 'the server is out of space or had an internal error: see its log',
    -5: 'the server could not parse the request',
    -6: 'the server does not support this operation',
    -8: 'the server rejected the arguments',
    NO_NODE: 'the znode does not exist',
    NO_AUTH: 'the ACL of the znode or its parent denies access: set auth to a user who has '
    'permission',
    BAD_VERSION: 'the version of the znode has changed',
    -108: 'the parent is ephemeral and cannot have children',
    NODE_EXISTS: 'the znode already exists',
    NOT_EMPTY: 'the znode has children',
    -114: 'the server rejected the ACL',
    AUTH_FAILED: 'the server rejected the credentials in auth',
    AUTH_REQUIRED: 'the server requires authentication: check auth and auth_scheme',
    -125: 'the quota of an ancestor znode is exceeded',
    -127: 'the server is overloaded and throttled the request',
}

Create = namedtuple('Create', 'path data acl')
SetData = namedtuple('SetData', 'path data version')
Delete = namedtuple('Delete', 'path version')


class ZooKeeperError(Exception):
    """Something a task cannot go on from. The text is a sentence for people."""


class Refused(ZooKeeperError):
    """The server's answer is an error code."""

    def __init__(self, code, path=''):
        reason = REFUSALS.get(code, f'the server returned error {code}')
        super().__init__(f'{path}: {reason}' if path else reason)
        self.code = code


class ConnectionLost(ZooKeeperError):
    """It is not known whether the request has been carried out."""


class Client:
    """
    `hosts` as [(host, port)], asked in their order; `credentials` is `user:password` or None. All
    that the client does ends within `seconds`. A host without a port is the path of a Unix socket.
    """

    def __init__(self, hosts, credentials=None, seconds=60, tls=None, scheme='digest'):
        self.deadline = Deadline(seconds)
        self._hosts = hosts
        self._credentials = credentials
        self._tls = tls
        self._scheme = scheme
        self._next = 0
        self._socket = None
        # By when the present exchange has to be over.
        self._patience = self.deadline
        self._session = 0
        self._password = bytes(16)
        self._zxid = 0
        self._xid = 0

    def __enter__(self):
        return self

    def __exit__(self, *_error):
        self.close()

    def get(self, path):
        """(data, stat), or None where there is no such znode."""
        reply = self._read(GET_DATA, path, Writer().string(path).boolean(False))
        return None if reply is None else (reply.buffer(), reply.stat())

    def acl(self, path):
        """Its access control list, or None where there is no such znode."""
        reply = self._read(GET_ACL, path, Writer().string(path))
        return None if reply is None else reply.acls()

    def children(self, path):
        """Names in order, or None where there is no such znode."""
        return self.children_and_stat(path)[0]

    def children_and_stat(self, path):
        reply = self._read(GET_CHILDREN2, path, Writer().string(path).boolean(False))
        return (None, None) if reply is None else (sorted(reply.strings()), reply.stat())

    def set_acl(self, path, acl, version):
        """`version` is that of the list, aversion."""
        request = Writer().string(path).acls(acl).int32(version)
        self._write(SET_ACL, path, request)

    def transact(self, operations):
        """Creates, sets and deletes: all of them, or, where one is refused, none."""
        request = Writer()
        for operation in operations:
            kind, record = self._record_of(operation)
            request.int32(kind).boolean(False).int32(-1).append(record)
        request.int32(-1).boolean(True).int32(-1)
        reply = self._write(MULTI, operations[-1].path, request)
        for operation in operations:
            kind, _is_last, code = reply.int32(), reply.boolean(), reply.int32()
            if kind == -1:
                reply.int32()
                if code not in (0, NOT_TRIED):
                    raise Refused(code, operation.path)
            elif kind == CREATE:
                reply.string()
            elif kind == SET_DATA:
                reply.stat()

    def close(self):
        """Ends the session, so that the servers need not wait for its time to run out."""
        if self._socket is None:
            return
        try:
            self._patience = Deadline(1)
            self._send(Writer().int32(self._xid + 1).int32(CLOSE))
            self._receive()
        except (OSError, Malformed):
            pass  # It then ends by itself.
        self._drop()

    def _record_of(self, operation):
        path = Writer().string(operation.path)
        if isinstance(operation, Create):
            return CREATE, path.buffer(operation.data).acls(operation.acl).int32(0)
        if isinstance(operation, SetData):
            return SET_DATA, path.buffer(operation.data).int32(operation.version)
        return DELETE, path.int32(operation.version)

    def _read(self, opcode, path, request):
        while True:
            try:
                return self._call(opcode, request)
            except ConnectionLost:
                if self.deadline.is_over():
                    raise
            except Refused as error:
                if error.code == NO_NODE:
                    return None
                raise Refused(error.code, path) from None

    def _write(self, opcode, path, request):
        size = len(request.done())
        try:
            return self._call(opcode, request)
        except ConnectionLost:
            if size <= REQUEST_BYTES_MAX:
                raise
            raise ZooKeeperError(
                f'{path}: the server closed the connection on a request of {size} bytes: the '
                f'limit is {REQUEST_BYTES_MAX} unless jute.maxbuffer is raised on the server'
            ) from None
        except Refused as error:
            raise Refused(error.code, path) from None

    def _call(self, opcode, request):
        """The reply behind its header. Raises Refused, ConnectionLost, and where no server is left
        that could be asked, ZooKeeperError."""
        if self._socket is None:
            self._connect()
        self._xid += 1
        try:
            self._patience = Deadline(max(0.1, min(REPLY_SECONDS, self.deadline.left())))
            self._send(Writer().int32(self._xid).int32(opcode).append(request))
            return self._reply(self._xid)
        except (OSError, Malformed):
            self._drop()
            raise ConnectionLost('the connection was lost, with no time left to retry') from None

    def _connect(self):
        """By the first server that has a leader, again and again until the deadline."""
        problems = {}
        while True:
            host, port = self._hosts[self._next]
            try:
                self._open(host, port)
                return
            except Unreachable as error:
                address = format_address(host, port)
                # An attempt that the deadline cut short must not hide the real reason.
                if address not in problems or not self.deadline.is_over():
                    problems[address] = str(error)
            self._next = (self._next + 1) % len(self._hosts)
            if self.deadline.is_over():
                reasons = '; '.join(f'{address} {reason}' for address, reason in problems.items())
                raise ZooKeeperError(
                    f'no server was available within {self.deadline.seconds:g} s: {reasons}'
                )
            if self._next == 0:
                time.sleep(min(PAUSE_SECONDS, self.deadline.left()))

    def _open(self, host, port):
        self._patience = Deadline(min(ATTEMPT_SECONDS, self.deadline.left()))
        self._socket = (_connect_locally(host, self._patience) if port is None
                        else connect(host, port, self._patience, self._tls))
        try:
            self._shake_hands()
            if self._credentials is not None:
                self._log_in()
            self._xid += 1
            self._send(Writer().int32(self._xid).int32(SYNC).string('/'))
            self._reply(self._xid)
        except (OSError, Malformed) as error:
            self._drop()
            raise Unreachable(failure_of(error) or _silence(error, self._tls)) from None
        except Refused as error:
            self._drop()
            if error.code in (AUTH_FAILED, AUTH_REQUIRED):
                raise
            raise Unreachable(f'rejected the client: {error}') from None

    def _shake_hands(self):
        hello = Writer().int32(0).int64(self._zxid).int32(SESSION_MS).int64(self._session)
        self._send(hello.buffer(self._password).boolean(False))
        reply = Reader(self._receive())
        _protocol, timeout_ms = reply.int32(), reply.int32()
        if timeout_ms <= 0:
            # What the old session had asked for is refused from now on, too.
            self._session, self._password = 0, bytes(16)
            raise Malformed('expired the previous session')
        self._session, self._password = reply.int64(), reply.buffer()

    def _log_in(self):
        if self._scheme == 'sasl':
            self._log_in_with_sasl()
            return
        request = Writer().int32(0).string('digest').string(self._credentials)
        self._send(Writer().int32(AUTH_XID).int32(AUTH).append(request))
        self._reply(AUTH_XID)

    def _log_in_with_sasl(self) -> None:
        answer = sasl.answer(self._exchange_token(b''), self._credentials)
        if answer is None:
            raise Malformed('does not offer SASL DIGEST-MD5: check its JAAS file')
        response, proof = answer
        if self._exchange_token(response) != proof:
            raise Refused(AUTH_FAILED)

    def _exchange_token(self, token: bytes) -> bytes:
        self._xid += 1
        self._send(Writer().int32(self._xid).int32(SASL).buffer(token))
        return self._reply(self._xid).buffer()

    def _reply(self, xid):
        while True:
            reply = Reader(self._receive())
            got, zxid, code = reply.int32(), reply.int64(), reply.int32()
            if got == xid:
                break
        self._zxid = max(self._zxid, zxid)
        if code in (SESSION_EXPIRED, SESSION_MOVED):
            raise Malformed('reported that the session has expired or moved')
        if code == NO_AUTH:
            _explain_refusal(reply)
        if code != 0:
            raise Refused(code)
        return reply

    def _send(self, message):
        body = message.done()
        self._socket.settimeout(self._seconds_left())
        self._socket.sendall(struct.pack('>i', len(body)) + body)

    def _receive(self):
        length = struct.unpack('>i', self._receive_bytes(4))[0]
        if not 0 <= length <= REPLY_BYTES_MAX:
            raise Malformed('sent an invalid ZooKeeper message')
        return self._receive_bytes(length)

    def _receive_bytes(self, length):
        received = bytearray()
        while len(received) < length:
            self._socket.settimeout(self._seconds_left())
            piece = self._socket.recv(length - len(received))
            if not piece:
                raise ConnectionResetError('closed the connection')
            received += piece
        return received

    def _seconds_left(self):
        seconds = self._patience.left()
        if seconds == 0.0:
            raise socket.timeout('timed out')
        return seconds

    def _drop(self):
        self._socket.close()
        self._socket = None


def _silence(error, tls):
    if isinstance(error, socket.timeout):
        return 'accepted the connection, but did not open a session: it may have lost quorum'
    if isinstance(error, ConnectionError):
        cause = 'does not trust client_cert' if tls else 'expects TLS on this port'
        return ('closed the connection immediately: it has no leader yet, or has too many clients, '
                f'or {cause}')
    return str(error)


def _explain_refusal(reply: Reader) -> None:
    """Raises if a closed ensemble has not admitted the connection. An ACL's NoAuth has no body."""
    try:
        if reply.int32() != REFUSAL_MARKER:
            return
        address = ipaddress.ip_address(reply.string().partition('%')[0])
        requires_login = reply.boolean()
    except (Malformed, ValueError):
        return
    if requires_login:
        raise Refused(AUTH_REQUIRED)
    raise ZooKeeperError(f'the ensemble is closed to {address}: set auth to one of its users, or '
                         f'run on any board: sudo picket allow {address}')


def _connect_locally(path: str, deadline: Deadline) -> socket.socket:
    connection = socket.socket(socket.AF_UNIX)
    try:
        connection.settimeout(max(0.1, deadline.left()))
        connection.connect(path)
    except OSError as error:
        connection.close()
        raise Unreachable(f'cannot be opened: {error.strerror or error}') from None
    return connection
