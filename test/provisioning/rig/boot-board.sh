#!/bin/sh
# Runs one board until it is killed or shuts down: boot-board.sh NSPAWN-OPTIONS…, with the variables
# that board.ts sets. The card is mounted only in this script's mount namespace, so that no other
# board inherits the mount and keeps the file system alive through a power cut.
set -eu

mkdir -p "$CGROUP" "$TREE"
echo $$ >"$CGROUP/cgroup.procs"
mount -o loop,errors=remount-ro "$CARD" "$TREE"
[ ! -e "$BOOT_PARTITION" ] || mount -o loop "$BOOT_PARTITION" "$TREE/boot/firmware"

# What the Raspberry Pi Imager adds to a new card.
if [ ! -d "$TREE/home/pi/.ssh" ]; then
  echo "$NAME" >"$TREE/etc/hostname"
  printf '127.0.0.1\tlocalhost\n::1\tlocalhost\n\n127.0.1.1\t%s\n' "$NAME" >"$TREE/etc/hosts"
  systemd-id128 new >"$TREE/etc/machine-id"
  install -D -m 600 "$PUBLIC_KEY" "$TREE/home/pi/.ssh/authorized_keys"
  chown -R --reference="$TREE/home/pi" "$TREE/home/pi/.ssh"
  sync -f "$TREE"
fi

# Boards get version 2 of the control groups, as a Pi has, also on a machine that has both.
mount --bind "$CGROUP_ROOT" /sys/fs/cgroup
group=/sys/fs/cgroup${CGROUP#"$CGROUP_ROOT"}
# nspawn keeps files here by the name of the board, which other rigs use too.
mkdir -p /run/systemd
mount -t tmpfs tmpfs /run/systemd

REBOOT=133
code=$REBOOT
while [ $code = $REBOOT ]; do
  echo $$ >"$(mktemp -d -p "$group")/cgroup.procs"
  code=0
  # nspawn withholds the clock and swap, and mounts /proc/sys read-only. Without CAP_MKNOD a board
  # cannot make itself a node for this machine's watchdog or disks either.
  # keepalived needs CAP_NET_ADMIN to add an address in the board's network namespace.
  # nspawn also fakes the boot id, but a sandboxed unit mounts its own /proc and reads the real one.
  # So, unlike on a Pi, a command in a shell finds the peer's lock but cannot name its process.
  systemd-nspawn --quiet --boot --keep-unit --register=no --directory="$TREE" --machine="$NAME" \
    --resolv-conf=off --timezone=off --link-journal=no --console=pipe \
    --capability=CAP_NET_ADMIN --drop-capability=CAP_MKNOD,CAP_SYS_TIME "$@" || code=$?
done
exit $code
