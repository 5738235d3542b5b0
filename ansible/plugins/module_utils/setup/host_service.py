"""Runs the service picket-host, with the programs and rights that its settings call for."""
from ..peer import processes, system
from ..peer.places import HOST_UNIT, UNITS
from . import packages, serial_line, services
from .changes import Changes, settings_file


def set_up(changes: Changes, powers_off: bool, reads_gpio: bool, supervisor_port: str) -> None:
    # In check mode, the role that comes before this one has not installed the package.
    if not changes.check_mode and system.unit_state(HOST_UNIT)['LoadState'] == 'not-found':
        raise system.Failure(f'picket_host is true, but this board has no {HOST_UNIT}: install '
                             'the picket package first, for example with picket.cluster.site')
    if supervisor_port:
        serial_line.free(changes, supervisor_port)
    needs = {'polkitd': powers_off, 'gpiod': reads_gpio}
    packages.install(changes, *(name for name, is_needed in needs.items() if is_needed))
    _set_gpio_access(changes, reads_gpio)
    if processes.is_host_outdated():
        changes.make(f'restart {HOST_UNIT}', lambda: services.restart_if_running(HOST_UNIT))
    services.keep_running(changes, HOST_UNIT)


def take_back(changes: Changes) -> None:
    services.keep_stopped(changes, HOST_UNIT)
    _set_gpio_access(changes, False)


def _set_gpio_access(changes: Changes, is_wanted: bool) -> None:
    """Raspberry Pi OS has such a group and rule already; plain Debian has neither."""
    if is_wanted and system.attempt('getent', 'group', 'gpio').returncode != 0:
        changes.run('systemd-sysusers', '--inline', 'g gpio -')
    rule = settings_file(
        '/etc/udev/rules.d/60-picket-gpio.rules',
        'SUBSYSTEM=="gpio", KERNEL=="gpiochip*", GROUP="gpio", MODE="0660"', is_wanted=is_wanted)
    membership = settings_file(
        f'{UNITS}/{HOST_UNIT}.d/gpio.conf',
        '[Service]', 'SupplementaryGroups=gpio', is_wanted=is_wanted)
    changes.configure('picket-host', [rule, membership], _apply_gpio_access)


def _apply_gpio_access() -> None:
    # udev does not run in a container.
    if system.attempt('udevadm', 'control', '--reload').returncode == 0:
        system.run('udevadm', 'trigger', '--settle', '--subsystem-match=gpio')
    services.reload_units()
    services.restart_if_running(HOST_UNIT)
