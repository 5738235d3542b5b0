"""Frees the serial port on which a host speaks with the power supervisor."""
import os
import re

from .. import durable
from ..peer import system
from . import boot_files, services
from .changes import Changes

MODEL = '/sys/firmware/devicetree/base/model'
HEADER_PORTS = ('/dev/serial0', '/dev/ttyAMA0', '/dev/ttyS0')
SERIAL_CONSOLE = r'(console|kgdboc)=(serial0|ttyAMA0|ttyS0)(,.*)?'
NO_BLUETOOTH = 'dtoverlay=disable-bt'


def free(changes: Changes, port: str) -> None:
    settings = settings_for((durable.read_text(MODEL) or '').strip('\0\n'), port)
    if settings:
        boot_files.edit(changes, 'cmdline.txt',
                        lambda text: boot_files.with_arguments(text, drop=SERIAL_CONSOLE))
        boot_files.edit(changes, 'config.txt',
                        lambda text: boot_files.with_settings(text, settings))
    if NO_BLUETOOTH in settings:
        services.disable_from_next_boot(changes, 'hciuart.service')
    # With these settings the pins are ttyAMA0, wherever serial0 leads before the reboot.
    name = 'ttyAMA0' if settings else os.path.basename(port)
    if re.fullmatch(r'tty\w+', name):
        login = f'serial-getty@{name}.service'
        services.keep_stopped(changes, login)
        if system.unit_state(login)['LoadState'] != 'masked':
            changes.run('systemctl', 'mask', login)


def settings_for(model: str, port: str) -> tuple[str, ...]:
    """The lines for config.txt. There are none for a port on USB, or a board that is no Pi."""
    if not re.fullmatch(r'/dev/\S+', port):
        raise system.Failure(
            f'picket_supervisor_port is "{port}": give a device such as /dev/ttyAMA0')
    if not model.startswith('Raspberry Pi') or port not in HEADER_PORTS:
        return ()
    is_pi_5 = re.match(r'Raspberry Pi (Compute Module )?5', model) is not None
    if port == '/dev/ttyS0' or (is_pi_5 and port == '/dev/serial0'):
        raise system.Failure(f'picket_supervisor_port is {port}, which is not the supervisor port '
                             f'on the GPIO header of a {model}: set it to /dev/ttyAMA0')
    if is_pi_5:
        return ('dtparam=uart0=on',)
    return ('enable_uart=1', 'dtoverlay=uart0' if 'Compute Module 3' in model else NO_BLUETOOTH)
