"""The files of broker failover. docs/use/mqtt-failover.md shows the same ones."""
import re
from typing import Optional

from .. import durable

# Other services may have their instances in this file, so it only includes CONFIG.
MAIN = '/etc/keepalived/keepalived.conf'
CONFIG = '/etc/keepalived/picket-broker.conf'
INCLUDE = f'include {CONFIG}'
CHECK = '/etc/keepalived/picket-check-broker'
INSTANCE = 'vrrp_instance picket_broker'

# A hung process still accepts connections, so the check needs a reply.
CHECK_SCRIPT = r'''#!/bin/bash
# Sends an MQTT CONNECT to port $1. Any CONNACK passes, even a refusal.
exec 3<>"/dev/tcp/127.0.0.1/$1" || exit 1
printf '\x10\x0c\x00\x04MQTT\x04\x02\x00\x05\x00\x00' >&3
read -r -N 1 -t 0.8 -u 3 reply && [ "$reply" = $'\x20' ] || exit 1
'''

DROP_INS = {
    '/etc/systemd/system/mosquitto.service.d/picket.conf': '''[Unit]
StartLimitIntervalSec=0
[Service]
Restart=always
# Long enough for the address to leave a broker that crashes.
RestartSec=5
TimeoutStopSec=1
''',
    '/etc/systemd/system/keepalived.service.d/picket.conf': '''[Unit]
# A shutdown releases the address before it stops the broker.
After=mosquitto.service
[Service]
Restart=always
RestartSec=2
''',
}


def config(address: str, interface: str, router_id: int, priority: int, port: int) -> str:
    """Sets nothing global, and overrides the global settings that would break the instance.

    Uses multicast: a host that is missing from a list of unicast peers takes the address too.
    """
    restart = '"/bin/systemctl --no-block try-restart mosquitto.service" root'
    return f'''vrrp_script picket_broker_replies {{
  script "{CHECK} {port}"
  user nobody
  interval 1
  timeout 2
  # Outlasts a restart of Mosquitto, or a stall of 2 s.
  fall 3
  rise 3
  init_fail
}}
{INSTANCE} {{
  version 3
  strict_mode off
  mcast_dst_ip 224.0.0.18
  interface {interface}
  virtual_router_id {router_id}
  priority {priority}
  state BACKUP
  nopreempt
  advert_int 0.5
  # These two correct the clients' ARP caches after a partition.
  higher_prio_send_advert true
  garp_master_refresh 5
  virtual_ipaddress {{
    # The scope keeps Avahi from publishing the address under this host's name.
    {address}/32 scope link
  }}
  track_script {{
    picket_broker_replies
  }}
  notify_master {restart}
  notify_backup {restart}
  notify_fault {restart}
  notify_stop {restart}
}}
'''


def present_config() -> str:
    """The playbooks of 0.4.0 wrote the instance into MAIN."""
    main = durable.read_text(MAIN) or ''
    return main if f'{INSTANCE} ' in main else durable.read_text(CONFIG) or ''


def configured_address() -> Optional[str]:
    """The floating address that this host can take."""
    found = re.search(rf'(?s){INSTANCE} .*?([\d.]+)/32', present_config())
    return found[1] if found else None
