/** Formats the fault policy and the power supply signals for display. */
import type { BoardFacts } from '../../node/core/boards/board-facts.ts';
import type { FaultRow } from './fault-table.ts';
import type { BoardState, Finding, SignalName } from './signal.ts';

/** Returns the table cells of a rule: its signal, limit, required duration and action. */
export function formatPolicyRow(row: FaultRow): string[] {
  const { signal, limitText, badMs, withinMs } = row;
  return [signal, limitText, `${time(badMs)} in ${time(withinMs)}`, formatAction(row)];
}

/** Describes the action as a verb phrase whose subject is the server: `transfers leadership`. */
export function formatAction(
  found: Pick<Finding, 'action' | 'asksFirst' | 'holdsSnapshots'>,
): string {
  const { action, asksFirst, holdsSnapshots } = found;
  if (action === 'halt') return asksFirst ? 'halts if it is safe to take down' : 'halts';
  const text = action === 'observe' ? 'observes it (log only)' : 'transfers leadership';
  return holdsSnapshots ? `${text}, holds snapshots` : text;
}

function time(ms: number): string {
  return ms % 60_000 === 0 ? `${ms / 60_000} min` : `${ms / 1000} s`;
}

const SUPPLY: readonly (readonly [signal: SignalName, word: string])[] = [
  ['voltage', 'voltage'],
  ['inputVoltage', 'input'],
  ['mains', 'mains'],
  ['battery', 'battery'],
  ['poe', 'PoE'],
];

/** For example `voltage good, battery 80 %`. Empty if the board has no such sensor. */
export function supplyFact(state: BoardState | null): BoardFacts {
  const known = SUPPLY.flatMap(([signal, label]) => {
    const reading = state?.readings.get(signal);
    return reading?.state === 'known' ? [`${label} ${reading.text}`] : [];
  });
  return known.length === 0 ? {} : { supply: known.join(', ') };
}
