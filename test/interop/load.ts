/**
 * Work that clients do while the leader is killed under them again and again: each load must go on
 * after every kill, and at the end whatever must have held is checked. A load is a program that
 * talks as UnderKills.java does, or steps repeated in this process.
 */

import type { Ensemble } from '../helpers/servers/ensemble.ts';
import { LeaderKiller } from '../helpers/servers/leader-killer.ts';
import type { Program } from '../helpers/system/processes.ts';
import { until } from '../helpers/system/processes.ts';

const { PICKET_KILLS = '0' } = process.env;

/** How often the leader is killed, ten seconds apart; 0: once, at once. */
export const KILLS = Number(PICKET_KILLS);
export const KILL_EVERY_MS = 10_000;
export const PATIENCE_MS = 150_000;
const FIRST_KILL_MS = 1_000;
/** How many more steps show that a load goes on. */
const MORE = 3;

export interface Load {
  /** Resolves when it has done something. */
  working(): Promise<void>;
  /** Resolves when it has gone on from the moment of the call, the `round`th one. */
  goesOn(round: number): Promise<void>;
  /** Ends it and checks what must have held; what it has to tell of its work. */
  finish(): Promise<string>;
  /** Ends it at once; safe after `finish`. */
  abandon(): void;
}

/** One that says WORKING, answers lines with ROUND n, and checks at the end of its input. */
export class ProgramLoad implements Load {
  private readonly program: Program;

  constructor(program: Program) {
    this.program = program;
  }

  async working(): Promise<void> {
    await this.program.waitFor(/^WORKING$/m, PATIENCE_MS);
  }

  async goesOn(round: number): Promise<void> {
    this.program.write('killed\n');
    await this.program.waitFor(new RegExp(`^ROUND ${round}$`, 'm'), PATIENCE_MS);
  }

  async finish(): Promise<string> {
    this.program.closeInput();
    return await this.program.succeeded(PATIENCE_MS);
  }

  /** Programs end with their test. */
  abandon(): void {
    this.program.closeInput();
  }
}

export interface Steps {
  readonly name: string;
  /** The `n`th, from 0. */
  readonly step: (n: number) => Promise<void>;
  /** What must hold when no step is under way any more. */
  readonly verify?: () => Promise<void>;
  /** How many more steps show that it goes on; the first may have begun before. */
  readonly more?: number;
  /** Ends a client, and a step that is under way with it. */
  readonly close?: () => Promise<void>;
}

/** Repeats a step from its start to its end; the first failure ends it. */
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

  async working(): Promise<void> {
    await this.more(1);
  }

  async goesOn(): Promise<void> {
    await this.more(this.work.more ?? MORE);
  }

  async finish(): Promise<string> {
    this.isStopping = true;
    await this.ended;
    this.assertWhole();
    await this.work.verify?.();
    await this.work.close?.();
    return `steps of ${this.work.name}: ${this.steps}\n`;
  }

  abandon(): void {
    this.isStopping = true;
    this.work.close?.().catch(() => undefined);
  }

  private async more(count: number): Promise<void> {
    const wanted = this.steps + count;
    await until(`more steps of ${this.work.name}`, PATIENCE_MS, () => {
      this.assertWhole();
      return this.steps >= wanted;
    });
  }

  private assertWhole(): void {
    if (this.failure !== undefined) throw this.failure;
  }

  private async repeat(): Promise<void> {
    while (!this.isStopping) {
      await this.work.step(this.steps);
      this.steps += 1;
      // Between two steps the other loads have their turn.
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

/** Kills the leader `count` times under all `loads`; what each has to tell. */
export async function underKills(
  ensemble: Ensemble,
  loads: readonly Load[],
  count = Math.max(1, KILLS),
): Promise<string[]> {
  const everyMs = KILLS > 0 ? KILL_EVERY_MS : FIRST_KILL_MS;
  try {
    await Promise.all(loads.map((load) => load.working()));
    const startedMs = performance.now();
    const killer = new LeaderKiller(ensemble, { everyMs });
    try {
      for (let kills = 1; kills <= count; kills += 1) {
        await killer.killed(kills, PATIENCE_MS);
        if (kills === count) await killer.stop();
        await Promise.all(loads.map((load) => load.goesOn(kills)));
      }
    } finally {
      await killer.stop();
    }
    const seconds = Math.round((performance.now() - startedMs) / 1000);
    const told = await Promise.all(loads.map((load) => load.finish()));
    tell([`killed: servers ${killer.killedSids.join(', ')} in ${seconds} s`, ...told]);
    return told;
  } finally {
    for (const load of loads) load.abandon();
  }
}

/** The figures, for whoever reads the run. */
function tell(told: readonly string[]): void {
  const figures = told.flatMap((text) => text.match(/^(killed|steps|suspended).*$/gm) ?? []);
  process.stdout.write(figures.map((line) => `kills: ${line}\n`).join(''));
}
