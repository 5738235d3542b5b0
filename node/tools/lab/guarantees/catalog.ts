/** The guarantees that any scenario with boards can list, regardless of its workload. */

import { parseTime } from '../scenario/times.ts';
import { formatSuggestion, quote, ScenarioValueError } from '../scenario/value-error.ts';
import type { Workload } from '../workload.ts';

export const Guarantee = {
  recovery: 'the boards recover',
  sameData: 'all boards hold the same data',
  oneLeader: 'each epoch has one leader',
  noCrash: 'no peer crashes',
  writesContinue: 'writes go on during the fault',
  newLeader: 'another board takes the lead',
  minority: 'a minority acknowledges no write',
  sessions: 'no session expires',
  noElection: 'no election takes place',
  powerCut: 'acknowledged writes survive a power cut',
  standby: 'a standby replaces each failed voter',
} as const;

/** Each of these is followed by a duration. */
export const TimedGuarantee = {
  pause: 'writes pause for at most',
  repair: 'damaged data is repaired within',
} as const;

/** Shorthand for the workload's guarantees plus those that must hold under any fault. */
export const DEFAULT_GUARANTEES = 'the usual promises';

const BASE_GUARANTEES = [
  Guarantee.sameData,
  Guarantee.oneLeader,
  Guarantee.noCrash,
  Guarantee.recovery,
];

/** The guarantees that a sentence in a scenario file expands to. */
export function expandGuarantees(
  sentence: string,
  { guarantees, expectedToBreak = [], isModel, writesRarely }: Workload,
): readonly string[] {
  const defaults = guarantees.filter((guarantee) => !expectedToBreak.includes(guarantee));
  if (sentence === DEFAULT_GUARANTEES)
    return isModel ? defaults : [...defaults, ...BASE_GUARANTEES];
  const isPauseLimit = !isModel && parseLimit(sentence, TimedGuarantee.pause) !== undefined;
  const isElectionLimit = !isModel && parseElectionLimit(sentence) !== undefined;
  if (
    writesRarely &&
    (isPauseLimit ||
      isElectionLimit ||
      sentence === Guarantee.writesContinue ||
      sentence === Guarantee.minority)
  )
    throw new ScenarioValueError(
      `this workload does not write continuously; remove ${quote(sentence)}, or use ` +
        '"workload: mixed"',
    );
  if (isPauseLimit || isElectionLimit) return [sentence];
  if (!isModel && parseLimit(sentence, TimedGuarantee.repair) !== undefined) return [sentence];
  const limit = /\d[\d.]* ?[a-z]+$/.exec(sentence)?.[0] ?? '2s';
  const timed = Object.values(TimedGuarantee).map((start) => `${start} ${limit}`);
  const elections = `at most ${/\d+/.exec(sentence)?.[0] ?? 2} elections take place`;
  const candidates = isModel
    ? guarantees
    : [...guarantees, ...Object.values(Guarantee), ...timed, elections];
  const guarantee = candidates.find((it) => it.toLowerCase() === sentence);
  if (guarantee !== undefined) return [guarantee];
  throw new ScenarioValueError(
    `${quote(sentence)} is not a guarantee of this workload; ` +
      formatSuggestion(sentence, [DEFAULT_GUARANTEES, ...candidates]),
  );
}

/** The duration after `start`; undefined for other guarantees. */
export function parseLimit(guarantee: string, start: string): number | undefined {
  return guarantee.startsWith(`${start} `)
    ? parseTime(guarantee.slice(start.length + 1))
    : undefined;
}

/** The number of elections that a guarantee allows; undefined for other guarantees. */
export function parseElectionLimit(guarantee: string): number | undefined {
  if (guarantee === Guarantee.noElection) return 0;
  const [, count] = /^at most (\S+) elections? takes? place$/.exec(guarantee) ?? [];
  if (count === undefined) return undefined;
  if (/^\d+$/.test(count)) return Number(count);
  throw new ScenarioValueError(
    `the number of elections is ${quote(count)}; write a whole number, such as 2`,
  );
}
