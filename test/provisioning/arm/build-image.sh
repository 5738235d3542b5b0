#!/bin/sh
# Builds what the emulated ARM board starts from; card-image.ts calls it and keeps the results.
#   build-image.sh OUT arm SUITE MMDEBSTRAP-ARGUMENTS…   OUT/card.img, OUT/{4,16}/{kernel,initramfs}
# The packages are only unpacked, because their scripts would take many minutes under emulation.
# It mounts a file system, so it has to run in a mount namespace of its own.
set -eu

INSTALLED=base-files,base-passwd,bash,dash,coreutils,diffutils,findutils,grep,sed,tar,util-linux
INSTALLED=$INSTALLED,dpkg,libc-bin,perl-base,libstdc++6,systemd,openssh-server,busybox-static
# Each of these would add seconds to every boot.
MASKED='getty.target modprobe@.service systemd-modules-load.service systemd-binfmt.service
  proc-sys-fs-binfmt_misc.automount dev-hugepages.mount dev-mqueue.mount sys-kernel-debug.mount
  sys-kernel-tracing.mount systemd-journal-catalog-update.service timers.target'
# In the order of their dependencies.
MODULES='virtio_blk failover net_failover virtio_net crc16 crc32c_generic mbcache jbd2 ext4'

unpack() {
  suite=$1
  shift
  kernels="apt-cache depends linux-image-arm64 linux-image-arm64-16k | sed -n 's/^ *Depends: //p'"
  download="export APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG; cd $debs; apt-get download \$($kernels)"
  mmdebstrap --mode=root --variant=extract --architectures=arm64 --include="$INSTALLED" \
    --extract-hook="$download; cp $tree/var/cache/apt/archives/*.deb ." "$suite" "$tree" "$@"
}

# make_boot_files PAGE-KIB KERNEL-PACKAGE
make_boot_files() {
  files=$next/work/kernel-$1
  mkdir -p "$next/$1" "$files/initramfs/card"
  for module in $MODULES; do echo "*/$module.ko.xz"; done >"$files/wanted"
  dpkg-deb --fsys-tarfile "$2" |
    tar -x -C "$files" --transform 's|.*/||' --wildcards -T "$files/wanted" './boot/vmlinuz-*'
  mv "$files"/vmlinuz-* "$next/$1/kernel"
  rm "$2"
  unxz "$files"/*.ko.xz
  cp "$files"/*.ko "$tree/usr/bin/busybox" "$files/initramfs"
  # The kernel sets ADDRESS from its command line.
  cat >"$files/initramfs/init" <<SCRIPT
#!/busybox sh
set -e
for module in $MODULES; do /busybox insmod /\$module.ko; done
/busybox ip address add \$ADDRESS dev eth0
/busybox ip link set eth0 up
/busybox mount -t devtmpfs devtmpfs /dev
/busybox mount -t ext4 /dev/vda /card
exec /busybox switch_root /card /usr/lib/systemd/systemd
SCRIPT
  chmod +x "$files/initramfs/init"
  (cd "$files/initramfs" && find . | cpio --quiet -o -H newc) >"$next/$1/initramfs"
}

# What dpkg and the packages' scripts would have done, as far as the trial needs it.
configure() {
  mkdir -p "$tree/var/lib/dpkg/info"
  echo 1 >"$tree/var/lib/dpkg/info/format"
  for deb in "$debs"/*.deb; do
    name=$(dpkg-deb --field "$deb" Package)
    [ "$(dpkg-deb --field "$deb" Multi-Arch)" != same ] || name=$name:arm64
    touch "$tree/var/lib/dpkg/info/$name.list"
    dpkg-deb --field "$deb"
    printf 'Status: install ok installed\n\n'
  done >"$tree/var/lib/dpkg/status"
  cp "$tree/usr/share/base-passwd/passwd.master" "$tree/etc/passwd"
  cp "$tree/usr/share/base-passwd/group.master" "$tree/etc/group"
  echo 'sshd:*:100:65534::/run/sshd:/usr/sbin/nologin' >>"$tree/etc/passwd"
  systemd-id128 new >"$tree/etc/machine-id"
  echo '127.0.0.1 localhost' >"$tree/etc/hosts"
  ssh-keygen -q -t ed25519 -N '' -f "$tree/etc/ssh/ssh_host_ed25519_key"
  # systemd takes root's authorized key from the kernel's command line.
  echo 'HostKey /etc/ssh/ssh_host_ed25519_key' >"$tree/etc/ssh/sshd_config"
  for unit in $MASKED; do ln -s /dev/null "$tree/etc/systemd/system/$unit"; done
  ln -s ../ssh.service "$tree/usr/lib/systemd/system/multi-user.target.wants"
}

out=$1
shift 2
# Another run may have built it while this one waited for the lock.
[ ! -d "$out" ] || exit 0
next=$out.partial
tree=$next/work/tree
debs=$next/work/debs
rm -rf "$next"
mkdir -p "$next/work"
mount -t tmpfs -o mode=755 tmpfs "$next/work"
mkdir "$tree" "$debs"
unpack "$@"
make_boot_files 16 "$debs"/linux-image-*-16k_*.deb
make_boot_files 4 "$debs"/linux-image-*.deb
configure
mkfs.ext4 -q -m 0 -E lazy_itable_init=0 -d "$tree" "$next/card.img" 2G
umount "$next/work"
rmdir "$next/work"
mv "$next" "$out"
