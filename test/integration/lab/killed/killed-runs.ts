/** Interrupts `picket lab` in various ways and checks that nothing is left behind. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, it } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { PICKET_MAIN } from '../../../../node/tools/lab/boards/commands.ts';
import { WAIT_MS } from '../../../helpers/lab/lab-boards.ts';
import { Program, run, until } from '../../../helpers/system/processes.ts';
import { runCommand, tryCommand } from '../../../helpers/system/system-commands.ts';
import { Scratch } from './scratch.ts';

const KILL_AT_STEP = path.join(import.meta.dirname, 'kill-at-step.js');
const RANDOM_KILLS = 10;

export interface Subject {
  readonly flags: () => readonly string[];
  /** A short scenario. */
  readonly steps: readonly string[];
  /** A fault that would outlive the lab process. `isFaultActive` detects that it is active. */
  readonly lastingFault: string;
  readonly isFaultActive: (scratch: Scratch) => boolean;
  /**
   * What the guardian (the lab's cleanup process) or `picket lab clean` prints when it repairs that
   * fault.
   */
  readonly repairText?: RegExp;
  /** Additional checks after the cleanup. */
  readonly verifyCleanup?: () => Promise<unknown>;
}

export function localSubject(kind: 'processes' | 'virtual'): Subject {
  return {
    flags: () => ['--boards', kind],
    steps: [
      'freeze board 1 for 300ms',
      'unplug board 2 for 300ms',
      'cut board 3 from the others for 300ms',
    ],
    lastingFault: 'freeze board 1',
    isFaultActive: (scratch) => {
      return /^T/m.test(
        tryCommand('ps', '-o', 'stat=', '-p', [...scratch.processes().keys()].join()),
      );
    },
  };
}

/** Defines the interruption tests. `few` takes seconds; `all` takes minutes and needs root. */
export function defineKillTests(subject: Subject, extent: 'few' | 'all'): void {
  const killTest = new KillTest(subject);
  after(() => killTest.scratch.remove());
  it('kill -9 during a fault', () => killTest.interruptWithSignal('SIGKILL'));
  if (extent === 'few') return;
  it('Ctrl-C during a fault', () => killTest.interruptWithSignal('SIGINT'));
  it('kill -9 of lab and guardian, then picket lab clean', () => killTest.killLabAndGuardian());
  it('a disk that fills up', () => killTest.fillDisk());
  it('kill -9 after each step that creates a resource, and at random times', async (t) => {
    const { steps, totalMs } = await killTest.killAtEachStep();
    const seed = Date.now() % 100_000;
    t.diagnostic(`${steps} steps; random moments by seed ${seed}`);
    const prng = new Prng(seed);
    for (let n = 0; n < RANDOM_KILLS; n += 1) await killTest.killAfter(prng.below(totalMs));
  });
}

class KillTest {
  readonly scratch = new Scratch();
  private readonly subject: Subject;

  constructor(subject: Subject) {
    this.subject = subject;
  }

  async interruptWithSignal(signal: NodeJS.Signals): Promise<void> {
    const lab = await this.startWithFault('5m');
    await lab.stop(signal);
    await this.check();
    this.checkRepairText(lab.output);
  }

  async killLabAndGuardian(): Promise<void> {
    const lab = await this.startWithFault('5m');
    for (const [pid, line] of this.scratch.processes()) {
      if (line.includes('guardian.js')) process.kill(pid, 'SIGKILL');
    }
    await lab.stop();
    assert.notDeepEqual(this.scratch.leftovers(), []);
    const output = await run(process.execPath, [PICKET_MAIN, 'lab', 'clean'], this.scratch);
    await this.check();
    this.checkRepairText(output);
  }

  async fillDisk(): Promise<void> {
    const { runsDir } = this.scratch;
    const filler = path.join(runsDir, 'filler');
    const fill = (): string => tryCommand('dd', 'if=/dev/zero', `of=${filler}`, 'bs=1M');
    runCommand('mount', '-t', 'tmpfs', '-o', 'size=160m', 'tmpfs', runsDir);
    try {
      const lab = await this.startWithFault('3s');
      fill();
      await lab.exited;
      fill();
      const next = this.start(this.subject.steps);
      await next.exited;
      fs.rmSync(filler);
      await this.check();
      assert.doesNotMatch(lab.output, /^(\s+at|broken) /m);
      assert.match(next.output, /free\s+some\s+space/);
    } finally {
      runCommand('umount', '--lazy', runsDir);
    }
  }

  /** Increases the step number until a run finishes without being killed. */
  async killAtEachStep(): Promise<{ steps: number; totalMs: number }> {
    for (let steps = 0; ; steps += 1) {
      const startMs = Date.now();
      const lab = this.start(this.subject.steps, steps + 1);
      const { signal, code } = await lab.exited;
      const totalMs = Date.now() - startMs;
      await this.check();
      if (signal === 'SIGKILL') continue;
      assert.equal(code, 0, lab.output);
      assert.notEqual(steps, 0);
      return { steps, totalMs };
    }
  }

  async killAfter(ms: number): Promise<void> {
    const lab = this.start(this.subject.steps);
    setTimeout(() => lab.stop(), ms);
    await lab.exited;
    await this.check();
  }

  private async startWithFault(time: string): Promise<Program> {
    const { lastingFault, steps, isFaultActive } = this.subject;
    const lab = this.start([`${lastingFault} for ${time}`, ...steps]);
    await until(lastingFault, WAIT_MS, () => isFaultActive(this.scratch)).catch(async () => {
      await lab.stop();
      assert.fail(lab.output);
    });
    return lab;
  }

  private start(steps: readonly string[], killAtStep = 0): Program {
    const args = ['--import', KILL_AT_STEP, ...this.scratch.command(steps, this.subject.flags())];
    const env = { ...this.scratch.env, KILL_AT_STEP: `${killAtStep}` };
    return new Program(process.execPath, args, { env });
  }

  private checkRepairText(output: string): void {
    const { repairText } = this.subject;
    if (repairText !== undefined) assert.match(output, repairText);
  }

  private async check(): Promise<void> {
    await this.scratch.awaitClean();
    await this.subject.verifyCleanup?.();
  }
}
