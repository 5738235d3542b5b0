/** The findings of `picket doctor` about the operating system, on a fake root directory. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, it } from 'node:test';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { rankFindings } from '../../../../node/core/boards/finding.ts';
import { findDeviceNumber } from '../../../../node/storage/log/file-system.ts';
import { systemFindings } from '../../../../node/tools/cli/doctor/system-findings.ts';
import { blocksOf, readPage } from '../../../helpers/repository/pages.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const PROFILE = 'etc/netplan/90-NM-75a1216a.yaml';
const WIFI = `network:
  version: 2
  wifis:
    wlan0:
      dhcp4: true
      access-points:
        "home":
          auth:
            password: "sesame"
`;
const DHCP = `network:
  version: 2
  ethernets:
    eth0:
      dhcp4: true
      nameservers:
        addresses:
        - 10.0.0.1
      routes:
      - to: "10.1.0.0/16"
`;
const STATIC = `${DHCP}      addresses:\n      - "10.0.0.11/24"\n`;
const HUB = 'sys/devices/platform/xhci/usb2';
const USB_DISK = `${HUB}/2-1/2-1:1.0/host0/target0:0:0/0:0:0:0/block/sda`;

let root = '';
beforeEach(() => {
  root = tempDir();
});

function prepare(name: string): string {
  const file = path.join(root, name);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.rmSync(file, { force: true });
  return file;
}

const put = (name: string, text = ''): void => fs.writeFileSync(prepare(name), text);
const link = (name: string, to: string): void =>
  fs.symlinkSync(path.resolve(root, to), prepare(name));

/** One line for each finding. */
function examine(...lines: string[]): string {
  const { config } = loadConfig([`dataDir=${root}`, ...lines].join('\n'), { file: 'zoo.cfg' });
  return rankFindings(systemFindings(config, 1, root))
    .map(({ severity, code, text, remedy }) => `${severity} ${code}: ${text}; ${remedy}`)
    .join('\n');
}

describe('a netplan profile', () => {
  it('is reported if it is empty', () => {
    put(PROFILE);
    put('etc/netplan/50-cloud-init.yaml');
    assert.match(examine(), /^warning network-profile: .* is empty.*90-NM-75a1216a\.yaml.*$/);
    put(PROFILE, '\0'.repeat(200));
    assert.match(examine(), /is empty/);
  });

  it('is at risk on Raspberry Pi OS, if the board needs it', () => {
    put(PROFILE, WIFI);
    assert.equal(examine(), '');
    put('etc/rpi-issue');
    assert.match(examine(), /^(?!.*sesame)warning network-profile: .* Wi-Fi login.*$/);
    put(PROFILE, STATIC);
    assert.match(examine(), /^warning network-profile: .* static address.*$/);
    put(PROFILE, DHCP);
    assert.equal(examine(), '');
  });

  it("is moved by the manual's commands, but only once it has been copied", () => {
    const [block] = blocksOf(
      readPage('docs/troubleshooting.md#network-settings-lost-after-a-power-cut'),
    );
    const script = (block?.text ?? '')
      .replace(/^sudo |^sync$/gm, '')
      .replace(/\/(etc|run|var)\//g, (directory) => root + directory);
    const move = () => execFileSync('sh', ['-c', script], { stdio: 'pipe' });
    const keyfile = prepare('etc/NetworkManager/system-connections/wlan0-my home.nmconnection');
    prepare('var/backups/any');
    put('etc/rpi-issue');
    put(PROFILE, WIFI);
    assert.throws(move);
    assert.notEqual(examine(), '');
    put('run/NetworkManager/system-connections/netplan-wlan0-my home.nmconnection', '[wifi]');
    move();
    assert.deepEqual([examine(), fs.statSync(keyfile).mode & 0o777], ['', 0o600]);
  });
});

describe('a disk that reports no write cache', () => {
  const WARNING = /^warning no-flushes: the USB disk sda .* usb-storage\.quirks=152d:0578:uy .*$/;

  /** Makes `entry` the device of the data directory. */
  function mount(entry: string): void {
    const number = findDeviceNumber(root);
    const minor = (number & 0xff) | ((number >>> 12) & 0xfff00);
    link(`sys/dev/block/${(number >>> 8) & 0xfff}:${minor}`, entry);
  }

  beforeEach(() => {
    put(`${HUB}/idVendor`, '1d6b\n');
    put(`${HUB}/2-1/idVendor`, '152d\n');
    put(`${HUB}/2-1/idProduct`, '0578\n');
    put(`${USB_DISK}/queue/write_cache`, 'write through\n');
    put(`${USB_DISK}/sda2/partition`, '2\n');
  });

  it('is reported on USB, until it gets flushes', () => {
    mount(`${USB_DISK}/sda2`);
    assert.match(examine(), WARNING);
    put(`${USB_DISK}/queue/write_cache`, 'write back\n');
    assert.equal(examine(), '');
  });

  it('is reported below an encrypted volume', () => {
    link('sys/devices/virtual/block/dm-0/slaves/sda2', `${USB_DISK}/sda2`);
    mount('sys/devices/virtual/block/dm-0');
    assert.match(examine(), WARNING);
  });

  it('is not reported if it is an SD card', () => {
    put('sys/devices/platform/mmc0/block/mmcblk0/queue/write_cache', 'write through\n');
    mount('sys/devices/platform/mmc0/block/mmcblk0');
    assert.equal(examine(), '');
  });
});

describe('a masked logind', () => {
  it('is reported on a board that has a relay', () => {
    const lines = ['server.1=board1:2888:3888', 'picket.power.1=shelly,url=http://plug.invalid'];
    put('myid', '1');
    assert.equal(examine(...lines), '');
    link('etc/systemd/system/systemd-logind.service', '/dev/null');
    assert.match(examine(...lines), /^warning host-agent: systemd-logind is masked.* unmask/);
    assert.equal(examine(), '');
  });
});
