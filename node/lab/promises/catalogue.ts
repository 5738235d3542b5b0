/** The guarantees that any scenario with boards can list, regardless of its workload. */
import { Mistake, quote, suggestion } from '../scenario/mistake.ts';
import { parseTime } from '../scenario/times.ts';
import type { Workload } from '../workload.ts';

export const Promised = {
  recovery: 'the boards recover',
  sameData: 'all boards hold the same data',
  oneLeader: 'each epoch has one leader',
  noCrash: 'no peer crashes',
  writesGoOn: 'writes go on during the fault',
  newLeader: 'another board takes the lead',
  minority: 'a minority acknowledges no write',
  sessions: 'no session expires',
  powerCut: 'acknowledged writes survive a power cut',
} as const;

/** Shorthand for the workload's guarantees plus those that must hold under any fault. */
export const USUAL = 'the usual promises';

const ALWAYS = [Promised.sameData, Promised.oneLeader, Promised.noCrash, Promised.recovery];

/** The guarantees that a sentence in a scenario file expands to. */
export function promisesNamed(
  sentence: string,
  { promises, meantToBreak = [], isModel, writesSeldom }: Workload,
): readonly string[] {
  const usual = promises.filter((promise) => !meantToBreak.includes(promise));
  if (sentence === USUAL) return isModel ? usual : [...usual, ...ALWAYS];
  const isPause = !isModel && pauseLimitOf(sentence) !== undefined;
  if (
    writesSeldom &&
    (isPause || sentence === Promised.writesGoOn || sentence === Promised.minority)
  )
    throw new Mistake(
      `this workload does not write continuously; remove ${quote(sentence)}, or use ` +
        '"workload: mixed"',
    );
  if (isPause) return [sentence];
  const pause = `writes pause for at most ${/\d[\d.]* ?[a-z]+$/.exec(sentence)?.[0] ?? '2s'}`;
  const known = isModel ? promises : [...promises, ...Object.values(Promised), pause];
  const promise = known.find((it) => it.toLowerCase() === sentence);
  if (promise !== undefined) return [promise];
  throw new Mistake(
    `${quote(sentence)} is not a guarantee of this workload; ` +
      suggestion(sentence, [USUAL, ...known]),
  );
}

/** The limit in "writes pause for at most ..."; undefined for other guarantees. */
export function pauseLimitOf(promise: string): number | undefined {
  const [, time] = /^writes pause for at most (.+)$/.exec(promise) ?? [];
  return time === undefined ? undefined : parseTime(time);
}
