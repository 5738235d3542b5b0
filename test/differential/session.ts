/**
 * Runs rounds of random steps against one pair of servers, one seed per round. A failing round is
 * shrunk on the same pair and confirmed on a fresh one.
 */
import { errorMessage } from '../../node/core/system-error.ts';
import { Comparison, type Difference } from './compare.ts';
import { generate } from './generate.ts';
import { Pair } from './pair.ts';
import { shrink } from './shrink.ts';
import { requestCount, type Step, stepText } from './steps.ts';
import { CONFIG_PATH } from './vocabulary.ts';

/** Requests per round. */
export const ROUND_OPS = 500;
const SHRINK_TRIES = 120;
const APACHE_TIMEOUT = 'ZooKeeper does not respond';

export interface SessionOptions {
  /** Servers on each side. */
  readonly servers: number;
  readonly onProgress?: (ops: number) => void;
  /** Replaces the default pair of ZooKeeper and Picket. */
  readonly start?: () => Promise<Pair>;
}

export interface Failure {
  readonly seed: number;
  /** Indexes of the seed's steps that remain after shrinking. */
  readonly kept: readonly number[];
  readonly report: string;
}

export class Session {
  ops = 0;
  /** Rounds that were repeated because ZooKeeper did not respond. */
  timeouts = 0;
  private readonly options: SessionOptions;
  private pair: Pair | null = null;
  private readonly knownTotals = new Map<string, number>();
  private readonly outcomeTotals = new Map<string, number>();

  constructor(options: SessionOptions) {
    this.options = options;
  }

  /** How often each known difference was seen. */
  get known(): ReadonlyMap<string, number> {
    return this.knownTotals;
  }

  /** How many replies there were with each error code, and how many events. */
  get outcomeSummary(): string {
    const kinds = [...this.outcomeTotals].sort(([, a], [, b]) => b - a);
    return kinds.map(([kind, count]) => `${kind} ${count}`).join(', ');
  }

  /** Runs one round, or only the steps in `kept`. Returns null if both sides behaved the same. */
  async round(seed: number, kept?: readonly number[]): Promise<Failure | null> {
    const steps = generate(seed, ROUND_OPS).filter((step) => this.isComparable(step));
    const indexes = kept ?? steps.map((_, index) => index);
    let difference = await this.compare(pick(steps, indexes));
    if (difference?.what === APACHE_TIMEOUT) {
      // A ZooKeeper ensemble occasionally loses a response, so fail only if it happens twice.
      this.timeouts += 1;
      difference = await this.compare(pick(steps, indexes));
    }
    if (difference === null) return null;
    const smaller =
      kept === undefined ? await this.shrinkSteps(steps, indexes, difference) : indexes;
    await this.stop();
    const confirmed = await this.compare(pick(steps, smaller));
    const isConfirmed = confirmed !== null;
    const logs = this.pair?.logs ?? '';
    await this.stop();
    const remaining = isConfirmed ? smaller : indexes;
    const reported = confirmed ?? difference;
    const note = isConfirmed ? '' : 'The smaller run does not fail on fresh servers.\n';
    const report = `${note}${describe(pick(steps, remaining), reported)}\n${logs}`;
    return { seed, kept: remaining, report };
  }

  async stop(): Promise<void> {
    await this.pair?.stop();
    this.pair = null;
  }

  /** In an ensemble, skip steps on the config znode: each server writes its own ports and time. */
  private isComparable(step: Step): boolean {
    return this.options.servers === 1 || !stepText(step).includes(`"${CONFIG_PATH}"`);
  }

  private async compare(steps: readonly Step[]): Promise<Difference | null> {
    const { servers, start = () => Pair.start(servers) } = this.options;
    this.pair ??= await start();
    const comparison = new Comparison(this.pair);
    const difference = await this.runComparison(comparison, steps);
    this.ops += steps.reduce((sum, step) => sum + requestCount(step), 0);
    addCounts(this.knownTotals, comparison.known);
    addCounts(this.outcomeTotals, comparison.outcomeCounts);
    this.options.onProgress?.(this.ops);
    return difference;
  }

  /** A hang or crash counts as a difference; the next run gets a fresh pair. */
  private async runComparison(
    comparison: Comparison,
    steps: readonly Step[],
  ): Promise<Difference | null> {
    try {
      return await comparison.run(steps);
    } catch (error) {
      const message = errorMessage(error);
      const logs = this.pair?.logs ?? '';
      await this.stop();
      const what = message.startsWith('Apache: ') ? APACHE_TIMEOUT : 'a server does not respond';
      return { at: steps.length, what, apache: [], picket: [`${message}\n${logs}`] };
    }
  }

  /** Removes steps as long as the same step still fails. */
  private async shrinkSteps(
    steps: readonly Step[],
    indexes: readonly number[],
    difference: Difference,
  ): Promise<readonly number[]> {
    const prefix = indexes.slice(0, difference.at + 1);
    const last = difference.at < indexes.length ? indexes[difference.at] : undefined;
    const stillFails = async (remaining: readonly number[]): Promise<boolean> => {
      const rerun = await this.compare(pick(steps, remaining));
      if (rerun === null) return false;
      return rerun.what === difference.what && (last === undefined || remaining[rerun.at] === last);
    };
    return await shrink(prefix, stillFails, SHRINK_TRIES);
  }
}

function addCounts(totals: Map<string, number>, counts: ReadonlyMap<string, number>): void {
  for (const [name, count] of counts) totals.set(name, (totals.get(name) ?? 0) + count);
}

function pick(steps: readonly Step[], indexes: readonly number[]): Step[] {
  return indexes.flatMap((index) => steps[index] ?? []);
}

function describe(steps: readonly Step[], { at, what, apache, picket }: Difference): string {
  const done = steps.slice(0, at + 1).map(stepText);
  const lines = [...done, `differs: ${what}`];
  const count = Math.max(apache.length, picket.length);
  for (let i = 0; i < count; i += 1) {
    if (apache[i] === picket[i] && count > 12) continue;
    lines.push(`  Apache: ${apache[i] ?? '-'}`, `  Picket: ${picket[i] ?? '-'}`);
  }
  return lines.map((line) => (line.length > 600 ? `${line.slice(0, 600)}...` : line)).join('\n');
}
