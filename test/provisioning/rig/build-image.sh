#!/bin/sh
# Builds what the boards start from; card-image.ts calls it and keeps the results.
#   build-image.sh OUT base SUITE MMDEBSTRAP-ARGUMENTS…   OUT/card.img and the repository OUT/apt
#   build-image.sh OUT zookeeper CARD APT                 OUT/card.img: CARD with Apache ZooKeeper
#   build-image.sh OUT provisioned CARD APT PACKAGE       OUT/card.img: CARD with chrony and Picket
#   build-image.sh OUT cloud CARD APT                     OUT/card.img: CARD with cloud-init
# It mounts file systems, so it has to run in a mount namespace of its own.
set -eu

INSTALLED=systemd,systemd-sysv,systemd-timesyncd,udev,dbus,libpam-systemd,openssh-server,sudo
INSTALLED=$INSTALLED,python3,python3-apt,libstdc++6,iproute2,procps,e2fsprogs,netbase,xz-utils
INSTALLED=$INSTALLED,avahi-daemon,libnss-mdns
ZOOKEEPER='zookeeper zookeeperd default-jre-headless'
BROKER='mosquitto mosquitto-clients keepalived'
OFFERED="chrony dnsmasq $BROKER polkitd gpiod dphys-swapfile acl libatomic1 iw libfaketime $ZOOKEEPER"
OFFERED="$OFFERED cloud-init"

base() {
  suite=$1
  shift
  mkdir -p "$next/apt/partial"
  download="apt-get install -qy --download-only -o Dir::Cache::Archives=$next/apt $OFFERED"
  mmdebstrap --mode=root --variant=minbase --include="$INSTALLED" \
    --dpkgopt='path-exclude=/usr/share/locale/*' \
    --customize-hook="APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG $download" "$suite" "$tree" "$@"
  (cd "$next/apt" && dpkg-scanpackages . >Packages)

  mkdir "$tree/srv/apt"
  mount --bind "$next/apt" "$tree/srv/apt"
  chroot "$tree" sh -eu <<'SCRIPT'
rm -f /etc/apt/sources.list.d/* /etc/apt/apt.conf.d/99mmdebstrap /etc/update-motd.d/*
echo 'deb [trusted=yes] file:/srv/apt ./' >/etc/apt/sources.list
apt-get update -q
: >/etc/resolv.conf
useradd --create-home --shell /bin/bash --groups sudo,adm pi
# SUDO_PASSWORD in ssh.ts. The default hash would slow down every command.
echo pi:raspberry | chpasswd --crypt-method SHA512
printf '#!/bin/sh\necho raspberry\n' >/usr/local/bin/askpass
chmod +x /usr/local/bin/askpass
# Ansible sends the same sources with each task, and compiling them costs more than most tasks do.
# The cache is in memory, so a power cut cannot damage it.
tee /etc/python3.*/sitecustomize.py >/dev/null <<'PYTHON'
import importlib.util, marshal, os, zipimport

def compile_once(path, source, compile_source=zipimport._compile_source):
    file = f'/run/byte-code/{os.path.basename(path)}.{importlib.util.source_hash(source).hex()}'
    if os.path.exists(file):
        with open(file, 'rb') as cached:
            return marshal.loads(cached.read())
    code = compile_source(path, source)
    os.makedirs(os.path.dirname(file), exist_ok=True)
    with open(f'{file}.{os.getpid()}', 'wb') as cached:
        cached.write(marshal.dumps(code))
    os.rename(cached.name, file)
    return code

if os.geteuid() == 0:
    zipimport._compile_source = compile_once
PYTHON
python3 -m compileall -q -j 0 /usr/lib/python3*
# These would take the lock of apt, or processor time, in the middle of a trial.
systemctl mask apt-daily.timer apt-daily-upgrade.timer console-getty.service user@.service
# A board may not set the clock. With -x, chronyd measures and serves the time all the same.
mkdir /etc/systemd/system/chrony.service.d
printf '%s\n' '[Unit]' ConditionCapability= ConditionVirtualization= \
  '[Service]' ExecStart= 'ExecStart=!/usr/sbin/chronyd -x' Type=forking PIDFile=/run/chrony/chronyd.pid \
  >/etc/systemd/system/chrony.service.d/rig.conf
SCRIPT
  umount "$tree/srv/apt"
  mkfs.ext4 -q -m 0 -E lazy_itable_init=0 -d "$tree" "$next/card.img" 4G
}

zookeeper() {
  extend "$1" "$2" "$ZOOKEEPER" 'systemctl disable zookeeper'
}

provisioned() {
  extend "$1" "$2" chrony 'cat >/tmp/picket.deb; dpkg -i /tmp/picket.deb; rm /tmp/picket.deb' <"$3"
}

# The data source is that of Raspberry Pi OS 13, so cloud-init asks no metadata service. The rig
# owns the network and the partitions. Because .ssh exists, boot-board.sh leaves the host name and
# the ssh key to cloud-init.
cloud() {
  extend "$1" "$2" cloud-init 'cat >/etc/cloud/cloud.cfg.d/99-rig.cfg
    mkdir -p /boot/firmware; install -d -o pi -g pi -m 700 /home/pi/.ssh
    echo raspberrypi >/etc/hostname; : >/etc/machine-id' <<'YAML'
datasource_list: [ NoCloud, None ]
datasource:
  NoCloud:
    seedfrom: file:///boot/firmware/
ssh_deletekeys: false
network: {config: disabled}
growpart: {mode: "off"}
resize_rootfs: false
locale: false
YAML
}

# extend CARD APT PACKAGES COMMANDS
extend() {
  cp --sparse=always "$1" "$next/card.img"
  mount -o loop "$next/card.img" "$tree"
  mount --bind "$2" "$tree/srv/apt"
  mount -t proc -o ro proc "$tree/proc"
  chroot "$tree" sh -euc "printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d
    chmod +x /usr/sbin/policy-rc.d
    DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends \
      -o Dpkg::Options::=--force-unsafe-io $3 </dev/null
    $4
    rm /usr/sbin/policy-rc.d"
  umount --recursive "$tree"
}

out=$1
shift
# Another run may have built it while this one waited for the lock.
[ ! -d "$out" ] || exit 0
next=$out.partial
tree=$next/tree
rm -rf "$next"
mkdir -p "$tree"
# dpkg flushes every file, which costs nothing in memory.
mount -t tmpfs -o mode=755 tmpfs "$tree"
"$@"
umount "$tree"
rmdir "$tree"
mv "$next" "$out"
