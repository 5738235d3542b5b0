/**
 * Applies the rules of `fault-table.ts` to a board's readings. A rule that triggers produces a
 * finding: a confirmed fault and its action. A sensor needs three readings to trigger one. An
 * unknown reading neither starts nor clears a finding. The caller supplies the timestamps, so
 * servers, the host agent and simulations can all use it.
 */
import { ACTIONS, mayHalt } from './fault-rules.ts';
import { buildFaultTable, type FaultRow, LIMITS, type PolicyOptions } from './fault-table.ts';
import type { Trips } from './heat-limits.ts';
import {
  ALARM_CONFIRM_COUNT,
  type Finding,
  READING_EXPIRES_MS,
  type Reading,
  type SignalName,
  type UpsAlarm,
} from './signal.ts';

type Readings = ReadonlyMap<SignalName, Reading>;

export class FaultPolicy {
  rows: readonly FaultRow[];
  options: PolicyOptions;
  private states: readonly RuleState[];
  /** Whether a UPS alarm halts the server. Unlike rules, alarms act on any machine. */
  private readonly honorsAlarms: boolean;
  private readonly lastKnown = new Map<SignalName, { reading: Reading; atMs: number }>();
  private alarm: Finding | undefined;

  constructor(options: PolicyOptions) {
    this.options = options;
    this.rows = buildFaultTable(options);
    this.states = this.rows.map((row) => new RuleState(row));
    this.honorsAlarms = !options.rules.isTrial && mayHalt(options.rules, 'battery');
  }

  /** Pass only new readings. Returns one finding per bad signal, the most severe first. */
  evaluate(nowMs: number, readings: Readings, alarm?: UpsAlarm): Finding[] {
    for (const [signal, reading] of readings) {
      if (reading.state === 'known') this.lastKnown.set(signal, { reading, atMs: nowMs });
    }
    const current = this.current(nowMs);
    for (const state of this.states)
      state.applyReading(nowMs, readings.get(state.row.signal), current);
    this.alarm = alarm && this.honorsAlarms ? createAlarmFinding(alarm, nowMs) : undefined;
    const confirmed = this.alarm && (alarm?.count ?? 0) >= ALARM_CONFIRM_COUNT ? [this.alarm] : [];
    return mergeFindings([
      ...confirmed,
      ...this.states.flatMap((state) => state.currentFinding(current) ?? []),
    ]);
  }

  /** Finds a reading that, if sustained, would halt the server without the leader's permission. */
  findCriticalFault(nowMs: number): Finding | undefined {
    const current = this.current(nowMs);
    const row = this.rows.find(
      (it) => it.action === 'halt' && !it.asksFirst && classify(it, current) === 'bad',
    );
    return row === undefined
      ? this.alarm
      : createFinding(row, nowMs, textOf(current.get(row.signal)));
  }

  /**
   * Call when the server restarts after halting for this signal. The board counts as degraded until
   * the signal has been good for long enough. Only new bad readings can halt the server again.
   */
  resume(signal: SignalName, reason: string, nowMs: number): void {
    const state = this.states.find(({ row }) => row.signal === signal && row.action === 'degrade');
    if (state !== undefined) state.finding = { ...createFinding(state.row, nowMs, ''), reason };
  }

  /** Ends the findings that depend on a signal, because no reading can clear them any more. */
  forget(signal: SignalName): void {
    for (const state of this.states) {
      if (state.row.signal === signal || state.row.onlyWith === signal) state.clear();
    }
  }

  /** For a sensor that is found late, or a reading from another zone. Rules keep their state. */
  setTrips(trips: Trips): void {
    if (trips === this.options.trips) return;
    this.options = { ...this.options, trips };
    this.rows = buildFaultTable(this.options);
    const keyOf = ({ signal, action, badMs }: FaultRow): string => `${signal} ${action} ${badMs}`;
    const states = new Map(this.states.map((state) => [keyOf(state.row), state]));
    this.states = this.rows.map((row) => {
      const state = states.get(keyOf(row)) ?? new RuleState(row);
      state.row = row;
      return state;
    });
  }

  /** Returns the earliest finding that each signal would produce if its reading stayed the same. */
  predictFindings(nowMs: number, readings: Readings): Finding[] {
    const next = new Map<SignalName, FaultRow>();
    for (const row of this.rows) {
      const other = next.get(row.signal);
      if (classify(row, readings) !== 'bad' || (other !== undefined && other.badMs <= row.badMs)) {
        continue;
      }
      next.set(row.signal, row);
    }
    const rows = [...next.values()];
    const findings = rows.map((row) => createFinding(row, nowMs, textOf(readings.get(row.signal))));
    return mergeFindings(this.alarm === undefined ? findings : [...findings, this.alarm]);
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
type Zone = 'bad' | 'between' | 'good' | null;

/** An interval during which a signal was bad. */
interface Span {
  readonly fromMs: number;
  readonly toMs: number;
  readonly weightMs: number;
}

/** An operation that takes this many times the limit is a fault by itself. */
const STALL_FACTOR = 10;

/** The state of one rule. A signal is assumed to keep its value until the next reading. */
class RuleState {
  finding: Finding | null = null;
  row: FaultRow;
  private last: { readonly zone: Zone; readonly atMs: number } = { zone: null, atMs: 0 };
  private badSpans: Span[] = [];
  private badText = '';
  private badValue = 0;
  private goodMs = 0;

  constructor(row: FaultRow) {
    this.row = row;
  }

  clear(): void {
    this.finding = null;
    this.badSpans = [];
  }

  currentFinding(current: Readings): Finding | null {
    const { finding, row, last } = this;
    if (finding === null) return null;
    const reason = this.currentReason(finding, current);
    const expiry = last.zone === 'good' ? { endsInMs: row.goodMs - this.goodMs } : {};
    return { ...finding, reason, isBadNow: last.zone === 'bad', ...expiry };
  }

  private currentReason({ reason }: Finding, current: Readings): string {
    const { row } = this;
    const zone = classify(row, current);
    if (zone === null) return `${reason} (last reading; the sensor no longer responds)`;
    if (row.formatRecovered === undefined) return reason;
    const text = textOf(current.get(row.signal));
    return zone === 'bad' ? row.formatReason(text) : row.formatRecovered(text);
  }

  /** Applies a new reading. `current` supplies the rule's `onlyWith` signal, which may be older. */
  applyReading(nowMs: number, reading: Reading | undefined, current: Readings): void {
    if (reading === undefined) return;
    const { badMs, windowMs, goodMs } = this.row;
    const zone = classify(this.row, current, reading);
    const { zone: previousZone, atMs: fromMs } = this.last;
    this.last = { zone, atMs: nowMs };
    if (zone === null) return;
    if (zone === 'bad') this.badText = textOf(reading);
    const { stallReason } = this.row;
    if (stallReason !== undefined) {
      if (zone === 'bad' && reading.state === 'known')
        this.countOperation(nowMs, reading.value, previousZone, stallReason);
    } else if (previousZone === 'bad') {
      // One reading counts for at most half of `badMs`, even if the next one comes late.
      this.badSpans.push({ fromMs, toMs: nowMs, weightMs: Math.min(nowMs - fromMs, badMs / 2) });
    }
    if (zone !== 'good') this.goodMs = 0;
    else if (previousZone === 'good') this.goodMs += Math.min(nowMs - fromMs, goodMs / 2);
    if (this.finding !== null && this.goodMs >= goodMs) this.clear();
    if (this.badSpans.length === 0) return;
    this.badSpans = this.badSpans.filter(({ toMs }) => toMs > nowMs - windowMs);
    const totalMs = this.badSpans.reduce((sum, { weightMs }) => sum + weightMs, 0);
    if (this.finding !== null || totalMs < badMs) return;
    this.finding = createFinding(this.row, this.badSpans[0]?.fromMs ?? nowMs, this.badText);
  }

  private countOperation(
    nowMs: number,
    durationMs: number,
    previousZone: Zone,
    stallReason: (text: string) => string,
  ): void {
    const { row } = this;
    const fromMs = nowMs - durationMs;
    const isSame = previousZone === 'bad' && durationMs > this.badValue;
    this.badValue = durationMs;
    if (isSame) this.badSpans.pop();
    this.badSpans.push({ fromMs, toMs: nowMs, weightMs: row.badMs / 2 });
    const isStall = durationMs >= STALL_FACTOR * row.limit;
    if (this.finding === null && !isStall) return;
    const reason = (isStall ? stallReason : row.formatReason)(this.badText);
    this.finding = { ...(this.finding ?? createFinding(row, fromMs, '')), reason };
  }
}

function classify(row: FaultRow, readings: Readings, reading = readings.get(row.signal)): Zone {
  if (row.onlyWith !== undefined) {
    const other = readings.get(row.onlyWith);
    if (other?.state !== 'known') return null;
    if (!isBad(row.onlyWith, other.value)) return 'good';
  }
  if (reading?.state !== 'known') return null;
  const excess = row.bad === 'above' ? reading.value - row.limit : row.limit - reading.value;
  if (excess >= 0) return 'bad';
  return excess < -row.hysteresis ? 'good' : 'between';
}

function isBad(signal: SignalName, value: number): boolean {
  const { bad, limit } = LIMITS[signal];
  return bad === 'above' ? value >= limit : value <= limit;
}

function textOf(reading: Reading | undefined): string {
  return reading?.state === 'known' ? reading.text : '';
}

function createFinding(row: FaultRow, sinceMs: number, text: string): Finding {
  const { signal, action, asksFirst } = row;
  const reason = row.formatReason(text);
  return { signal, action, asksFirst, reason, sinceMs, isBadNow: true };
}

function createAlarmFinding({ reason }: UpsAlarm, sinceMs: number): Finding {
  const effect = { action: 'halt', asksFirst: false } as const;
  return { signal: 'battery', ...effect, reason, sinceMs, isBadNow: true };
}

/** Merges the findings of each signal into one, and sorts them by descending severity. */
function mergeFindings(findings: readonly Finding[]): Finding[] {
  const bySignal = new Map<SignalName, Finding>();
  for (const finding of findings) {
    const other = bySignal.get(finding.signal) ?? finding;
    const { endsInMs: _endsInMs, ...moreSevere } =
      severity(finding) > severity(other) ? finding : other;
    const endsInMs = Math.max(finding.endsInMs ?? Infinity, other.endsInMs ?? Infinity);
    bySignal.set(finding.signal, {
      ...moreSevere,
      ...(endsInMs === Infinity ? {} : { endsInMs }),
      sinceMs: Math.min(finding.sinceMs, other.sinceMs),
    });
  }
  return [...bySignal.values()].sort((a, b) => severity(b) - severity(a));
}

/** A halt that needs no permission from the leader is more severe than one that does. */
function severity({ action, asksFirst }: Finding): number {
  return ACTIONS.indexOf(action) + (action === 'halt' && !asksFirst ? 1 : 0);
}
