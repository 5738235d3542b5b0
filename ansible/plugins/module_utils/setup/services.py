"""Brings units of systemd into the state that a role wants."""
from ..peer import system
from .changes import Changes


def keep_running(changes: Changes, unit: str) -> None:
    state = system.unit_state(unit)
    if state.get('UnitFileState') != 'enabled':
        changes.run('systemctl', 'enable', unit)
    if state['ActiveState'] != 'active':
        changes.make(f'start {unit}', lambda: system.start(unit))


def keep_stopped(changes: Changes, unit: str) -> None:
    state = system.unit_state(unit)
    if state.get('UnitFileState') == 'enabled':
        changes.run('systemctl', 'disable', unit)
    if state['ActiveState'] not in ('inactive', 'failed'):
        changes.run('systemctl', 'stop', unit)


def disable_from_next_boot(changes: Changes, unit: str) -> None:
    if system.unit_state(unit).get('UnitFileState') == 'enabled':
        changes.ask_for_reboot()
        changes.run('systemctl', 'disable', unit)


def restart_if_running(unit: str) -> None:
    if system.unit_state(unit)['ActiveState'] == 'active':
        if system.attempt('systemctl', 'restart', unit).returncode != 0:
            # This resets the limit on starts, and quotes the log if the unit still fails.
            system.start(unit)


def reload_units() -> None:
    system.run('systemctl', 'daemon-reload')
