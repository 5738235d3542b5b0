"""Switches on what Picket uses of the kernel: the watchdog, and the accounting of memory."""
import re

from ..peer import system
from . import boot_files
from .changes import Changes, settings_file

# The first two make MemoryMax of a unit work. With psi=1 the peer notices a shortage of memory.
MEMORY_ARGUMENTS = ('cgroup_enable=memory', 'cgroup_memory=1', 'psi=1')
MEMORY_OPPOSITES = 'cgroup_disable=memory|cgroup_memory=0|psi=0'
WATCHDOG = '/etc/systemd/system.conf.d/picket-watchdog.conf'


def set_watchdog(changes: Changes, is_wanted: bool) -> None:
    if is_wanted:
        config = system.run('systemd-analyze', 'cat-config', 'systemd/system.conf')
        is_wanted = not has_watchdog(config)
    # With more than 15 s, older kernels of a Pi run no watchdog at all.
    file = settings_file(
        WATCHDOG, '[Manager]', 'RuntimeWatchdogSec=14s', 'RebootWatchdogSec=10min',
        is_wanted=is_wanted)
    changes.configure('systemd', [file], lambda: system.run('systemctl', 'daemon-reexec'))


def has_watchdog(config: str) -> bool:
    """Whether a file other than the role's enables it, as that of Raspberry Pi OS trixie does."""
    files = [it for it in re.split(r'(?m)^# (?=/\S+$)', config) if not it.startswith(WATCHDOG)]
    timeouts = re.findall(r'(?m)^[ \t]*RuntimeWatchdogSec[ \t]*=(.*)', ''.join(files))
    return bool(timeouts and re.search('[1-9]|default', timeouts[-1]))


def account_memory(changes: Changes) -> None:
    boot_files.edit(changes, 'cmdline.txt', lambda text: boot_files.with_arguments(
        text, add=MEMORY_ARGUMENTS, drop=MEMORY_OPPOSITES))
