"""Addresses of servers as people write them, and connections to them that keep a time limit."""
import queue
import socket
import threading
import time

DEFAULT_PORT = 2181


class Unreachable(Exception):
    """No connection. The text continues a sentence that began with the server's address."""


class BadAddress(ValueError):
    """The text is a sentence for who has written the address."""


class Deadline:
    """A moment by which something has to be done, on a clock that nobody sets."""

    def __init__(self, seconds):
        self.seconds = seconds
        self._end = time.monotonic() + seconds

    def left(self):
        """Seconds until then, never less than 0."""
        return max(0.0, self._end - time.monotonic())

    def is_over(self):
        return self.left() == 0.0


def parse_address(text):
    """(host, port) from `board1`, `board1:2181`, `[fe80::1]:2181` or `fe80::1`."""
    text = text.strip()
    if text.startswith('['):
        host, bracket, rest = text[1:].partition(']')
        if not bracket or (rest and not rest.startswith(':')):
            raise BadAddress(f'"{text}" is not a valid address: write IPv6 addresses as [::1]:2181')
        port = rest[1:] if rest else str(DEFAULT_PORT)
    elif text.count(':') > 1:
        host, port = text, str(DEFAULT_PORT)
    else:
        host, colon, port = text.partition(':')
        port = port if colon else str(DEFAULT_PORT)
    if not host:
        raise BadAddress(f'"{text}" has no host name: write it as board1:2181')
    if not (port.isascii() and port.isdigit() and 0 < int(port) < 65536):
        raise BadAddress(f'"{text}" has no port between 1 and 65535: write it as board1:2181')
    return host, int(port)


def parse_connect_string(text):
    """([(host, port)], chroot) from `board1:2181,board2:2181/app`; the chroot is '' without one."""
    addresses, slash, chroot = text.partition('/')
    hosts = [parse_address(address) for address in addresses.split(',') if address.strip()]
    if not hosts:
        raise BadAddress(f'"{text}" lists no servers: write hosts as board1:2181,board2:2181')
    if ',' in chroot:
        raise BadAddress(f'"{text}": give the chroot path only once, after the last server')
    return hosts, f'/{chroot}'.rstrip('/') if slash else ''


def format_address(host, port):
    return f'[{host}]:{port}' if ':' in host else f'{host}:{port}'


def connect(host, port, deadline):
    """A connected socket, by whichever address of the host answers first in their order."""
    problem = None
    places = resolve(host, port, deadline)
    for index, (family, kind, protocol, _name, place) in enumerate(places):
        # A silent address must leave time for the next one.
        seconds = deadline.left() / (len(places) - index)
        if seconds <= 0:
            break
        connection = socket.socket(family, kind, protocol)
        connection.settimeout(seconds)
        try:
            connection.connect(place)
            return connection
        except OSError as error:
            connection.close()
            problem = error
    raise Unreachable(_reason(problem, port, deadline))


def resolve(host, port, deadline):
    """getaddrinfo knows no time limit, so it runs in a thread that may be left behind."""
    answers = queue.Queue()

    def ask():
        try:
            answers.put(socket.getaddrinfo(host, port, type=socket.SOCK_STREAM))
        except (OSError, UnicodeError) as error:
            answers.put(error)

    threading.Thread(target=ask, daemon=True).start()
    try:
        answer = answers.get(timeout=deadline.left())
    except queue.Empty:
        raise Unreachable(
            f'cannot be resolved: the DNS lookup timed out after {deadline.seconds:g} s'
        ) from None
    if isinstance(answer, Exception):
        raise Unreachable('cannot be resolved: its name is neither in /etc/hosts nor in DNS')
    return answer


def _reason(problem, port, deadline):
    if isinstance(problem, ConnectionRefusedError):
        return f'refused the connection: no server listens on port {port}'
    if problem is None or isinstance(problem, socket.timeout):
        return f'did not respond within {deadline.seconds:g} s: is the board on and connected?'
    return f'cannot be reached: {problem.strerror or problem}'
