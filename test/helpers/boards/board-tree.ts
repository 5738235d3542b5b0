/**
 * Fake `sys` and `proc` trees of boards in a temporary directory. They include the symlinks and
 * neighboring devices of real boards, so that a wrong path finds nothing or the wrong file.
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

/** File contents by path. A path of the form `a -> b` is a symlink. */
type Files = Readonly<Record<string, string>>;

export type BoardKind = keyof typeof BOARDS;

/** The device number of the journal's file system on all fake boards. */
export const CARD_DEVICE = (179 << 8) + 2;
/** The device number of an in-memory or overlay file system, which has no block device. */
export const NO_BLOCK_DEVICE = 40;

export class BoardTree {
  readonly kind: BoardKind;
  readonly root: string;

  constructor(kind: BoardKind, parent = os.tmpdir()) {
    this.kind = kind;
    this.root = fs.mkdtempSync(path.join(parent, 'picket-board-'));
    for (const [name, text] of Object.entries(BOARDS[kind])) this.put(name, text);
  }

  get device(): number {
    return this.kind === 'container' ? NO_BLOCK_DEVICE : CARD_DEVICE;
  }

  /** Writes a file, adding the trailing newline that the kernel prints. */
  put(name: string, text: string): void {
    const [file = '', target] = name.split(' -> ');
    const fullPath = path.join(this.root, file);
    fs.mkdirSync(path.dirname(fullPath), { recursive: true });
    if (target === undefined) fs.writeFileSync(fullPath, text.endsWith('\0') ? text : `${text}\n`);
    else
      fs.symlinkSync(path.relative(path.dirname(fullPath), path.join(this.root, target)), fullPath);
  }

  putAll(files: Files): void {
    for (const [name, text] of Object.entries(files)) this.put(name, text);
  }

  /** Maps this directory's real device to the fake journal disk. */
  mapJournalDisk(directory: string): void {
    const { dev } = fs.statSync(directory);
    const number = `${(dev >>> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xfff00)}`;
    const card = fs.realpathSync(path.join(this.root, 'sys/dev/block/179:2'));
    this.put(`sys/dev/block/${number} -> ${path.relative(this.root, card)}`, '');
  }

  setTemperature(celsius: number, zoneNumber = 0): void {
    this.put(
      `sys/class/thermal/thermal_zone${zoneNumber}/temp`,
      String(Math.round(celsius * 1000)),
    );
  }

  setLowVoltage(isLow: boolean): void {
    const monitor = this.kind === 'pi5' ? 'hwmon3' : 'hwmon1';
    this.put(`sys/class/hwmon/${monitor}/in0_lcrit_alarm`, isLow ? '1' : '0');
  }

  removeFile(name: string): void {
    fs.rmSync(path.join(this.root, name));
  }

  remove(): void {
    fs.rmSync(this.root, { recursive: true });
  }
}

/** A device directory and its symlink in `sys/class`. */
function device(directory: string, classPath: string, files: Files): Files {
  const entries = Object.entries(files).map(([name, text]) => [`${directory}/${name}`, text]);
  return { ...Object.fromEntries(entries), [`sys/class/${classPath} -> ${directory}`]: '' };
}

/** Each trip is a type and a temperature: `passive 85`. */
export function zone(
  number: number,
  kind: string,
  celsius: number,
  trips: readonly string[],
): Files {
  const directory = `sys/devices/virtual/thermal/thermal_zone${number}`;
  const files: Record<string, string> = { type: kind, temp: `${celsius * 1000}`, mode: 'enabled' };
  for (const [index, trip] of trips.entries()) {
    const [type = '', at] = trip.split(' ');
    files[`trip_point_${index}_type`] = type;
    files[`trip_point_${index}_temp`] = `${Number(at) * 1000}`;
  }
  return device(directory, `thermal/thermal_zone${number}`, files);
}

function monitor(number: number, name: string, files: Files = {}): Files {
  const directory = `sys/devices/platform/${name}/hwmon/hwmon${number}`;
  return device(directory, `hwmon/hwmon${number}`, { name, ...files });
}

function card(name: string, operstate: string): Files {
  const directory = `sys/devices/platform/${name}-controller`;
  const files = { uevent: 'DRIVER=net', [`net/${name}/operstate`]: operstate };
  const entries = Object.entries(files).map(([file, text]) => [`${directory}/${file}`, text]);
  return {
    ...Object.fromEntries(entries),
    [`${directory}/net/${name}/device -> ${directory}`]: '',
    [`sys/class/net/${name} -> ${directory}/net/${name}`]: '',
  };
}

function virtualInterface(name: string, operstate: string): Files {
  return device(`sys/devices/virtual/net/${name}`, `net/${name}`, { operstate });
}

/** The journal's disk: ext4 on the second partition of a device. */
function diskFiles(name: string, partition: string, files: Files): Files {
  const disk = `sys/devices/platform/${name}-host/block/${name}`;
  const entries = Object.entries(files).map(([file, text]) => [`${disk}/${file}`, text]);
  return {
    ...Object.fromEntries(entries),
    [`${disk}/size`]: '62333952',
    [`${disk}/stat`]: '  48 18 2543 16 1287 191 4000 331 0 154 492 54 56 313 34 397 110',
    [`${disk}/${partition}/partition`]: '2',
    [`sys/dev/block/179:0 -> ${disk}`]: '',
    [`sys/dev/block/179:2 -> ${disk}/${partition}`]: '',
    [`sys/fs/ext4/${partition}/errors_count`]: '0',
    [`sys/fs/ext4/${partition}/last_error_time`]: '0',
    [`sys/fs/ext4/${partition}/lifetime_write_kbytes`]: '1000',
    [`proc/fs/ext4/${partition}/options`]: 'rw\nbsddf\nerrors=remount-ro\ncommit=5',
  };
}

const SD_CARD = diskFiles('mmcblk0', 'mmcblk0p2', { 'device/type': 'SD' });
const EMMC = diskFiles('mmcblk0', 'mmcblk0p2', {
  'device/type': 'MMC',
  'device/life_time': '0x01 0x03',
  'device/pre_eol_info': '0x01',
});
const NVME = diskFiles('nvme0n1', 'nvme0n1p2', { 'device/model': 'a disk' });

const LOOPBACK = virtualInterface('lo', 'unknown');
const UPTIME = { 'proc/uptime': '86400.25 340000.00' };
export const PRESSURE: Files = {
  'proc/pressure/memory':
    'some avg10=20.00 avg60=1.00 avg300=0.10 total=900\n' +
    'full avg10=0.25 avg60=0.17 avg300=0.04 total=478880',
};

/** Files common to every board. A Raspberry Pi's kernel does not measure pressure by default. */
function board(model: string, files: Files): Files {
  return {
    ...UPTIME,
    ...LOOPBACK,
    // Device tree strings end with a zero byte instead of a newline.
    'sys/firmware/devicetree/base/model': `${model}\0`,
    'proc/device-tree -> sys/firmware/devicetree/base': '',
    ...files,
  };
}

const CRITICAL = ['critical 110'];
const RK3588_THROTTLED = ['passive 85', 'critical 115'];
const LOW_VOLTAGE = monitor(1, 'rpi_volt', { in0_lcrit_alarm: '0' });

const BOARDS = {
  pi3: board('Raspberry Pi 3 Model B Rev 1.2', {
    ...zone(0, 'cpu-thermal', 52, CRITICAL),
    ...monitor(0, 'cpu_thermal', { temp1_input: '52000' }),
    ...LOW_VOLTAGE,
    ...card('eth0', 'up'),
    ...card('wlan0', 'down'),
    ...SD_CARD,
  }),
  pi4: board('Raspberry Pi 4 Model B Rev 1.4', {
    ...zone(0, 'cpu-thermal', 48.312, CRITICAL),
    ...monitor(0, 'cpu_thermal', { temp1_input: '48312' }),
    ...LOW_VOLTAGE,
    ...card('eth0', 'up'),
    ...card('wlan0', 'down'),
    ...SD_CARD,
  }),
  pi5: board('Raspberry Pi 5 Model B Rev 1.0', {
    ...zone(0, 'cpu-thermal', 55, ['active 50', 'active 60', 'critical 110', 'active 67.5']),
    ...monitor(0, 'cpu_thermal', { temp1_input: '55000' }),
    ...monitor(1, 'rp1_adc', { in1_input: '1480', temp1_input: '51000' }),
    ...monitor(2, 'pwmfan', { fan1_input: '3000', pwm1: '125' }),
    ...monitor(3, 'rpi_volt', { in0_lcrit_alarm: '0' }),
    ...card('eth0', 'up'),
    ...card('wlan0', 'down'),
    ...SD_CARD,
  }),
  zero2w: board('Raspberry Pi Zero 2 W Rev 1.0', {
    ...zone(0, 'cpu-thermal', 44, CRITICAL),
    ...monitor(0, 'cpu_thermal', { temp1_input: '44000' }),
    // The driver is loaded, but always reports 0.
    ...LOW_VOLTAGE,
    ...card('wlan0', 'up'),
    ...SD_CARD,
  }),
  cm4: board('Raspberry Pi Compute Module 4 Rev 1.1', {
    ...zone(0, 'cpu-thermal', 50, CRITICAL),
    ...monitor(0, 'cpu_thermal', { temp1_input: '50000' }),
    ...LOW_VOLTAGE,
    ...card('eth0', 'up'),
    ...EMMC,
  }),
  // From Linux's bcm283x.dtsi.
  mainlinePi: board('Raspberry Pi 4 Model B', {
    ...zone(0, 'cpu-thermal', 48, ['critical 90']),
    ...LOW_VOLTAGE,
    ...card('end0', 'up'),
    ...SD_CARD,
  }),
  // From Linux's rk3588-base.dtsi.
  rk3588: board('Turing Machines RK1', {
    ...zone(0, 'package-thermal', 45, ['critical 115']),
    ...zone(1, 'bigcore0-thermal', 47, RK3588_THROTTLED),
    ...zone(2, 'bigcore2-thermal', 46, RK3588_THROTTLED),
    ...zone(3, 'littlecore-thermal', 46, RK3588_THROTTLED),
    ...zone(4, 'center-thermal', 44, ['critical 115']),
    ...zone(5, 'gpu-thermal', 44, RK3588_THROTTLED),
    ...zone(6, 'npu-thermal', 44, ['critical 115']),
    ...card('end0', 'up'),
    ...EMMC,
  }),
  // From Linux's meson-g12-common.dtsi.
  odroidN2: board('Hardkernel ODROID-N2', {
    ...zone(0, 'cpu-thermal', 45, ['passive 85', 'hot 95', 'critical 110']),
    ...zone(1, 'ddr-thermal', 48, ['passive 85', 'critical 110']),
    ...card('end0', 'up'),
    ...EMMC,
  }),
  empty: {},
  noZones: board('Example Board', SD_CARD),
  pc: {
    ...UPTIME,
    ...LOOPBACK,
    ...PRESSURE,
    ...zone(0, 'acpitz', 28, ['critical 119']),
    ...zone(1, 'x86_pkg_temp', 61, ['passive 0']),
    ...monitor(0, 'nvme', { temp1_input: '39850' }),
    ...card('enp3s0', 'up'),
    ...virtualInterface('docker0', 'down'),
    ...device('sys/devices/hid/power_supply/mouse', 'power_supply/mouse', {
      type: 'Battery',
      scope: 'Device',
      status: 'Discharging',
      capacity: '3',
    }),
    ...NVME,
  },
  // A container on a Raspberry Pi 4: the sensors are visible, but the model is not.
  container: {
    ...UPTIME,
    ...LOOPBACK,
    ...zone(0, 'cpu-thermal', 48, CRITICAL),
    ...LOW_VOLTAGE,
    ...virtualInterface('eth0', 'up'),
    ...SD_CARD,
  },
} satisfies Record<string, Files>;

/** A UPS on the board whose fuel gauge the kernel knows, with its charger. */
export const UPS: Files = {
  ...device('sys/devices/i2c-1/power_supply/battery', 'power_supply/battery', {
    type: 'Battery',
    status: 'Charging',
    capacity: '84',
  }),
  ...device('sys/devices/i2c-1/power_supply/charger', 'power_supply/charger', {
    type: 'Mains',
    online: '1',
  }),
};

export const POE_HAT: Files = device('sys/devices/platform/poe/rpi-poe', 'power_supply/rpi-poe', {
  type: 'Mains',
  online: '1',
});
