/**
 * A private TMPDIR for `picket lab` runs. It identifies their leftovers on the machine without
 * relying on the lab's own markers.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { PICKET_MAIN } from '../../../../node/tools/lab/boards/commands.ts';
import { WAIT_MS } from '../../../helpers/lab/lab-boards.ts';
import { until } from '../../../helpers/system/processes.ts';

export class Scratch {
  readonly dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-scratch-'));
  readonly runsDir = path.join(this.dir, 'tmp');
  readonly env = { TMPDIR: this.runsDir };

  constructor() {
    fs.mkdirSync(this.runsDir, { mode: 0o755 });
  }

  /** The Node.js arguments that run these steps. */
  command(steps: readonly string[], flags: readonly string[]): string[] {
    const file = path.join(this.dir, 'trial.yaml');
    fs.writeFileSync(file, `clients: 1\nsteps:\n${steps.map((it) => `  - ${it}\n`).join('')}`);
    return [PICKET_MAIN, 'lab', 'run', file, '--reports', this.dir, ...flags];
  }

  /** The command lines of the processes that use this TMPDIR, by pid. */
  processes(): Map<number, string> {
    const ownPids = pids().filter((pid) =>
      readOrEmpty(`/proc/${pid}/environ`).includes(this.runsDir),
    );
    return new Map(ownPids.map((pid) => [Number(pid), readOrEmpty(`/proc/${pid}/cmdline`)]));
  }

  /** Processes, files, mounts in any namespace, and loop devices. */
  leftovers(): string[] {
    const tables = [
      ...pids().map((pid) => `/proc/${pid}/mounts`),
      ...fs.readdirSync('/sys/block').map((name) => `/sys/block/${name}/loop/backing_file`),
    ];
    return [
      ...this.processes().values(),
      ...fs.readdirSync(this.runsDir),
      ...tables.filter((file) => readOrEmpty(file).includes(`${this.runsDir}/`)),
    ];
  }

  async awaitClean(): Promise<void> {
    await until('the cleanup to finish', WAIT_MS, () => {
      return fs.readdirSync(this.runsDir).length === 0 && this.leftovers().length === 0;
    }).catch(() => assert.deepEqual(this.leftovers(), []));
  }

  remove(): void {
    fs.rmSync(this.dir, { recursive: true, force: true });
  }
}

function pids(): string[] {
  return fs.readdirSync('/proc').filter((name) => /^\d+$/.test(name));
}

function readOrEmpty(file: string): string {
  try {
    return fs.readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
