"""Room on the card. A peer stops when its card is full, so no playbook may fill it."""
import os
import shutil
from typing import Optional

from . import places

# For what the peer writes meanwhile: two journal files of the largest size.
RESERVE_BYTES = 128 << 20


def free_bytes() -> int:
    return min(shutil.disk_usage(each).free for each in (os.path.dirname(places.TRANSIT), '/usr'))


def shortage(board: str, free: int, needed: int, purpose: str) -> Optional[str]:
    """A sentence for the user, or None where there is room enough."""
    if free >= needed + RESERVE_BYTES:
        return None
    return (
        f'{board} has {free >> 20} MiB free, but needs {(needed + RESERVE_BYTES) >> 20} MiB to '
        f'{purpose} while the server is running: free up disk space.'
    )
