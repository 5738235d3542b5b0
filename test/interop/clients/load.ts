/**
 * Workloads that run while the leader is killed repeatedly. Each must make progress after every
 * kill, and its invariants are checked at the end. A workload is either a program with the protocol
 * of UnderKills.java, or a step repeated in this process.
 */

import assert from 'node:assert/strict';
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { LeaderKiller } from '../../helpers/servers/leader-killer.ts';
import type { Program } from '../../helpers/system/processes.ts';
import { until } from '../../helpers/system/processes.ts';

const { PICKET_KILLS = '0' } = process.env;

/** Number of leader kills, ten seconds apart; 0 means one kill, immediately. */
export const KILLS = Number(PICKET_KILLS);
export const KILL_INTERVAL_MS = 10_000;
export const LOAD_TIMEOUT_MS = 150_000;
const FIRST_KILL_MS = 1_000;
/** Number of further steps that count as progress. */
const PROGRESS_STEPS = 3;

export interface Load {
  /** Resolves once it has made progress. */
  awaitStarted(): Promise<void>;
  /** Resolves when it has made progress since the call; `round` numbers the calls. */
  awaitProgress(round: number): Promise<void>;
  /** Stops it, checks its invariants and returns its summary. */
  finish(): Promise<string>;
  /** Stops it immediately; safe after `finish`. */
  abort(): void;
}

/** A program that prints WORKING, answers each line with ROUND n, and runs its checks at EOF. */
export class ProgramLoad implements Load {
  private readonly program: Program;

  constructor(program: Program) {
    this.program = program;
  }

  async awaitStarted(): Promise<void> {
    await this.program.waitFor(/^WORKING$/m, LOAD_TIMEOUT_MS);
  }

  async awaitProgress(round: number): Promise<void> {
    this.program.write('killed\n');
    await this.program.waitFor(new RegExp(`^ROUND ${round}$`, 'm'), LOAD_TIMEOUT_MS);
  }

  async finish(): Promise<string> {
    this.program.closeInput();
    return await this.program.awaitSuccess(LOAD_TIMEOUT_MS);
  }

  /** Only closes the input; the harness kills the program when the test ends. */
  abort(): void {
    this.program.closeInput();
  }
}

export interface Steps {
  readonly name: string;
  /** Runs step `n`, counted from 0. */
  readonly step: (n: number) => Promise<void>;
  /** Checks the invariants after the last step. */
  readonly verify?: () => Promise<void>;
  /** Number of further steps that count as progress; the first may have started earlier. */
  readonly progressSteps?: number;
  /** Closes the client, which aborts the current step. */
  readonly close?: () => Promise<void>;
}

/** Repeats a step until it is stopped or the step fails. */
export class StepLoad implements Load {
  private readonly work: Steps;
  private readonly ended: Promise<void>;
  private steps = 0;
  private isStopping = false;
  private failure: unknown;

  constructor(work: Steps) {
    this.work = work;
    this.ended = this.repeat().catch((error: unknown) => {
      this.failure = error ?? new Error('unknown');
    });
  }

  async awaitStarted(): Promise<void> {
    await this.awaitSteps(1);
  }

  async awaitProgress(): Promise<void> {
    await this.awaitSteps(this.work.progressSteps ?? PROGRESS_STEPS);
  }

  async finish(): Promise<string> {
    this.isStopping = true;
    await this.ended;
    this.throwIfFailed();
    await this.work.verify?.();
    await this.work.close?.();
    return `steps of ${this.work.name}: ${this.steps}\n`;
  }

  abort(): void {
    this.isStopping = true;
    this.work.close?.().catch(() => undefined);
  }

  private async awaitSteps(count: number): Promise<void> {
    const target = this.steps + count;
    await until(`more steps of ${this.work.name}`, LOAD_TIMEOUT_MS, () => {
      this.throwIfFailed();
      return this.steps >= target;
    });
  }

  private throwIfFailed(): void {
    if (this.failure !== undefined) throw this.failure;
  }

  private async repeat(): Promise<void> {
    while (!this.isStopping) {
      await this.work.step(this.steps);
      this.steps += 1;
      // Yield to the other workloads.
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

/** Kills the leader `count` times under all `loads`; returns their summaries. */
export async function runWithLeaderKills(
  ensemble: Ensemble,
  loads: readonly Load[],
  count = Math.max(1, KILLS),
): Promise<string[]> {
  const intervalMs = KILLS > 0 ? KILL_INTERVAL_MS : FIRST_KILL_MS;
  try {
    await Promise.all(loads.map((load) => load.awaitStarted()));
    const startedMs = performance.now();
    const killer = new LeaderKiller(ensemble, { intervalMs, count });
    try {
      for (let kills = 1; kills <= count; kills += 1) {
        await killer.awaitKills(kills, LOAD_TIMEOUT_MS);
        await Promise.all(loads.map((load) => load.awaitProgress(kills)));
      }
    } finally {
      await killer.stop();
    }
    assert.equal(killer.kills, count, 'leader kills');
    const seconds = Math.round((performance.now() - startedMs) / 1000);
    const summaries = await Promise.all(loads.map((load) => load.finish()));
    printStatistics([
      `killed: servers ${killer.killedSids.join(', ')} in ${seconds} s`,
      ...summaries,
    ]);
    return summaries;
  } finally {
    for (const load of loads) load.abort();
  }
}

function printStatistics(summaries: readonly string[]): void {
  const statistics = summaries.flatMap(
    (text) => text.match(/^(killed|steps|suspended).*$/gm) ?? [],
  );
  process.stdout.write(statistics.map((line) => `kills: ${line}\n`).join(''));
}
