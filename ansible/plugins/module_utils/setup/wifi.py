"""Turns off Wi-Fi power saving, which can delay packets for longer than the heartbeat timeout."""
from pathlib import Path

from ..peer import system
from . import packages
from .changes import Changes, settings_file

INTERFACES = Path('/sys/class/net')


def stop_power_saving(changes: Changes) -> None:
    radios = sorted(each.parent for each in INTERFACES.glob('*/phy80211'))
    if not radios:
        return
    _configure(changes, True)
    # A wired board must not need an apt mirror for a radio that it does not use.
    connected = [it.name for it in radios if (it / 'operstate').read_text().strip() == 'up']
    if connected:
        packages.install(changes, 'iw')
    # Check mode installs nothing.
    if connected and packages.is_installed('iw'):
        for name in connected:
            _stop_at_once(changes, name)


def take_back(changes: Changes) -> None:
    _configure(changes, False)


def _stop_at_once(changes: Changes, name: str) -> None:
    """Reconnecting would also apply the setting, but would interrupt the server and ssh."""
    if 'Power save: on' in system.attempt('iw', 'dev', name, 'get', 'power_save').stdout:
        try:
            changes.run('iw', 'dev', name, 'set', 'power_save', 'off')
        except system.Failure as error:
            changes.warn('keeps Wi-Fi power saving on: use a cable, or expect '
                         f'slower writes and failovers. {error}')


def _configure(changes: Changes, is_wanted: bool) -> None:
    # The name sorts after Ubuntu's default-wifi-powersave-on.conf.
    default = settings_file(
        '/etc/NetworkManager/conf.d/picket-wifi.conf', '[connection]', 'wifi.powersave=2',
        is_wanted=is_wanted)
    # For boards without NetworkManager. Interfaces get their names from the rules numbered 80.
    rule = settings_file(
        '/etc/udev/rules.d/81-picket-wifi.rules',
        'ACTION=="add", SUBSYSTEM=="net", ENV{DEVTYPE}=="wlan", TEST=="/sbin/iw", '
        'RUN+="/sbin/iw dev $name set power_save off"', is_wanted=is_wanted)
    changes.configure('Wi-Fi', [default, rule], _reload)


def _reload() -> None:
    if system.unit_state('NetworkManager.service')['ActiveState'] == 'active':
        system.run('systemctl', 'reload', 'NetworkManager.service')
