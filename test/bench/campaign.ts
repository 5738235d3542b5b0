/**
 * Runs the rounds of a benchmark. Each round starts, warms up and tests every kind of server in
 * turn. The order rotates, so that background load affects all kinds equally. A failure is recorded
 * and the run continues.
 */
import { errorMessage } from '../../node/core/system-error.ts';
import { DataDisks, disksMissing } from './data-disks.ts';
import { FIGURES, type FigureId } from './figures.ts';
import { residentMb } from './process-usage.ts';
import { BASELINE, describeMachine, type Results } from './results.ts';
import {
  awaitServing,
  type LaunchOptions,
  type RunningServers,
  SERVERS,
  type ServerKind,
} from './server-kind.ts';
import { withUnit } from './table.ts';
import { type BenchContext, measureDevice, TESTS, warmUp } from './tests.ts';

/** Tests that are selected by name like those in TESTS, but start their own servers. */
export const START = 'start';
export const DEVICE = 'device';
export const TEST_NAMES: readonly string[] = [START, ...Object.keys(TESTS), DEVICE];

/** Latencies are compared at this fraction of the baseline's maximum write throughput. */
const LATENCY_SHARE = 0.3;
export const RATE_FIGURE = 'write-64x16' satisfies FigureId;

export interface CampaignOptions {
  readonly kinds: readonly ServerKind[];
  /** A subset of TEST_NAMES. */
  readonly tests: ReadonlySet<string>;
  readonly rounds: number;
  readonly seconds: number;
  readonly log: (line: string) => void;
  /** Called after each round. */
  readonly onRound: (results: Results) => void;
}

export class Campaign {
  private readonly options: CampaignOptions;
  private readonly values: Partial<Record<FigureId, Record<string, number[]>>> = {};
  private readonly versions = new Map<string, string>();
  private readonly problems: string[] = [];
  private rate: number | undefined;
  private round = 1;

  constructor(options: CampaignOptions) {
    this.options = options;
  }

  get results(): Results {
    const { kinds, rounds, seconds } = this.options;
    return {
      machine: describeMachine(),
      rounds: Math.min(this.round, rounds),
      seconds,
      kinds: kinds.map(({ name }) => ({ name, version: this.versions.get(name) ?? '' })),
      values: this.values,
      problems: this.problems,
    };
  }

  async run(): Promise<Results> {
    const { kinds, tests, rounds, log, onRound } = this.options;
    const disksSkipReason = tests.has(DEVICE) ? disksMissing() : undefined;
    if (disksSkipReason !== undefined)
      this.recordProblem(`skipping the disk measurements: ${disksSkipReason}`);
    // The baseline runs first in round 1, because it sets the rate for the latency test.
    const order = [...kinds].sort(
      (a, b) => Number(b.name === BASELINE) - Number(a.name === BASELINE),
    );
    for (this.round = 1; this.round <= rounds; this.round += 1) {
      for (const kind of order) {
        log(`round ${this.round} of ${rounds}: ${kind.name}`);
        await this.attempt(kind, 'tests', () => this.runTests(kind));
        if (!tests.has(DEVICE) || disksSkipReason !== undefined) continue;
        await this.attempt(kind, DEVICE, () => this.runDeviceTest(kind));
      }
      order.push(...order.splice(0, 1));
      onRound(this.results);
    }
    return this.results;
  }

  /** Starts the servers and runs all tests on them. */
  private async runTests(kind: ServerKind): Promise<void> {
    const selected = Object.entries(TESTS).filter(([name]) => this.options.tests.has(name));
    if (selected.length === 0 && !this.options.tests.has(START)) return;
    let servers = await this.start(kind, { isMeasured: this.options.tests.has(START) });
    try {
      if (selected.length > 0) await warmUp(this.createContext(kind, servers), 15_000);
      for (const [name, test] of selected) {
        if (await this.attempt(kind, name, () => test(this.createContext(kind, servers)))) continue;
        // Restart the servers so that the failure does not affect the next test.
        await servers.stop();
        servers = await this.start(kind);
      }
    } finally {
      await servers.stop();
    }
  }

  /** Runs the device test, with a separate disk for each server. */
  private async runDeviceTest(kind: ServerKind): Promise<void> {
    const disks = new DataDisks(SERVERS);
    try {
      const servers = await this.start(kind, { dataDirs: disks.dataDirs });
      try {
        await measureDevice(this.createContext(kind, servers), disks);
      } finally {
        await servers.stop();
      }
    } finally {
      disks.remove();
    }
  }

  private async start(
    kind: ServerKind,
    { isMeasured = false, ...options }: LaunchOptions & { readonly isMeasured?: boolean } = {},
  ): Promise<RunningServers> {
    const startMs = performance.now();
    const servers = await kind.launch(options);
    try {
      await awaitServing(servers);
      if (isMeasured) {
        this.record(kind, 'start', performance.now() - startMs);
        this.record(kind, 'memory-idle', residentMb(servers.pids));
      }
      this.versions.set(kind.name, await servers.version());
      return servers;
    } catch (error) {
      await servers.stop();
      throw error;
    }
  }

  private createContext(kind: ServerKind, servers: RunningServers): BenchContext {
    const durationMs = this.options.seconds * 1000;
    return {
      servers,
      durationMs,
      warmupMs: Math.min(1000, durationMs / 4),
      rate: () => {
        if (this.rate === undefined)
          throw new Error('the write throughput has not been measured yet');
        return this.rate;
      },
      record: (figure, value) => this.record(kind, figure, value),
    };
  }

  private record({ name }: ServerKind, figure: FigureId, value: number): void {
    const byKind = this.values[figure] ?? {};
    this.values[figure] = byKind;
    byKind[name] = [...(byKind[name] ?? []), value];
    if (figure === RATE_FIGURE) this.rate ??= Math.max(1, Math.round(value * LATENCY_SHARE));
    this.options.log(`  ${FIGURES[figure].title}: ${withUnit(value, figure)}`);
  }

  /** Records a failure and returns false. */
  private async attempt(
    { name }: ServerKind,
    testName: string,
    run: () => Promise<void>,
  ): Promise<boolean> {
    try {
      await run();
      return true;
    } catch (error) {
      const reason = errorMessage(error);
      this.recordProblem(`${name}, ${testName}, round ${this.round}: ${reason}`);
      return false;
    }
  }

  private recordProblem(text: string): void {
    this.problems.push(text);
    this.options.log(text);
  }
}
