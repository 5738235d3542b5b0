/** What the signals of a board say about its power supply, in a few words for people. */
import type { BoardFacts } from '../../node/core/boards/board-facts.ts';
import type { BoardState, SignalName } from './signal.ts';

const SUPPLY: readonly (readonly [signal: SignalName, word: string])[] = [
  ['voltage', 'voltage'],
  ['inputVoltage', 'input'],
  ['mains', 'mains'],
  ['battery', 'battery'],
  ['poe', 'PoE'],
];

/** `voltage good, battery 80 %`; no fact where the board has no such sensor. */
export function supplyFact(state: BoardState | null): BoardFacts {
  const known = SUPPLY.flatMap(([signal, word]) => {
    const reading = state?.readings.get(signal);
    return reading?.state === 'known' ? [`${word} ${reading.text}`] : [];
  });
  return known.length === 0 ? {} : { supply: known.join(', ') };
}
