"""Examines a backup on the controller, before any board is stopped for it."""
import gzip
import hashlib
import os
import re
import struct
import tarfile
import zlib

from ..module_utils.peer.backups import is_snapshot
from .refusal import Refusal

_MEMBER = re.compile(r'version-2(/(snapshot\.[0-9a-f]+|currentEpoch|acceptedEpoch))?')
_PIECE_BYTES = 1 << 20
# A snapshot ends with the Adler-32 of all bytes before it, and the string "/".
_SEAL = struct.Struct('>Qic')


def checksum_of(path: str) -> str:
    """Raises Refusal unless the file is a whole backup."""
    digest = hashlib.sha256()
    try:
        if is_snapshot(path):
            return _checksum_of_snapshot(path)
        # gzip compares its own checksum only at the end of the file.
        with gzip.open(path) as content:
            while piece := content.read(_PIECE_BYTES):
                digest.update(piece)
        with tarfile.open(path) as archive:
            members = archive.getmembers()
    except (OSError, EOFError, zlib.error, tarfile.TarError) as error:
        raise Refusal(
            f'picket_backup is {path}, which cannot be read ({error}): use a complete file '
            'created by picket.cluster.backup.'
        ) from None
    are_known = all(_MEMBER.fullmatch(it.name) and (it.isfile() or it.isdir()) for it in members)
    if not (are_known and any('snapshot' in it.name for it in members)):
        raise Refusal(f'picket_backup is {path}: use a file created by picket.cluster.backup.')
    return digest.hexdigest()


def _checksum_of_snapshot(path: str) -> str:
    digest, adler = hashlib.sha256(), zlib.adler32(b'')
    end = max(0, os.path.getsize(path) - _SEAL.size)
    with open(path, 'rb') as file:
        while piece := file.read(min(_PIECE_BYTES, end - file.tell())):
            digest.update(piece)
            adler = zlib.adler32(piece, adler)
        if file.read() != _SEAL.pack(adler, 1, b'/'):
            raise Refusal(f'picket_backup is {path}, a snapshot that is truncated or corrupt: use '
                          'another backup.')
    return digest.hexdigest()
