/** The guarantees that any scenario with boards can list, regardless of its workload. */

import { parseTime } from '../scenario/times.ts';
import { quote, ScenarioValueError, suggestion } from '../scenario/value-error.ts';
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
  powerCut: 'acknowledged writes survive a power cut',
} as const;

/** Shorthand for the workload's guarantees plus those that must hold under any fault. */
export const DEFAULT_GUARANTEES = 'the usual promises';

const ALWAYS = [Guarantee.sameData, Guarantee.oneLeader, Guarantee.noCrash, Guarantee.recovery];

/** The guarantees that a sentence in a scenario file expands to. */
export function expandGuarantees(
  sentence: string,
  { guarantees, expectedToBreak = [], isModel, writesRarely }: Workload,
): readonly string[] {
  const defaults = guarantees.filter((promise) => !expectedToBreak.includes(promise));
  if (sentence === DEFAULT_GUARANTEES) return isModel ? defaults : [...defaults, ...ALWAYS];
  const isPause = !isModel && pauseLimitOf(sentence) !== undefined;
  if (
    writesRarely &&
    (isPause || sentence === Guarantee.writesContinue || sentence === Guarantee.minority)
  )
    throw new ScenarioValueError(
      `this workload does not write continuously; remove ${quote(sentence)}, or use ` +
        '"workload: mixed"',
    );
  if (isPause) return [sentence];
  const pause = `writes pause for at most ${/\d[\d.]* ?[a-z]+$/.exec(sentence)?.[0] ?? '2s'}`;
  const known = isModel ? guarantees : [...guarantees, ...Object.values(Guarantee), pause];
  const promise = known.find((it) => it.toLowerCase() === sentence);
  if (promise !== undefined) return [promise];
  throw new ScenarioValueError(
    `${quote(sentence)} is not a guarantee of this workload; ` +
      suggestion(sentence, [DEFAULT_GUARANTEES, ...known]),
  );
}

/** Parses the limit in "writes pause for at most ..."; returns undefined for other guarantees. */
export function pauseLimitOf(promise: string): number | undefined {
  const [, time] = /^writes pause for at most (.+)$/.exec(promise) ?? [];
  return time === undefined ? undefined : parseTime(time);
}
