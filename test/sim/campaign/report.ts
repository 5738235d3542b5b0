/** A campaign's totals, for the progress line, the summary and `--json`. */
import { COVERAGE_EVENTS } from '../checkers/coverage.ts';
import type { Plan } from '../plan.ts';
import type { Verdict } from './verdict.ts';

export interface Failure {
  readonly seed: number;
  readonly rule: string;
  readonly text: string;
}

export class CampaignReport {
  seeds = 0;
  simulatedMs = 0;
  operations = 0;
  committed = 0;
  readonly faults = new Map<string, number>();
  /** Coverage counts by event. Includes zero counts, which show what was not tested. */
  readonly sightings = new Map<string, number>(COVERAGE_EVENTS.map((name) => [name, 0]));
  readonly failures: Failure[] = [];
  private readonly startMs: number;

  constructor(startMs: number) {
    this.startMs = startMs;
  }

  record(plan: Plan, verdict: Verdict): void {
    this.seeds += 1;
    this.simulatedMs += verdict.simulatedMs;
    this.operations += verdict.operations;
    this.committed += verdict.committed;
    add(this.faults, verdict.faults);
    add(this.sightings, verdict.sightings);
    if (verdict.violation !== null) this.failures.push({ seed: plan.seed, ...verdict.violation });
  }

  /** The one-line progress report. */
  line(nowMs: number): string {
    const { seconds, simulatedMinutes, rate } = this.computeTotals(nowMs);
    return (
      `${this.seeds} seeds, ${simulatedMinutes.toFixed(1)} cluster-minutes in ` +
      `${seconds.toFixed(0)} s (${rate.toFixed(0)} per minute), ${this.faultCount} faults, ` +
      `${this.failures.length} failures`
    );
  }

  summary(nowMs: number): string {
    return (
      `${this.line(nowMs)}\n` +
      `${this.operations} operations, ${this.committed} transactions committed\n` +
      `faults: ${formatCounts(this.faults)}\nseen: ${formatCounts(this.sightings)}`
    );
  }

  json(nowMs: number): string {
    const { seeds, operations, committed, failures } = this;
    const faults = Object.fromEntries(this.faults);
    const sightings = Object.fromEntries(this.sightings);
    const computeTotals = this.computeTotals(nowMs);
    const report = { seeds, ...computeTotals, operations, committed, faults, sightings, failures };
    return `${JSON.stringify(report, null, 2)}\n`;
  }

  private get faultCount(): number {
    let count = 0;
    for (const times of this.faults.values()) count += times;
    return count;
  }

  private computeTotals(nowMs: number) {
    const seconds = (nowMs - this.startMs) / 1000;
    const simulatedMinutes = this.simulatedMs / 60_000;
    return { seconds, simulatedMinutes, rate: (simulatedMinutes / seconds) * 60 };
  }
}

function add(sum: Map<string, number>, counts: Readonly<Record<string, number>>): void {
  for (const [name, times] of Object.entries(counts)) sum.set(name, (sum.get(name) ?? 0) + times);
}

function formatCounts(counts: ReadonlyMap<string, number>): string {
  return [...counts].map(([name, times]) => `${name} ${times}`).join(', ');
}
