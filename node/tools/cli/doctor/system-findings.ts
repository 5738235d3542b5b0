/** Finds settings of the operating system that do harm only when the power is cut. */
import fs from 'node:fs';
import path from 'node:path';
import { LOGIND_COMMAND, lacksLogind } from '../../../../firmware-host/host/power/logind.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import {
  listOrEmpty,
  readOrEmpty,
  realPath,
  statOf,
} from '../../../common/formats/optional-files.ts';
import { findBlockDevice } from '../../../common/signals/flash-device.ts';
import { type Findings, finding } from '../../../core/boards/finding.ts';
import { Remedy } from '../../../core/boards/remedy.ts';
import { findDeviceNumber } from '../../../storage/log/file-system.ts';

const PROFILE_HELP = helpCommand('troubleshooting#network-settings-lost-after-a-power-cut');
/** A list item with a prefix length. Name servers have none, and routes start with a key. */
const STATIC_ADDRESS = /^\s*- ["']?[\da-f.:]+\/\d+/im;

/** `root` is the directory that holds `etc` and `sys`. */
export function* systemFindings(config: PeerConfig, sid: number | null, root = '/'): Findings {
  yield* profileFindings(root);
  for (const directory of config.dataDir === '' ? [] : [config.dataDir, config.dataLogDir]) {
    const device = findBlockDevice(root, findDeviceNumber(directory));
    if (device !== null) yield* cacheFindings(device.disk);
  }
  if (sid !== null && config.power.has(sid) && lacksLogind(config.host.poweroff, root)) {
    const text = 'systemd-logind is masked, so `picket power` cannot shut this board down';
    const remedy = new Remedy({ text: 'unmask it', command: LOGIND_COMMAND });
    yield finding('warning', 'host-agent', text, remedy);
  }
}

/** The profiles contain Wi-Fi passwords, so no finding may quote them. */
function* profileFindings(root: string): Findings {
  const directory = path.join(root, 'etc/netplan');
  // Ubuntu has such files too, but writes them only when a profile changes.
  const isRewritten = fs.existsSync(path.join(root, 'etc/rpi-issue'));
  for (const name of listOrEmpty(directory).filter((it) => /^90-NM-.*\.yaml$/.test(it))) {
    const file = path.join(directory, name);
    // Some file systems leave zeros instead.
    if (statOf(file)?.size === 0 || /^\0+$/.test(readOrEmpty(file))) {
      const text = `a network profile is empty, as after a power cut during boot: ${file}`;
      const remedy = `delete it, and enter any lost settings again: see ${PROFILE_HELP}`;
      yield finding('warning', 'network-profile', text, remedy);
    } else if (isRewritten) {
      yield* riskFindings(file);
    }
  }
}

function* riskFindings(file: string): Findings {
  const profile = readOrEmpty(file);
  const isWifi = /^\s+wifis:/m.test(profile);
  if (profile === '') {
    const text = `a network profile could not be read: ${file}`;
    yield finding('note', 'not-examined', text, 'try again with sudo');
  } else if (isWifi || STATIC_ADDRESS.test(profile)) {
    const text =
      `a power cut can erase this board's ${isWifi ? 'Wi-Fi login' : 'static address'}, because ` +
      `at every boot NetworkManager rewrites ${file}`;
    yield finding('warning', 'network-profile', text, `move it to a keyfile: see ${PROFILE_HELP}`);
  }
}

/** `entry` is the directory of a disk or partition in /sys. */
function* cacheFindings(entry: string): Findings {
  const disk = fs.existsSync(`${entry}/partition`) ? path.dirname(entry) : entry;
  // LVM, LUKS and RAID pass flushes on to the disks below them.
  for (const name of listOrEmpty(`${disk}/slaves`)) {
    const lower = realPath(`${disk}/slaves/${name}`);
    if (lower !== undefined) yield* cacheFindings(lower);
  }
  const id = findUsbId(disk);
  if (id === null || readOrEmpty(`${disk}/queue/write_cache`).trim() !== 'write through') return;
  const text =
    `the USB disk ${path.basename(disk)} reports no write cache, so Linux sends it no flushes; ` +
    'if its adapter hides a cache, a power cut loses acknowledged writes';
  // `y` forces flushes. The UAS driver ignores it, so `u` selects the other driver.
  const remedy =
    `unless the drive has no cache, add usb-storage.quirks=${id}:uy to the kernel's command ` +
    `line: see ${helpCommand('troubleshooting#a-usb-disk-gets-no-flushes')}`;
  yield finding('warning', 'no-flushes', text, remedy);
}

/** `VENDOR:PRODUCT` of the nearest USB device above a directory in /sys; the others are hubs. */
function findUsbId(directory: string): string | null {
  const [vendor, product] = ['idVendor', 'idProduct'].map((name) =>
    readOrEmpty(path.join(directory, name)).trim(),
  );
  if (vendor !== '') return `${vendor}:${product}`;
  const parent = path.dirname(directory);
  return parent === directory ? null : findUsbId(parent);
}
