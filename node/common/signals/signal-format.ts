/** Formats the fault policy and the power supply signals for display. */
import type { BoardFacts } from '../../core/boards/board-facts.ts';
import type { FaultRow } from './fault-table.ts';
import type { BoardState, Finding, SignalName } from './signal.ts';

/** Returns the table cells of a rule: its signal, limit, required duration and action. */
export function formatPolicyRow(row: FaultRow): string[] {
  const { signal, limitText, badMs, windowMs } = row;
  const duration = `${formatInterval(badMs)} in ${formatInterval(windowMs)}`;
  return [signal, limitText, duration, formatAction(row)];
}

/** Describes the action as a verb phrase whose subject is the server: `transfers leadership`. */
export function formatAction({ action, asksFirst }: Pick<Finding, 'action' | 'asksFirst'>): string {
  if (action === 'halt') {
    return asksFirst ? 'halts if the others can tolerate another failure' : 'halts';
  }
  return action === 'observe' ? 'only logs the fault' : 'transfers leadership';
}

function formatInterval(ms: number): string {
  return ms % 60_000 === 0 ? `${ms / 60_000} min` : `${ms / 1000} s`;
}

const SUPPLY_LABELS: readonly (readonly [signal: SignalName, label: string])[] = [
  ['voltage', 'voltage'],
  ['inputVoltage', 'input'],
  ['mains', 'mains'],
  ['battery', 'battery'],
  ['poe', 'PoE'],
];

/** The `supply` status text, such as `voltage good, battery 80 %`; absent without such sensors. */
export function describePowerSupply(state: BoardState | null): BoardFacts {
  const parts = SUPPLY_LABELS.flatMap(([signal, label]) => {
    const reading = state?.readings.get(signal);
    return reading?.state === 'known' ? [`${label} ${reading.text}`] : [];
  });
  return parts.length === 0 ? {} : { supply: parts.join(', ') };
}
