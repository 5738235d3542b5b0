"""Switches on what Picket uses of the kernel: the watchdog, and the accounting of memory."""
from ..peer import system
from . import boot_files
from .changes import Changes, settings_file

# The first two make MemoryMax of a unit work. With psi=1 the peer notices a shortage of memory.
MEMORY_ARGUMENTS = ('cgroup_enable=memory', 'cgroup_memory=1', 'psi=1')
MEMORY_OPPOSITES = 'cgroup_disable=memory|cgroup_memory=0|psi=0'


def set_watchdog(changes: Changes, is_wanted: bool) -> None:
    # With more than 15 s, older kernels of a Pi run no watchdog at all.
    file = settings_file(
        '/etc/systemd/system.conf.d/picket-watchdog.conf',
        '[Manager]', 'RuntimeWatchdogSec=14s', 'RebootWatchdogSec=10min', is_wanted=is_wanted)
    changes.configure('systemd', [file], lambda: system.run('systemctl', 'daemon-reexec'))


def account_memory(changes: Changes) -> None:
    boot_files.edit(changes, 'cmdline.txt', lambda text: boot_files.with_arguments(
        text, add=MEMORY_ARGUMENTS, drop=MEMORY_OPPOSITES))
