/**
 * A Raspberry Pi 4 with 1 GB for `bench-whole-board`: a control group, and a mount namespace with
 * its own runtime, `/run`, sensor files and `vcgencmd`.
 */
import fs from 'node:fs';
import path from 'node:path';
import { removeDisks, runCommand } from '../helpers/system/system-commands.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';
import { MEMORY_MIB } from './board-model.ts';
import { Cgroup } from './cgroup.ts';

export const CELSIUS = 48;

const ALARM = 'class/hwmon/hwmon1/in0_lcrit_alarm';
/** Only shell built-ins, so that a call costs as little as the real C program. */
const VCGENCMD = `#!/bin/sh
[ "$*" = get_throttled ] || exit 1
echo >>/run/vcgencmd-calls
read -r flags </run/throttled
echo "throttled=$flags"`;
const FILES = {
  'firmware/devicetree/base/model': 'Raspberry Pi 4 Model B Rev 1.4\0',
  'class/thermal/thermal_zone0/type': 'cpu-thermal\n',
  'class/thermal/thermal_zone0/temp': `${CELSIUS * 1000}\n`,
  'class/hwmon/hwmon1/name': 'rpi_volt\n',
  [ALARM]: '0\n',
  'run/throttled': '0x0\n',
  'run/vcgencmd-calls': '',
  'run/bin/vcgencmd': VCGENCMD,
};
/**
 * sysfs takes no new directories, so a copy replaces /sys/class. The private /run also hides the
 * machine's service manager.
 */
const ENTER = `set -e
for class in net block; do mount -n --bind /sys/class/$class "$0/class/$class"; done
mount -n --rbind "$0/class" /sys/class
mount -n --bind "$0/firmware" /sys/firmware
mount -n --bind "$0/run" /run
export PATH=/run/bin:$PATH RUNTIME_DIRECTORY=/run/picket
unset NODE_EXTRA_CA_CERTS
exec "$@"`;
const BIND = 'mount -n --bind "$0" "$1" && shift && exec "$@"';

const parents: string[] = [];
// Before the temporary directories are removed.
process.prependListener('exit', () => parents.forEach(removeDisks));

export class MockBoard {
  readonly group = new Cgroup({ memoryBytes: MEMORY_MIB * 2 ** 20 });
  /** On a tmpfs, whose pages the kernel cannot reclaim: PSS does not depend on timing. */
  readonly directory: string;
  private readonly binds: string[] = [];

  constructor() {
    const parent = tempDir();
    this.directory = path.join(parent, 'board');
    fs.mkdirSync(this.directory);
    parents.push(parent);
    // Huge pages would add tens of megabytes to the resident set of either runtime.
    const huge = fs.existsSync('/sys/kernel/mm/transparent_hugepage') ? ',huge=never' : '';
    runCommand('mount', '-t', 'tmpfs', '-o', `mode=755${huge}`, 'tmpfs', this.directory);
    this.reset();
  }

  /** Runs a command on this board. */
  get commandPrefix(): readonly string[] {
    const enter = ['unshare', '--mount', 'sh', '-c', ENTER, this.directory];
    return [...enter, ...this.binds, ...this.group.commandPrefix];
  }

  get vcgencmdCalls(): number {
    return fs.statSync(this.pathOf('run/vcgencmd-calls')).size;
  }

  /** Gives the board its own copy of a directory, at the same path. */
  copy(original: string): void {
    const copy = fs.mkdtempSync(this.pathOf('copy-'));
    runCommand('cp', '--archive', `${original}/.`, copy);
    this.binds.push('sh', '-c', BIND, copy, original);
  }

  /** Throws unless a process has mapped a file with this name from the board's own copies. */
  expectMapped(pid: number, name: string): void {
    const mapped = fs.readdirSync(`/proc/${pid}/map_files`).some((range) => {
      const link = `/proc/${pid}/map_files/${range}`;
      const isOwn = fs.statSync(link, { throwIfNoEntry: false })?.dev === this.device;
      return isOwn && path.basename(fs.readlinkSync(link)) === name;
    });
    if (!mapped) throw new Error(`process ${pid} does not use its board's own ${name}`);
  }

  /** Clears `/run` and the faults, as a reboot would. */
  reset(): void {
    fs.rmSync(this.pathOf('run'), { recursive: true, force: true });
    for (const name of ['class/net', 'class/block', 'run/picket'])
      fs.mkdirSync(this.pathOf(name), { recursive: true });
    for (const [name, text] of Object.entries(FILES)) {
      fs.mkdirSync(path.dirname(this.pathOf(name)), { recursive: true });
      fs.writeFileSync(this.pathOf(name), text, { mode: 0o755 });
    }
  }

  setUndervoltage(isLow: boolean): void {
    this.overwrite(ALARM, isLow ? '1' : '0');
  }

  throttle(): void {
    this.overwrite('run/throttled', '0x4');
  }

  private get device(): number {
    return fs.statSync(this.directory).dev;
  }

  /** In place, so that the file is never empty. */
  private overwrite(name: string, text: string): void {
    fs.writeFileSync(this.pathOf(name), text, { flag: 'r+' });
  }

  private pathOf(name: string): string {
    return path.join(this.directory, name);
  }
}
