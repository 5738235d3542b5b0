/**
 * Applies the rules of `fault-table.ts` to a board's readings. A single bad reading never triggers
 * a rule: at least three are needed. An unknown reading neither starts nor clears a finding. The
 * caller supplies the timestamps, so servers, the host agent and simulations can all use it.
 */
import { ACTIONS, mayHalt } from './fault-rules.ts';
import { type FaultRow, faultTable, LIMITS, type PolicyOptions } from './fault-table.ts';
import {
  ALARM_CONFIRMED,
  type Finding,
  READING_EXPIRES_MS,
  type Reading,
  type SignalName,
  type UpsAlarm,
} from './signal.ts';

type Readings = ReadonlyMap<SignalName, Reading>;

export class FaultPolicy {
  readonly rows: readonly FaultRow[];
  private readonly states: readonly RuleState[];
  /** An alarm does not depend on the model's limits, so it also applies on unknown boards. */
  private readonly heedsAlarms: boolean;
  private readonly lastKnown = new Map<SignalName, { reading: Reading; atMs: number }>();
  private alarm: Finding | undefined;

  constructor(options: PolicyOptions) {
    this.rows = faultTable(options);
    this.states = this.rows.map((row) => new RuleState(row));
    this.heedsAlarms = !options.rules.isTrial && mayHalt(options.rules, 'battery');
  }

  /**
   * `readings` holds only the new readings, and `alarm` is the current UPS alarm. Returns one
   * finding per bad signal, the most severe first.
   */
  evaluate(nowMs: number, readings: Readings, alarm?: UpsAlarm): Finding[] {
    for (const [signal, reading] of readings) {
      if (reading.state === 'known') this.lastKnown.set(signal, { reading, atMs: nowMs });
    }
    const current = this.current(nowMs);
    for (const state of this.states) state.take(nowMs, readings.get(state.row.signal), current);
    this.alarm = alarm && this.heedsAlarms ? findingOfAlarm(alarm, nowMs) : undefined;
    const confirmed = this.alarm && (alarm?.count ?? 0) >= ALARM_CONFIRMED ? [this.alarm] : [];
    return merged([...confirmed, ...this.states.flatMap((state) => state.found(current) ?? [])]);
  }

  /** Returns any single current reading that, if it persisted, would halt without permission. */
  critical(nowMs: number): Finding | undefined {
    const current = this.current(nowMs);
    const row = this.rows.find(
      (it) => it.action === 'halt' && !it.asksFirst && sideOf(it, current) === 'bad',
    );
    return row === undefined ? this.alarm : findingOf(row, nowMs, textOf(current.get(row.signal)));
  }

  /**
   * Call when the server restarts after halting for this signal. The signal counts as bad until it
   * has been good for long enough. By itself, this only degrades the board.
   */
  resume(signal: SignalName, reason: string, nowMs: number): void {
    const state = this.states.find(({ row }) => row.signal === signal && row.action === 'degrade');
    if (state !== undefined) state.finding = { ...findingOf(state.row, nowMs, ''), reason };
  }

  /** Returns the first finding that each signal would produce if the readings stayed the same. */
  wouldFind(nowMs: number, readings: Readings): Finding[] {
    const next = new Map<SignalName, FaultRow>();
    for (const row of this.rows) {
      const other = next.get(row.signal);
      if (sideOf(row, readings) !== 'bad' || (other !== undefined && other.badMs <= row.badMs)) {
        continue;
      }
      next.set(row.signal, row);
    }
    const rows = [...next.values()];
    const found = rows.map((row) => findingOf(row, nowMs, textOf(readings.get(row.signal))));
    return merged(this.alarm === undefined ? found : [...found, this.alarm]);
  }

  /** The last known reading of each signal, unless it has expired. */
  private current(nowMs: number): Readings {
    const current = new Map<SignalName, Reading>();
    for (const [signal, { reading, atMs }] of this.lastKnown) {
      if (nowMs - atMs < READING_EXPIRES_MS) current.set(signal, reading);
    }
    return current;
  }
}

/** `between` is the hysteresis band: not bad, but too poor to clear a finding. Null is unknown. */
type Side = 'bad' | 'between' | 'good' | null;

/** An interval during which a signal was bad. */
interface Span {
  readonly fromMs: number;
  readonly toMs: number;
  readonly countsMs: number;
}

/** The state of one rule. Each reading applies until the next one. */
class RuleState {
  finding: Finding | null = null;
  readonly row: FaultRow;
  private last: { readonly side: Side; readonly atMs: number } = { side: null, atMs: 0 };
  private bad: Span[] = [];
  private badText = '';
  private goodMs = 0;

  constructor(row: FaultRow) {
    this.row = row;
  }

  found(current: Readings): Finding | null {
    const { finding, row, last } = this;
    if (finding === null) return null;
    const reason = this.reasonNow(finding, current);
    const ending = last.side === 'good' ? { endsInMs: row.goodMs - this.goodMs } : {};
    return { ...finding, reason, isBadNow: last.side === 'bad', ...ending };
  }

  private reasonNow({ reason }: Finding, current: Readings): string {
    const { row } = this;
    const side = sideOf(row, current);
    if (side === null) return `${reason} (last reading; the sensor no longer responds)`;
    if (row.recoveredOf === undefined) return reason;
    const text = textOf(current.get(row.signal));
    return side === 'bad' ? row.reasonOf(text) : row.recoveredOf(text);
  }

  /** Applies a new reading. The `onlyWith` signal may come from an earlier poll. */
  take(nowMs: number, reading: Reading | undefined, current: Readings): void {
    if (reading === undefined) return;
    const { badMs, withinMs, goodMs } = this.row;
    const side = sideOf(this.row, current, reading);
    const { side: before, atMs: fromMs } = this.last;
    this.last = { side, atMs: nowMs };
    if (side === null) return;
    if (side === 'bad') this.badText = textOf(reading);
    // One reading counts for at most half of `badMs`, even if the next one comes late.
    if (before === 'bad') {
      this.bad.push({ fromMs, toMs: nowMs, countsMs: Math.min(nowMs - fromMs, badMs / 2) });
    }
    if (side !== 'good') this.goodMs = 0;
    else if (before === 'good') this.goodMs += Math.min(nowMs - fromMs, goodMs / 2);
    if (this.finding !== null && this.goodMs >= goodMs) {
      this.finding = null;
      this.bad = [];
    }
    if (this.bad.length === 0) return;
    this.bad = this.bad.filter(({ toMs }) => toMs > nowMs - withinMs);
    const totalMs = this.bad.reduce((sum, { countsMs }) => sum + countsMs, 0);
    if (this.finding !== null || totalMs < badMs) return;
    this.finding = findingOf(this.row, this.bad[0]?.fromMs ?? nowMs, this.badText);
  }
}

function sideOf(row: FaultRow, readings: Readings, reading = readings.get(row.signal)): Side {
  if (row.onlyWith !== undefined) {
    const other = readings.get(row.onlyWith);
    if (other?.state !== 'known') return null;
    if (!isBad(row.onlyWith, other.value)) return 'good';
  }
  if (reading?.state !== 'known') return null;
  const over = row.bad === 'above' ? reading.value - row.limit : row.limit - reading.value;
  if (over >= 0) return 'bad';
  return over < -row.slack ? 'good' : 'between';
}

function isBad(signal: SignalName, value: number): boolean {
  const { bad, limit } = LIMITS[signal];
  return bad === 'above' ? value >= limit : value <= limit;
}

function textOf(reading: Reading | undefined): string {
  return reading?.state === 'known' ? reading.text : '';
}

function findingOf(row: FaultRow, sinceMs: number, text: string): Finding {
  const { signal, action, asksFirst, holdsSnapshots } = row;
  const reason = row.reasonOf(text);
  return { signal, action, asksFirst, holdsSnapshots, reason, sinceMs, isBadNow: true };
}

function findingOfAlarm({ reason }: UpsAlarm, sinceMs: number): Finding {
  const effect = { action: 'halt', asksFirst: false, holdsSnapshots: false } as const;
  return { signal: 'battery', ...effect, reason, sinceMs, isBadNow: true };
}

/** Merges the findings of each signal into one, and sorts them by descending severity. */
function merged(found: readonly Finding[]): Finding[] {
  const bySignal = new Map<SignalName, Finding>();
  for (const finding of found) {
    const other = bySignal.get(finding.signal) ?? finding;
    const { endsInMs: _ofOneRow, ...moreSevere } =
      severity(finding) > severity(other) ? finding : other;
    const endsInMs = Math.max(finding.endsInMs ?? Infinity, other.endsInMs ?? Infinity);
    bySignal.set(finding.signal, {
      ...moreSevere,
      ...(endsInMs === Infinity ? {} : { endsInMs }),
      holdsSnapshots: finding.holdsSnapshots || other.holdsSnapshots,
      sinceMs: Math.min(finding.sinceMs, other.sinceMs),
    });
  }
  return [...bySignal.values()].sort((a, b) => severity(b) - severity(a));
}

/** Halting without permission is more severe than halting with it. */
function severity({ action, asksFirst }: Finding): number {
  return ACTIONS.indexOf(action) + (action === 'halt' && !asksFirst ? 1 : 0);
}
