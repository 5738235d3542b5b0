/**
 * Fake Raspberry Pi programs in a directory for PATH: `vcgencmd` and the libgpiod tools. They
 * follow the documented output of the real programs and reject the same arguments.
 */
import fs from 'node:fs';
import path from 'node:path';
import { tempDir } from '../system/temp-dir.ts';

/** How each version of gpiomon prints an edge with `--format=%e`. */
const EDGES = { 1: { rising: '1', falling: '0' }, 2: { rising: '1', falling: '2' } } as const;
const VERSIONS = { 1: 'v1.6.3', 2: 'v2.1.2' } as const;
const GPIOMON_ARGS = {
  1: '--line-buffered --format=%e gpiochip4 6',
  2: '--format=%e --chip gpiochip4 6',
} as const;
const GPIOGET_ARGS = { 1: 'gpiochip4 6', 2: '--numeric --chip gpiochip4 6' } as const;

const { PATH = '' } = process.env;

export function setPath(path: string): void {
  Object.assign(process.env, { PATH: path });
}

export class BoardPrograms {
  readonly directory = tempDir();
  private readonly gpiod: 1 | 2;

  constructor(gpiod: 1 | 2 = 2) {
    this.gpiod = gpiod;
    this.setFirmware({});
    this.put('level', '0\n');
    this.put('edges', '');
    this.put('starts', '');
    this.writeProgram('vcgencmd', [
      `[ -e "$here/hangs" ] && echo $$ > "$here/hangs" && exec sleep 600`,
      `case "$*" in`,
      `  get_throttled) cat "$here/throttled" ;;`,
      `  'pmic_read_adc EXT5V_V') cat "$here/volts" ;;`,
      `  *) echo 'error=1 error_msg="Command not registered"' ;;`,
      'esac',
    ]);
    this.writeProgram('gpiodetect', [
      `echo 'gpiochip0 [raspberrypi-exp-gpio] (8 lines)'`,
      `echo 'gpiochip4 [pinctrl-rp1] (54 lines)'`,
    ]);
    this.writeProgram('gpioget', [
      `[ "$*" = '${GPIOGET_ARGS[gpiod]}' ] || exit 1`,
      `cat "$here/level"`,
    ]);
    this.writeProgram('gpiomon', [
      `[ "$*" = --version ] && echo 'gpiomon (libgpiod) ${VERSIONS[gpiod]}' && exit`,
      `[ "$*" = '${GPIOMON_ARGS[gpiod]}' ] || exit 1`,
      `echo $$ >> "$here/starts"`,
      `: > "$here/edges"`,
      `exec tail -n +1 -f "$here/edges"`,
    ]);
  }

  /** Puts the fakes first in this process's PATH. */
  install(): void {
    setPath(`${this.directory}:${PATH}`);
  }

  setFirmware({ volts = 5.1, throttled = 0 }): void {
    this.put('throttled', `throttled=0x${throttled.toString(16)}\n`);
    this.put('volts', `     EXT5V_V volt(24)=${volts.toFixed(8)}V\n`);
  }

  /** Makes `vcgencmd` hang from now on. */
  hang(): void {
    this.put('hangs', '');
  }

  /** Makes `vcgencmd` fail to open its device, which it reports on stdout. */
  denyDevice(): void {
    this.writeProgram('vcgencmd', [
      `echo "Can't open device file: /dev/vcio_gencmd"`,
      `echo 'Try creating a device file with: sudo mknod /dev/vcio_gencmd c 100 0'`,
      'exit 255',
    ]);
  }

  /** The pid of the last vcgencmd that hung. */
  get hungPid(): number {
    return Number(fs.readFileSync(path.join(this.directory, 'hangs'), 'utf8'));
  }

  /** Sets the line's level without an edge. */
  setLevel(isHigh: boolean): void {
    this.put('level', isHigh ? '1\n' : '0\n');
  }

  emitEdge(kind: 'rising' | 'falling'): void {
    this.setLevel(kind === 'rising');
    fs.appendFileSync(path.join(this.directory, 'edges'), `${EDGES[this.gpiod][kind]}\n`);
  }

  /** The pids of all gpiomon processes so far. */
  get monitorPids(): number[] {
    const text = fs.readFileSync(path.join(this.directory, 'starts'), 'utf8');
    return text.split('\n').slice(0, -1).map(Number);
  }

  remove(): void {
    setPath(PATH);
  }

  private put(name: string, text: string): void {
    fs.writeFileSync(path.join(this.directory, name), text);
  }

  private writeProgram(name: string, lines: readonly string[]): void {
    const text = ['#!/bin/sh', `here='${this.directory}'`, ...lines, ''].join('\n');
    fs.writeFileSync(path.join(this.directory, name), text, { mode: 0o755 });
  }
}
