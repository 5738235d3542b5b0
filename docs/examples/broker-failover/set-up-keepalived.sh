# Installs the files in this folder, and starts the failover. See docs/use/mqtt-failover.md.
set -euo pipefail
if [ $# -lt 3 ] || [ $# -gt 5 ]; then
  echo "usage: sudo bash $0 ADDRESS INTERFACE PRIORITY [ROUTER_ID [BROKER_PORT]]" >&2
  exit 2
fi
address=$1 interface=$2 priority=$3 id=${4:-50} port=${5:-1883}

if grep -RE --exclude=picket-broker.conf --exclude='*.sample' \
  '^[^#!]*_router_id\s+'"$id\b" /etc/keepalived; then
  echo "This host already uses virtual_router_id $id: choose another on all brokers." >&2
  exit 1
fi

cd "$(dirname "$0")"
install -m 755 picket-check-broker /etc/keepalived/
for unit in mosquitto keepalived; do
  install -D -m 644 $unit-drop-in.conf /etc/systemd/system/$unit.service.d/picket.conf
done
sed -e "s/192.168.1.50/$address/; s/interface eth0/interface $interface/" \
  -e "s/priority 250/priority $priority/; s/router_id 50/router_id $id/; s/ 1883/ $port/" \
  picket-broker.conf >/etc/keepalived/picket-broker.conf

cd /etc/keepalived
line='include /etc/keepalived/picket-broker.conf'
grep -qsx "$line" keepalived.conf || printf '\n%s\n' "$line" >>keepalived.conf
systemctl daemon-reload
systemctl enable mosquitto keepalived
systemctl restart mosquitto
systemctl reload-or-restart keepalived
sync
