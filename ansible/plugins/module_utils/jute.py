"""Jute, in which ZooKeeper's clients write: big-endian numbers, lengths before contents."""
import struct
from collections import namedtuple

Acl = namedtuple('Acl', 'scheme id permissions')

# As ZooKeeper names them, in the order in which they are sent.
Stat = namedtuple(
    'Stat',
    'czxid mzxid ctime mtime version cversion aversion ephemeralOwner dataLength numChildren pzxid',
)
_STAT = struct.Struct('>qqqqiiiqiiq')


class Malformed(Exception):
    """No message that could be gone on from. The text continues "the server"."""


class Writer:
    """Collects the fields of a record; every method returns the writer itself."""

    def __init__(self):
        self._bytes = bytearray()

    def int32(self, value):
        self._bytes += struct.pack('>i', value)
        return self

    def int64(self, value):
        self._bytes += struct.pack('>q', value)
        return self

    def boolean(self, value):
        self._bytes.append(1 if value else 0)
        return self

    def buffer(self, value):
        self.int32(len(value))
        self._bytes += value
        return self

    def string(self, value):
        return self.buffer(value.encode('utf-8'))

    def acls(self, entries):
        self.int32(len(entries))
        for entry in entries:
            self.int32(entry.permissions).string(entry.scheme).string(entry.id)
        return self

    def append(self, other):
        self._bytes += other.done()
        return self

    def done(self):
        return bytes(self._bytes)


class Reader:
    """Takes the fields of a record one after the other; what does not fit is Malformed."""

    def __init__(self, data):
        self._data = data
        self._offset = 0

    def int32(self):
        return struct.unpack('>i', self._take(4))[0]

    def int64(self):
        return struct.unpack('>q', self._take(8))[0]

    def boolean(self):
        return self._take(1) != b'\0'

    def buffer(self):
        """ZooKeeper sends nothing at all as the length -1."""
        length = self.int32()
        return b'' if length == -1 else self._take(length)

    def string(self):
        return self.buffer().decode('utf-8', 'replace')

    def strings(self):
        return [self.string() for _ in range(self._count())]

    def acls(self):
        entries = []
        for _ in range(self._count()):
            permissions, scheme, name = self.int32(), self.string(), self.string()
            entries.append(Acl(scheme, name, permissions))
        return entries

    def stat(self):
        return Stat(*_STAT.unpack(self._take(_STAT.size)))

    def _count(self):
        return max(0, self.int32())

    def _take(self, length):
        end = self._offset + length
        if length < 0 or end > len(self._data):
            raise Malformed('sent a truncated message')
        taken = bytes(self._data[self._offset : end])
        self._offset = end
        return taken
