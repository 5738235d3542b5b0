/**
 * The base, host and mosquitto roles on two boards. Board 1 has the files of a Pi 4 and a USB
 * stick; board 2 is plain Debian and runs the broker. Every test continues from the state that the
 * previous one left.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { connectAsync } from 'mqtt';
import { until } from '../../helpers/system/processes.ts';
import { copyPackage } from '../rig/cached-package.ts';
import type { Play, PlayResult } from '../rig/play.ts';
import { Rig } from '../rig/rig.ts';
import { createUsbPartition, PARTITION, USB_LINKS_SCRIPT } from '../rig/stick.ts';
import { assertAgent } from '../service.ts';

const TIMEOUT_MS = 120_000;
const PASSWORD = "secret-of the 'peers' $ä\"";
const STATE = 'find /etc /boot /var/lib/dpkg -printf "%p %T@\\n" | sort | md5sum';
/** The boards have no radio, so this script takes the place of `iw`. */
const IW = `#!/bin/sh
case "$*" in
  "dev wlan0 get power_save") echo "Power save: $(cat /run/power-save)" ;;
  "dev wlan0 set power_save off") echo off >/run/power-save ;;
  *) exit 1 ;;
esac`;

const rig = await Rig.start({ boards: 2, binds: [await createUsbPartition()] });
after(() => rig.stop());
const [pi, debianBoard] = [rig.board(1), rig.board(2)];
const inventory = path.join(rig.dir, 'inventory.yml');
const playbook = path.join(rig.dir, 'roles.yml');
fs.writeFileSync(
  inventory,
  `all:
  hosts:
    board1:
      picket_base_partition: ${PARTITION}
      picket_power: supervisor,board=1
      picket_supervisor_port: /dev/serial0
      picket_settings: {picket.mainsLost: gpio6}
    board2:
  vars:
    picket_addresses: {board1: ${pi.address}, board2: ${debianBoard.address}}
    picket_mqtt_password: ${JSON.stringify(PASSWORD)}
    picket_mqtt_users: {panel: secret-of-the-panel}
`,
);
fs.writeFileSync(
  playbook,
  `- hosts: all
  become: true
  gather_facts: false
  roles:
    - {role: picket.cluster.base, tags: base}
    - {role: picket.cluster.mosquitto, tags: mosquitto, when: inventory_hostname == 'board2'}
    - {role: picket.cluster.host, tags: host, when: inventory_hostname == 'board1'}
`,
);
await pi.sh(`${USB_LINKS_SCRIPT}
  mount -t tmpfs tmpfs /sys/firmware
  mkdir -p /boot/firmware /sys/firmware/devicetree/base
  printf 'Raspberry Pi 4 Model B Rev 1.4\\0' >/sys/firmware/devicetree/base/model
  echo 'console=serial0,115200 console=tty1 root=/dev/mmcblk0p2' >/boot/firmware/cmdline.txt
  echo '[cm4]' >/boot/firmware/config.txt
  echo '/dev/mmcblk0p2 / ext4 defaults 0 1' >/etc/fstab
  mount -t tmpfs tmpfs /sys/class/net
  mkdir -p /sys/class/net/{eth0,wlan0/phy80211}; echo up >/sys/class/net/wlan0/operstate
  echo '${IW}' >/usr/local/sbin/iw; chmod +x /usr/local/sbin/iw; echo on >/run/power-save
  apt-get download dphys-swapfile
  dpkg-deb --extract dphys-swapfile*.deb swap
  systemctl enable "$(find "$PWD/swap" -name dphys-swapfile.service)"
  systemctl disable fstrim.timer
  mkdir -p /usr/lib/systemd/{system,journald}.conf.d
  printf '[Manager]\\nRuntimeWatchdogSec=1m\\n' >/usr/lib/systemd/system.conf.d/40-rpi.conf
  printf '[Journal]\\nStorage=volatile\\n' >/usr/lib/systemd/journald.conf.d/40-rpi.conf
  systemctl daemon-reexec`);

function start(options: string): Play {
  const args = options.split(' ');
  return rig.play(playbook, { inventory, args });
}

async function assertSucceeds(options: string): Promise<PlayResult> {
  const result = await start(options).done;
  assert.equal(result.code, 0, result.output);
  assert.doesNotMatch(result.output, /secret-of|WARNING/);
  return result;
}

async function assertRefused(options: string, pattern: RegExp): Promise<void> {
  const { code, output } = await start(options).done;
  assert.equal(code, 2, output);
  assert.match(output, pattern);
}

async function publish(login: object, port = 1883): Promise<void> {
  const options = { ...login, protocolVersion: 5, reconnectPeriod: 0 } as const;
  const client = await connectAsync(`mqtt://${debianBoard.address}:${port}`, options);
  await client.publishAsync('picket/a', 'b', { qos: 1 }).finally(() => client.end(true));
}

test('--check on fresh boards lists the changes and makes none', async () => {
  const states = (): Promise<string[]> => Promise.all(rig.boards.map((it) => it.sh(STATE)));
  const before = await states();
  const { changed, output } = await assertSucceeds('--check --diff');
  assert.equal(changed, 4);
  assert.match(output, /mkfs\.ext4.*install mosquitto.*start picket-host/s);
  assert.deepEqual(await states(), before);
  await pi.sh(`test ! -e /run/reboot-required; test -z "$(wipefs ${PARTITION})"`);
});

test('the base role neither formats nor hides existing data', async () => {
  await pi.sh(`mkfs.ext2 -q ${PARTITION}`);
  await assertRefused('-l board1', /picket_base_partition .* holds ext2/);
  await pi.sh(`mkfs.ext4 -qF -d /etc/apt ${PARTITION}`);
  await assertRefused('-l board1', /files that do not belong to Picket/);
  await pi.sh(`wipefs --all ${PARTITION}; mkdir /var/lib/picket; touch /var/lib/picket/myid`);
  await assertRefused('-l board1', /would hide the files/);
  await pi.sh('rm -r /var/lib/picket');
});

test('the next run completes an installation that lost power', async () => {
  // Make adduser hang until the next boot, which pauses the package's script halfway.
  await debianBoard.sh(`mkfifo /run/reached
    printf '#!/bin/sh\\necho >/run/reached; tail -f /dev/null' >/srv/adduser
    chmod +x /srv/adduser; mount --bind /srv/adduser /usr/sbin/adduser`);
  const play = start('-l board2');
  await debianBoard.sh('cat /run/reached');
  await debianBoard.cutPower();
  play.kill();
  await debianBoard.powerOn();
  assert.match(await debianBoard.sh('dpkg --audit || true'), /half configured/);
  await assertSucceeds('-t base,mosquitto --diff -vvv');
  assert.equal(await debianBoard.sh('dpkg --audit'), '');
});

test('the base role sets up both boards, and only the Pi requires a reboot', async () => {
  assert.match(await pi.sh('cat /boot/firmware/cmdline.txt'), /p2 cgroup_enable=memory .*psi=1\n$/);
  assert.match(await pi.sh('cat /etc/fstab'), /defaults,noatime/);
  assert.match(await pi.sh('findmnt /var/lib/picket'), /ext4 .*noatime/);
  await pi.sh('test -e /run/reboot-required; systemctl is-enabled fstrim.timer');
  await assert.rejects(pi.sh('systemctl is-enabled dphys-swapfile'));
  await debianBoard.sh('test ! -e /run/reboot-required; ls /run/log/journal/*/system.journal');
  assert.match(await debianBoard.sh('systemctl show -p RuntimeWatchdogUSec'), /=14s/);
  assert.match(await pi.sh('systemctl show -p RuntimeWatchdogUSec'), /=1min/);
  assert.match(await pi.sh('cat /etc/default/chrony'), /^DAEMON_OPTS="-F 1 -s"$/m);
  await pi.sh('test -e /var/lib/chrony/chrony.drift');
});

test('the base role turns Wi-Fi power saving off, at once and for later connections', async () => {
  assert.equal(await pi.sh('cat /run/power-save'), 'off\n');
  assert.match(await pi.sh('cat /etc/NetworkManager/conf.d/*'), /^wifi.powersave=2$/m);
  await pi.sh('test -x /sbin/iw; grep "/sbin/iw .* power_save off" /etc/udev/rules.d/*');
  await debianBoard.sh('test ! -e /etc/NetworkManager; test ! -e /sbin/iw');
});

test('the broker lets servers publish, lets other users connect, and rejects everyone else', async () => {
  await publish({ username: 'picket', password: PASSWORD });
  await assert.rejects(publish({ username: 'panel', password: 'secret-of-the-panel' }), /Publish/);
  await assert.rejects(publish({ username: 'picket', password: 'wrong' }), /Connection refused/);
  await assert.rejects(publish({}), /Connection refused/);
  const log = await debianBoard.sh('journalctl');
  assert.match(log, /New client connected/);
  assert.doesNotMatch(log, /secret-of/);
  assert.doesNotMatch(await debianBoard.sh('cat /var/log/mosquitto/*'), /New client connected/);
});

test('the host role starts the agent with polkit, GPIO and a free serial port', async () => {
  await pi.put(await copyPackage(rig.dir), '/srv/picket.deb');
  await pi.sh('apt-get install -y /srv/picket.deb; systemctl enable --now picket');
  await assertSucceeds('-t host');
  assert.equal(await pi.sh('stat -c %a /var/lib/picket'), '750\n');
  const host = '$(systemctl show --value -p MainPID picket-host)';
  assert.match(await pi.sh(`command -v gpiomon; ps -o supgrp= ${host}`), /,gpio/);
  await pi.sh(`pkcheck --action-id org.freedesktop.login1.power-off --process ${host}`);
  assert.match(await pi.sh('cat /boot/firmware/cmdline.txt'), /^console=tty1 root/);
  assert.match(await pi.sh('cat /boot/firmware/config.txt'), /\[all\]\n.*\ndtoverlay=disable-bt/);
});

test('the host role restarts the service if zoo.cfg asks for the other agent', async () => {
  await pi.sh('echo picket.host.agent=auto >>/etc/picket/zoo.cfg');
  assert.equal((await assertSucceeds('-t host --check')).changed, 1);
  await assertAgent('full', [pi]);
  await assertSucceeds('-t host');
  await assertAgent('loop', [pi]);
});

test('without a time server, one board synchronizes its clock with the other', async () => {
  await until('board2 to follow board1', TIMEOUT_MS, async () => {
    return (await debianBoard.sh('chronyc -n tracking')).includes(pi.address);
  });
});

test('a second run changes nothing, even after a power cut', async () => {
  assert.equal((await assertSucceeds('--check')).changed, 0);
  for (const board of rig.boards) {
    await board.cutPower();
    await board.powerOn();
    await board.sh('systemctl is-system-running --wait || true');
  }
  const { changed, output } = await assertSucceeds('--diff');
  assert.equal(changed, 0, output);
});

test('changed variables take effect without restarting the server', async () => {
  const statusCommand = 'systemctl is-active picket; systemctl show -p MainPID picket';
  const before = await pi.sh(statusCommand);
  await assertSucceeds(
    '-e picket_host=false -e picket_base_clock=false -e picket_base_watchdog=false ' +
      '-e picket_base_wifi=false ' +
      '-e picket_base_journald=false -e picket_mqtt_anonymous=true -e picket_mqtt_port=1884',
  );
  assert.equal(await pi.sh(statusCommand), before);
  assert.match(await pi.sh('systemctl show picket-host'), /ActiveState=inactive.*State=disabled/s);
  assert.match(await debianBoard.sh('systemctl show -p RuntimeWatchdogUSec'), /=0/);
  assert.equal(await debianBoard.sh('chronyc -c sources; ls /run/log/journal'), '');
  assert.equal(await pi.sh('ls /run/log/journal'), '');
  assert.equal(await pi.sh('find /etc -name "*picket-wifi*"'), '');
  await assert.rejects(publish({}, 1884), /Publish/);
});

test('the mosquitto role refuses a missing password, or a broker it does not manage', async () => {
  await assertRefused('-t mosquitto -e picket_mqtt_password=', /picket_mqtt_password is not set/);
  await debianBoard.sh('echo allow_anonymous true >/etc/mosquitto/conf.d/own.conf');
  await assertRefused('-t mosquitto', /own\.conf sets allow_anonymous/);
});

test('without its partition, the board boots but the server does not start', async () => {
  await pi.cutPower();
  await debianBoard.sh(`wipefs --all ${PARTITION}`);
  await pi.powerOn();
  await assert.rejects(pi.sh('systemctl start picket'), /dependency/);
  assert.equal(await pi.sh('ls -A /var/lib/picket'), '');
});
