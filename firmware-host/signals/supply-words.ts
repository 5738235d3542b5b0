/** Summarizes a board's power supply signals for display. */
import type { BoardFacts } from '../../node/core/boards/board-facts.ts';
import type { BoardState, SignalName } from './signal.ts';

const SUPPLY: readonly (readonly [signal: SignalName, word: string])[] = [
  ['voltage', 'voltage'],
  ['inputVoltage', 'input'],
  ['mains', 'mains'],
  ['battery', 'battery'],
  ['poe', 'PoE'],
];

/** For example `voltage good, battery 80 %`. Empty if the board has no such sensor. */
export function supplyFact(state: BoardState | null): BoardFacts {
  const known = SUPPLY.flatMap(([signal, word]) => {
    const reading = state?.readings.get(signal);
    return reading?.state === 'known' ? [`${word} ${reading.text}`] : [];
  });
  return known.length === 0 ? {} : { supply: known.join(', ') };
}
