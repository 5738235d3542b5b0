"""Examines a backup on the controller, before any board is stopped for it."""
import gzip
import hashlib
import re
import tarfile
import zlib

from .refusal import Refusal

_MEMBER = re.compile(r'version-2(/(snapshot\.[0-9a-f]+|currentEpoch|acceptedEpoch))?')
_PIECE_BYTES = 1 << 20


def checksum_of(path: str) -> str:
    """Raises Refusal unless the file is a whole backup."""
    digest = hashlib.sha256()
    try:
        # gzip compares its own checksum only at the end of the file.
        with gzip.open(path) as content:
            while piece := content.read(_PIECE_BYTES):
                digest.update(piece)
        with tarfile.open(path) as archive:
            members = archive.getmembers()
    except (OSError, EOFError, zlib.error, tarfile.TarError) as error:
        raise Refusal(
            f'picket_backup is {path}, which cannot be read ({error}): name a whole file that '
            'picket.cluster.backup has made.'
        ) from None
    are_known = all(_MEMBER.fullmatch(it.name) and (it.isfile() or it.isdir()) for it in members)
    if not (are_known and any('snapshot' in it.name for it in members)):
        raise Refusal(f'picket_backup is {path}: name a file that picket.cluster.backup has made.')
    return digest.hexdigest()
