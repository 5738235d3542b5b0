/**
 * Three boards with the manual's highly available service. The program of every board writes to one
 * FIFO, which needs neither a network nor a clock to reveal overlapping runs.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { findOverlaps, type Heartbeat } from '../../node/tools/lab/course/elected-command.ts';
import { blocksOf, readPage } from '../helpers/repository/pages.ts';
import { readFile } from '../helpers/repository/source-files.ts';
import { Program, run, until } from '../helpers/system/processes.ts';
import { runBlocks } from './manual-installs.ts';
import { copyPackage } from './rig/cached-package.ts';
import { Rig } from './rig/rig.ts';
import { quoteForShell } from './rig/ssh.ts';
import { waitForOutput, waitForStatus } from './service.ts';

const WAIT_MS = 60_000;
/** An old run that is still alive writes at least once during this many lines of the new one. */
const OBSERVED_LINES = 20;
/** Hard to stop: a daemon with an empty environment does the work, and delays its exit by 3 s. */
const PROGRAM = `#!/bin/sh
env -i setsid -f sh -c 'left=1000000; trap left=30 TERM
  while [ $((left -= 1)) -gt 0 ]; do echo "$0 $1"; sleep 0.1; done' \\
  "$(hostname)" "$PICKET_LOCK_TOKEN" >/srv/witness/fifo
exec sleep infinity`;

export class ElectedService {
  readonly rig: Rig;
  private readonly dir: string;
  private readonly witness: Program;
  private readonly seen: Heartbeat[] = [];

  static async start(): Promise<ElectedService> {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-witness-'));
    fs.chmodSync(dir, 0o755);
    await run('mkfifo', ['-m', '666', path.join(dir, 'fifo')]);
    return new ElectedService(await Rig.start({ boards: 3, binds: [`${dir}:/srv/witness`] }), dir);
  }

  private constructor(rig: Rig, dir: string) {
    this.rig = rig;
    this.dir = dir;
    this.witness = new Program('sh', ['-c', 'exec cat <>fifo'], { cwd: dir });
  }

  /** Runs the manual's commands. */
  async install(): Promise<void> {
    const { rig } = this;
    const file = await copyPackage(rig.dir);
    for (const board of rig.boards) {
      await board.put(file, `/home/pi/${path.basename(file)}`);
      await board.sh(`cd /usr/local/bin; echo ${quoteForShell(PROGRAM)} >scheduler; chmod +x *`);
    }
    const setup = [
      readFile('docs/start/install.md'),
      readPage('docs/setups/reconfiguration.md#setup'),
    ]
      .flatMap(blocksOf)
      .filter(({ note }) => /board3/.test(note));
    const service = blocksOf(readPage('docs/use/shell-scripts.md#a-highly-available-service'));
    await runBlocks(rig, [...setup, ...service.slice(0, 1)]);
    assert.equal(await rig.board(1).sh('systemd-analyze verify scheduler.service'), '');
    await this.awaitRun(0);
    await runBlocks(rig, service.slice(1));
  }

  get heartbeats(): Heartbeat[] {
    const lines = [...this.witness.output.matchAll(/board(\d) (\d+)\n/g)];
    for (const [, board, token] of lines.slice(this.seen.length)) {
      this.seen.push({ board: Number(board), token: Number(token), atMs: performance.now() });
    }
    return this.seen;
  }

  get overlaps(): string[] {
    return findOverlaps(this.heartbeats);
  }

  /** Resolves to the first heartbeat with a greater token, once that run has been observed. */
  awaitRun(afterToken: number): Promise<Heartbeat> {
    return until('the next run of the program', WAIT_MS, () => {
      const later = this.heartbeats.filter(({ token }) => token > afterToken);
      return later.length >= OBSERVED_LINES ? later[0] : undefined;
    });
  }

  /** Resolves to a fresh heartbeat, once every board serves and takes part in the election. */
  async awaitSettled(): Promise<Heartbeat> {
    const { rig } = this;
    for (const board of rig.boards) await waitForStatus(board, /^(?:Lead|Follow)/);
    const contenders = 'picket ls --data /leaders/scheduler | cut -f 2 | sort | xargs';
    await waitForOutput(rig.board(1), contenders, /^board1 board2 board3$/);
    const { length } = this.heartbeats;
    return await until('a heartbeat', WAIT_MS, () => this.heartbeats[length]);
  }

  async stop(): Promise<void> {
    await this.rig.stop();
    await this.witness.stop();
    fs.rmSync(this.dir, { recursive: true });
  }
}
