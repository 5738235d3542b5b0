"""Runs keepalived, which keeps the floating address on a host whose Mosquitto replies."""
import re

from .. import durable
from ..floating_address import VARIABLE
from ..peer import system
from ..wanted_file import WantedFile
from . import failover_files, failover_network, keepalived_conf, services
from .changes import HEADER, Changes
from .failover_files import CHECK, CHECK_SCRIPT, CONFIG, DROP_INS, MAIN

UNIT = 'keepalived.service'
ELECTION_SECONDS = 60


class Failover:
    def __init__(self, address: str, router_id: str, rank: int) -> None:
        """Changes nothing. Raises Failure if this host cannot share the address."""
        self.foreign = keepalived_conf.foreign_settings()
        if re.search(r'\bpicket_broker(_replies)?\b', self.foreign) or (
                durable.read_text(CONFIG) and not _is_ours(CONFIG)):
            raise system.Failure(
                f'Broker failover was set up by hand on this host. Remove {CONFIG}, and the blocks '
                f'picket_broker and picket_broker_replies from {MAIN}. To keep them, remove the '
                'host from the group picket_broker.')
        self.address = address
        self.interface = failover_network.interface_for(address)
        self.router_id = int(router_id or address.split('.')[-1]) or 255
        # Distinct and far apart, so that two standbys do not take over at the same moment.
        self.priority = 250 - 50 * rank % 247
        self._refuse_conflicts()

    def set_up(self, changes: Changes, port: int) -> None:
        if failover_network.is_wireless(self.interface):
            changes.warn('uses Wi-Fi for the floating address. Lost multicast packets will move '
                         'the address and empty the broker: use Ethernet.')
        drop_ins = [WantedFile(path, HEADER + text) for path, text in DROP_INS.items()]
        changes.configure('failover-units', drop_ins, services.reload_units)
        config = failover_files.config(
            self.address, self.interface, self.router_id, self.priority, port)
        files = [WantedFile(CHECK, CHECK_SCRIPT, owner='root', group='root', mode='0755'),
                 WantedFile(CONFIG, HEADER + config, mode='0644'), keepalived_conf.with_include()]
        # A reload leaves every address where it is. A restart makes the host a standby for a new
        # address, but would also move those of other services.
        verb = 'try-reload-or-restart' if self._is_configured() or self.foreign else 'try-restart'
        changes.configure('keepalived', files, lambda: system.run('systemctl', verb, UNIT))
        services.keep_running(changes, UNIT)
        if not changes.check_mode and not system.wait_for(self._has_holder, ELECTION_SECONDS):
            raise system.Failure(f'No broker took {self.address} within {ELECTION_SECONDS} s: see '
                                 '"journalctl -u keepalived -u mosquitto" on this host.')

    def _is_configured(self) -> bool:
        lines = (f' interface {self.interface}\n', f' virtual_router_id {self.router_id}\n',
                 f' {self.address}/32')
        return all(line in failover_files.present_config() for line in lines)

    def _has_holder(self) -> bool:
        return failover_network.holds(self.address) or (
            (self.router_id, self.address) in failover_network.advertisements(self.interface))

    def _refuse_conflicts(self) -> None:
        if self._is_configured():
            return
        if re.search(rf'\bvirtual_router_id\s+"?{self.router_id}\b', self.foreign):
            raise system.Failure(
                f'The VRRP router ID {self.router_id} is already used in {MAIN}: set '
                'picket_broker_router_id to another number from 1 to 255.')
        if re.search(rf'(?<![\d.]){re.escape(self.address)}\b', self.foreign):
            raise system.Failure(
                f'{VARIABLE} is {self.address}, which {MAIN} uses: choose an unused address.')
        if self.foreign and system.unit_state(UNIT)['ActiveState'] != 'active':
            raise system.Failure(
                f'keepalived is stopped, and starting it would also start what {MAIN} configures: '
                'start keepalived yourself, or move the file away.')
        before = failover_files.configured_address()
        # In this order, because another broker may take the address at any moment.
        is_in_use = before != self.address and failover_network.is_in_use(
            self.address, self.interface)
        heard = set(failover_network.advertisements(self.interface))
        if is_in_use and (self.router_id, self.address) not in heard:
            raise system.Failure(
                f'{VARIABLE} is {self.address}, which another device uses: choose an unused '
                'address. If a broker holds it, allow VRRP (IP protocol 112) in the firewalls.')
        for router_id, address in heard:
            if router_id == self.router_id and address not in (self.address, before):
                raise system.Failure(
                    f'The VRRP router ID {router_id} is already used for {address}: set '
                    'picket_broker_router_id to another number from 1 to 255.')


def is_managed() -> bool:
    return failover_files.present_config().startswith(HEADER)


def remove(changes: Changes) -> None:
    """Leaves the package installed, and whatever the playbooks did not configure running."""
    drop_ins = [WantedFile(path, state='absent') for path in DROP_INS if _is_ours(path)]
    changes.configure('failover-units', drop_ins, services.reload_units)
    if not is_managed():
        return
    main = keepalived_conf.without_include()
    if keepalived_conf.foreign_settings():
        changes.configure(
            'keepalived', [main], lambda: system.run('systemctl', 'try-reload-or-restart', UNIT))
    else:
        services.keep_stopped(changes, UNIT)
        changes.write(main)
    changes.write(WantedFile(CHECK, state='absent'), WantedFile(CONFIG, state='absent'))


def _is_ours(path: str) -> bool:
    return (durable.read_text(path) or '').startswith(HEADER)
