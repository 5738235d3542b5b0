/**
 * Runs the rounds of a benchmark. Each round starts, warms up and tests every kind of server in
 * turn. The order rotates, so that background load affects all kinds equally. A failure is recorded
 * and the run continues.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { errorMessage } from '../../node/core/system-error.ts';
import { type BoardModel, ModelBoards } from './board-model.ts';
import { cgroupsMissing } from './cgroup.ts';
import { DataDisks, disksMissing } from './data-disks.ts';
import { FIGURES, type FigureId } from './figures.ts';
import { residentMb, startCpuMeter } from './process-usage.ts';
import { fillTree, measureRestart, RESTART_TESTS, type RestartTest } from './restart.ts';
import { BASELINE, describeMachine, type Results } from './results.ts';
import {
  awaitServing,
  type LaunchOptions,
  type RunningServers,
  SERVERS,
  type ServerKind,
  withServers,
} from './server-kind.ts';
import { withUnit } from './table.ts';
import {
  type BenchContext,
  type BenchTest,
  BOARD_TESTS,
  measureDevice,
  measureShortSilence,
  measureZnodes,
  SIZE_TESTS,
  TESTS,
  warmUp,
} from './tests.ts';

const [START, SILENT_SHORT] = ['start', 'silent-short'];
/** These start their own servers. They vary little, and run only in the first round. */
const [IDLE, ZNODES, DEVICE] = ['idle', 'znodes', 'device'];
export const TEST_NAMES: readonly string[] = [
  START,
  ...Object.keys(TESTS),
  ...Object.keys(SIZE_TESTS),
  SILENT_SHORT,
  ...RESTART_TESTS,
  IDLE,
  ZNODES,
  DEVICE,
];
export const BOARD_TEST_NAMES: readonly string[] = Object.keys(BOARD_TESTS);

const SETTLE_MS = 15_000;
const IDLE_MS = 20_000;

/** Latencies are compared at this fraction of the baseline's maximum write throughput. */
const LATENCY_SHARE = 0.3;
export const RATE_FIGURE = 'write-64x16' satisfies FigureId;

export interface CampaignOptions {
  readonly kinds: readonly ServerKind[];
  readonly board?: BoardModel | undefined;
  /** The version of Picket's Node.js, if it differs from that of this process. */
  readonly nodeVersion?: string;
  /** A subset of TEST_NAMES, or with a board of BOARD_TEST_NAMES. */
  readonly tests: ReadonlySet<string>;
  readonly rounds: number;
  readonly seconds: number;
  readonly log: (line: string) => void;
  /** Called after each round. */
  readonly onRound: (results: Results) => void;
}

/** `isMeasured` records the startup time and the memory afterwards. */
type StartOptions = LaunchOptions & { readonly isMeasured?: boolean };

export class Campaign {
  private readonly options: CampaignOptions;
  private readonly tests: Set<string>;
  private readonly values: Partial<Record<FigureId, Record<string, number[]>>> = {};
  private readonly versions = new Map<string, string>();
  private readonly problems: string[] = [];
  private rate: number | undefined;
  private round = 1;

  constructor(options: CampaignOptions) {
    this.options = options;
    this.tests = new Set(options.tests);
  }

  get results(): Results {
    const { kinds, rounds, seconds, board, nodeVersion, tests } = this.options;
    return {
      machine: describeMachine(nodeVersion),
      rounds: Math.min(this.round, rounds),
      seconds,
      kinds: kinds.map(({ name, warmupSeconds }) => ({
        name,
        version: this.versions.get(name) ?? '',
        warmupSeconds,
      })),
      values: this.values,
      ...(board === undefined ? {} : { board }),
      isPartial: tests.size < (board === undefined ? TEST_NAMES : BOARD_TEST_NAMES).length,
      problems: this.problems,
    };
  }

  async run(): Promise<Results> {
    const { kinds, rounds, log, onRound } = this.options;
    this.skipIfMissing(DEVICE, disksMissing);
    this.skipIfMissing('quarter', cgroupsMissing);
    if (this.tests.has(IDLE)) await this.attempt('all servers', IDLE, () => this.runIdleTest());
    for (const test of RESTART_TESTS.filter((it) => this.tests.has(it)))
      await this.attempt('all servers', test, () => this.runRestartTest(test));
    // The baseline runs first in round 1, because it sets the rate for the latency test.
    const order = [...kinds].sort(
      (a, b) => Number(b.name === BASELINE) - Number(a.name === BASELINE),
    );
    for (this.round = 1; this.round <= rounds; this.round += 1) {
      for (const kind of order) {
        log(`round ${this.round} of ${rounds}: ${kind.name}`);
        await this.attempt(kind.name, 'tests', () => this.runTests(kind));
        if (this.round > 1) continue;
        if (this.tests.has(ZNODES))
          await this.attempt(kind.name, ZNODES, () => this.runAlone(kind, {}, measureZnodes));
        if (this.tests.has(DEVICE))
          await this.attempt(kind.name, DEVICE, () => this.runDeviceTest(kind));
      }
      order.push(...order.splice(0, 1));
      onRound(this.results);
    }
    return this.results;
  }

  private skipIfMissing(test: string, findReason: () => string | undefined): void {
    const reason = this.tests.has(test) ? findReason() : undefined;
    if (reason === undefined) return;
    this.tests.delete(test);
    this.recordProblem(`skipping the test '${test}': ${reason}`);
  }

  private async runTests(kind: ServerKind): Promise<void> {
    if (this.options.board !== undefined) return await this.runGroup(kind, BOARD_TESTS);
    await this.runGroup(kind, TESTS, this.tests.has(START));
    await this.runGroup(kind, SIZE_TESTS);
    if (!this.tests.has(SILENT_SHORT) || !kind.hasEnsemble) return;
    // No warm-up: under full load, a cold JVM could miss these timeouts.
    await this.attempt(kind.name, SILENT_SHORT, () =>
      this.runAlone(kind, { hasShortTimeouts: true }, measureShortSilence),
    );
  }

  /** Runs tests that share servers. After a failure, the remaining tests get new ones. */
  private async runGroup(
    kind: ServerKind,
    all: Record<string, BenchTest>,
    isStartMeasured = false,
  ): Promise<void> {
    const { board } = this.options;
    const pending = Object.entries(all).filter(([name]) => this.tests.has(name));
    for (let isMeasured = isStartMeasured; isMeasured || pending.length > 0; isMeasured = false) {
      const boards = board === undefined ? undefined : new ModelBoards(board);
      try {
        await this.runAlone(kind, { ...boards?.launchOptions, isMeasured }, async (context) => {
          if (pending.length > 0) await warmUp(context, kind.warmupSeconds * 1000);
          boards?.limitCpu();
          for (const [name, test] of [...pending]) {
            pending.shift();
            if (!(await this.attempt(kind.name, name, () => test(context)))) return;
          }
        });
      } finally {
        boards?.remove();
      }
    }
  }

  /** All kinds idle at the same time. `whole-board.ts` measures whole boards. */
  private async runIdleTest(): Promise<void> {
    const { kinds, log } = this.options;
    log(`idle for ${(SETTLE_MS + IDLE_MS) / 1000} s`);
    const measure = async (kind: ServerKind, servers: RunningServers): Promise<void> => {
      this.versions.set(kind.name, await servers.version());
      await delay(SETTLE_MS);
      const [startMs, readCpuMs] = [performance.now(), startCpuMeter(servers.pids)];
      await delay(IDLE_MS);
      this.record(kind, 'idle-cpu', (readCpuMs() * 1000) / (performance.now() - startMs) / SERVERS);
      this.record(kind, 'idle-rss', residentMb(servers.pids));
    };
    await withServers(
      kinds.map((kind) => () => kind.launch({})),
      (running) => Promise.all(running.map((it, index) => measure(kinds[index] as ServerKind, it))),
    );
  }

  /** Fills each ensemble once. Then the kinds take turns, with one restart for each round. */
  private async runRestartTest(test: RestartTest): Promise<void> {
    const { rounds, log } = this.options;
    const filled = new Map<ServerKind, RunningServers>();
    try {
      for (const kind of this.options.kinds.filter(({ hasEnsemble }) => hasEnsemble)) {
        log(`creating a million znodes: ${kind.name}`);
        const servers = await this.start(kind, { hasLargeHeap: true });
        filled.set(kind, servers);
        await fillTree(servers, test);
      }
      for (let round = 0; round < rounds; round += 1) {
        for (const [kind, servers] of filled)
          this.record(kind, test, await measureRestart(servers, round));
      }
    } finally {
      await Promise.all([...filled.values()].map((servers) => servers.stop()));
    }
  }

  /** Runs the device test, with a separate disk for each server. */
  private async runDeviceTest(kind: ServerKind): Promise<void> {
    const disks = new DataDisks(SERVERS);
    try {
      await this.runAlone(kind, { dataDirs: disks.dataDirs }, (context) =>
        measureDevice(context, disks),
      );
    } finally {
      disks.remove();
    }
  }

  /** Runs `test` on new servers. */
  private async runAlone(kind: ServerKind, options: StartOptions, test: BenchTest): Promise<void> {
    const servers = await this.start(kind, options);
    try {
      await test(this.createContext(kind, servers));
    } finally {
      await servers.stop();
    }
  }

  private async start(
    kind: ServerKind,
    { isMeasured = false, ...options }: StartOptions,
  ): Promise<RunningServers> {
    const startMs = performance.now();
    const servers = await kind.launch(options);
    try {
      await awaitServing(servers);
      if (isMeasured) this.record(kind, 'start', performance.now() - startMs);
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
    this.options.log(`  ${name}, ${FIGURES[figure].title}: ${withUnit(value, figure)}`);
  }

  /** Records a failure and returns false. */
  private async attempt(
    name: string,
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
