/** Parses the step sentences of a scenario and maps them to faults. */
import { isTypo } from '../../../common/config/spelling.ts';
import type { BoardSpec } from '../boards/boards.ts';
import { parseAmount } from './amounts.ts';
import {
  type Action,
  type FaultStep,
  FIXED_SENTENCES,
  MINUTES_MAX,
  OPEN_STEP,
  type ReplaceStep,
} from './scenario.ts';
import { parseTarget } from './targets.ts';
import { parseTime, parseTimeRange } from './times.ts';
import { didYouMean, formatSuggestion, quote, ScenarioValueError } from './value-error.ts';

const CELSIUS_MAX = 125;
const CARD_DELAY_MS_MAX = 10_000;
const JITTER_MS_MAX = 1000;
const CLOCK_JUMP_MS_MAX = 3650 * 86_400_000;
const WORDS_MAX = 30;
const WAIT = /^wait (?:for )?([\d.-].*)$/;
const OPEN = new RegExp(`^${OPEN_STEP}(?: for (.+))?$`);
const GROW = /^grow the tree to (.+)$/;
const REPLACE = /^replace (.+) with (.+)$/;
/** Matches unsupported repair steps, to give a specific error. */
const REPAIR = /^(?:plug|replug|reconnect|start|resume|unfreeze|thaw|heal|restore|repair) /;

interface FaultSentence {
  readonly example: string;
  /** Named groups: `who` (the target), `other` (far side of a cut), `amount` (for `read`). */
  readonly pattern: RegExp;
  readonly read: (amount: string, boards: readonly BoardSpec[]) => FaultStep['createFault'];
  /** Repaired immediately, unless the sentence gives a duration. */
  readonly isMomentary?: true;
  /** Later steps could wait forever if the fault were still active. */
  readonly needsDuration?: true;
}

const FAULT_SENTENCES: readonly FaultSentence[] = [
  {
    example: 'unplug the leader',
    pattern: /^unplug (?<who>.+)$/,
    read: () => (sids) => ({ kind: 'power', sids }),
  },
  {
    example: 'pull the cable of the leader',
    pattern: /^pull the cables? of (?<who>.+)$/,
    read: () => (sids) => ({ kind: 'cable', sids }),
  },
  {
    example: 'cut the leader from the others',
    pattern: /^cut (?<who>.+?)(?: off)? from (?<other>.+)$/,
    read: () => (sids, others) => ({ kind: 'partition', groups: [sids, others] }),
  },
  {
    example: 'drop what the leader sends to the others',
    pattern: /^drop what (?<who>.+) sends? to (?<other>.+)$/,
    read: () => (from, to) => ({ kind: 'oneWay', from, to }),
  },
  {
    example: 'drop what the leader receives from the others',
    pattern: /^drop what (?<who>.+) receives? from (?<other>.+)$/,
    read: () => (to, from) => ({ kind: 'oneWay', from, to }),
  },
  {
    example: 'kill the leader',
    pattern: /^kill (?<who>.+)$/,
    read: () => (sids) => ({ kind: 'kill', sids }),
  },
  {
    example: 'freeze the leader',
    pattern: /^freeze (?<who>.+)$/,
    read: () => (sids) => ({ kind: 'hang', sids }),
  },
  {
    example: 'stop the leader',
    pattern: /^stop (?<who>.+)$/,
    read: () => (sids) => ({ kind: 'stop', sids }),
  },
  {
    example: 'restart the leader',
    pattern: /^restart (?<who>.+)$/,
    read: () => (sids) => ({ kind: 'stop', sids }),
    isMomentary: true,
  },
  {
    example: 'upgrade the leader',
    pattern: /^upgrade (?<who>.+)$/,
    read: () => (sids) => ({ kind: 'stop', sids, change: { program: 'this' } }),
    isMomentary: true,
  },
  {
    example: 'roll back the leader',
    pattern: /^roll back (?<who>.+)$/,
    read: (_amount, boards) => {
      if (!boards.some(({ program }) => program === 'other')) {
        throw new ScenarioValueError(
          'there is no version to roll back to; add "software: {board 1: other}"',
        );
      }
      return (sids) => ({ kind: 'stop', sids, change: { program: 'other' } });
    },
    isMomentary: true,
  },
  {
    example: 'heat the leader to 90 degrees',
    pattern: /^heat (?<who>.+) to (?<amount>\d+) ?(?:[°º]? ?c|degrees)$/,
    read: (amount) => {
      const celsius = requireAtMost(Number(amount), CELSIUS_MAX, `${CELSIUS_MAX} degrees`);
      return (sids) => ({ kind: 'heat', sids, celsius });
    },
  },
  {
    example: 'set the clock of the leader forward by 1h',
    pattern: /^set the clocks? of (?<who>.+) forward by (?<amount>.+)$/,
    read: (amount) => clockJump(amount, 1),
  },
  {
    example: 'set the clock of the leader back by 1h',
    pattern: /^set the clocks? of (?<who>.+) back by (?<amount>.+)$/,
    read: (amount) => clockJump(amount, -1),
  },
  {
    example: 'make the card of the leader read-only',
    pattern: /^make the cards? of (?<who>.+) read[- ]?only$/,
    read: () => (sids) => ({ kind: 'readOnlyCard', sids }),
  },
  {
    example: 'make the card of the leader forgetful',
    pattern: /^make the cards? of (?<who>.+) forgetful$/,
    read: () => (sids) => ({ kind: 'forgetfulCard', sids }),
  },
  {
    example: 'damage the data of the leader',
    pattern: /^damage the data of (?<who>.+)$/,
    read: () => (sids) => ({ kind: 'damage', sids }),
    isMomentary: true,
  },
  {
    example: 'slow the card of the leader by 200ms',
    pattern: /^slow (?:down )?the cards? of (?<who>.+) by (?<amount>.+)$/,
    read: (amount) => {
      const delayMs = requireAtMost(parseTime(amount), CARD_DELAY_MS_MAX, '10s');
      return (sids) => ({ kind: 'slowCard', sids, delayMs });
    },
  },
  {
    example: 'limit the card of the leader to 4MB/s',
    pattern: /^limit the cards? of (?<who>.+) to (?<amount>.+)$/,
    read: (amount) => {
      const bytesPerSecond = parseAmount(amount, 'card speed');
      return (sids) => ({ kind: 'cardRate', sids, bytesPerSecond });
    },
  },
  {
    example: 'keep the card of the leader busy for 7s',
    pattern: /^keep the cards? of (?<who>.+) busy$/,
    read: () => (sids) => ({ kind: 'busyCard', sids }),
    needsDuration: true,
  },
  {
    example: 'limit the link of the leader to 10Mbit/s',
    pattern: /^limit the links? of (?<who>.+) to (?<amount>.+)$/,
    read: (amount) => {
      const bytesPerSecond = parseAmount(amount, 'bandwidth');
      return (sids) => ({ kind: 'linkRate', sids, bytesPerSecond });
    },
  },
  {
    example: 'add 45ms of jitter to the link of the leader',
    pattern: /^add (?<amount>.+?)(?: of)? jitter to the links? of (?<who>.+)$/,
    read: (amount) => {
      const medianMs = requireAtMost(parseTime(amount), JITTER_MS_MAX, '1s');
      return (sids) => ({ kind: 'jitter', sids, medianMs });
    },
  },
];

export const STEP_EXAMPLES: readonly string[] = [
  'wait 2s',
  ...FIXED_SENTENCES,
  'replace the leader with board 4',
  'grow the tree to 20MB',
  OPEN_STEP,
  ...FAULT_SENTENCES.map(({ example }) => example),
];

/** `workloadSteps` lists the steps that the scenario's workload defines. */
export function parseAction(
  sentence: string,
  boards: readonly BoardSpec[],
  workloadSteps: readonly string[],
  isReal = false,
): Action {
  const workloadStep = workloadSteps.find((step) => step.toLowerCase() === sentence);
  if (workloadStep !== undefined) return { type: 'workload', sentence: workloadStep };
  const [, time] = WAIT.exec(sentence) ?? [];
  if (time !== undefined) return { type: 'wait', sentence, time: parseTimeRange(time) };
  if (boards.length === 0) {
    throw new ScenarioValueError(
      `${quote(sentence)} is not a step of this model; ` +
        formatSuggestion(sentence, ['wait 2s', ...workloadSteps]),
    );
  }
  const [isOpen, limit = `${MINUTES_MAX}m`] = OPEN.exec(sentence) ?? [];
  if (isOpen) return { type: OPEN_STEP, sentence, time: parseTimeRange(limit) };
  if (REPLACE.test(sentence)) return parseReplacement(sentence, boards);
  const [, size] = GROW.exec(sentence) ?? [];
  if (size !== undefined) return { type: 'grow', sentence, bytes: parseAmount(size, 'tree size') };
  const type = FIXED_SENTENCES.find((fixed) => fixed === sentence);
  return type === undefined
    ? parseFault(sentence, boards, workloadSteps, isReal)
    : { type, sentence };
}

function parseReplacement(sentence: string, boards: readonly BoardSpec[]): ReplaceStep {
  const [, who = '', replacement = ''] = REPLACE.exec(sentence) ?? [];
  const target = parseTarget(who, boards);
  if (target.length > 1) throw new ScenarioValueError('replace one board at a time');
  const [spare, other] = parseTarget(replacement, boards);
  if (typeof spare === 'number' && other === undefined && boards[spare - 1]?.isSpare)
    return { type: 'replace', sentence, target, spare };
  throw new ScenarioValueError(
    `${quote(replacement)} is not a spare; name one board that is listed under "spares"`,
  );
}

function parseFault(
  sentence: string,
  boards: readonly BoardSpec[],
  workloadSteps: readonly string[],
  isReal: boolean,
): FaultStep {
  const [, clause = sentence, duration] = /^(?!wait )(.+) for (.+)$/.exec(sentence) ?? [];
  for (const { pattern, read, isMomentary, needsDuration } of FAULT_SENTENCES) {
    const { who, other, amount = '' } = pattern.exec(clause)?.groups ?? {};
    if (who === undefined) continue;
    if (needsDuration && duration === undefined)
      throw new ScenarioValueError(`${quote(clause)} needs a duration; add one such as "for 7s"`);
    const time = duration ?? (isMomentary ? '0s' : undefined);
    const step: FaultStep = {
      type: 'fault',
      sentence,
      target: parseTarget(who, boards, isReal),
      other: other === undefined ? [] : parseTarget(other, boards, isReal),
      createFault: read(amount, boards),
      ...(time === undefined ? {} : { time: parseTimeRange(time) }),
    };
    const duplicateSid = step.other.find(
      (part) => typeof part === 'number' && step.target.includes(part),
    );
    if (duplicateSid === undefined) return step;
    throw new ScenarioValueError(
      `board ${duplicateSid} is on both sides of the cut; list it on one side only`,
    );
  }
  if (REPAIR.test(clause)) {
    const remedy = 'to end a fault, add a duration such as "for 3s", or write "repair everything"';
    throw new ScenarioValueError(`${quote(clause)} is not a step; ${remedy}`);
  }
  const correction = correctStep(clause) ?? correctStep(sentence);
  if (correction !== undefined)
    throw new ScenarioValueError(`${quote(clause)} is not a step; ${didYouMean(correction)}`);
  // Put the user's target into the examples, so that the suggestion can be pasted as is.
  const [who = 'the leader'] =
    /board \d+|a follower|any board|that board|all boards/.exec(clause) ?? [];
  const examples = STEP_EXAMPLES.map((example) => example.replace('the leader', who));
  throw new ScenarioValueError(
    `${quote(clause)} is not a step; ${formatSuggestion(clause, [...examples, ...workloadSteps])}`,
  );
}

/** The step with one typo corrected. Its targets and amounts are left unchanged. */
function correctStep(text: string): string | undefined {
  const [, unplugged] = /^pull the plugs? (?:of|on) (.+)$/.exec(text) ?? [];
  if (unplugged !== undefined) return `unplug ${unplugged}`;
  const words = text.split(' ');
  if (words.length > WORDS_MAX) return undefined;
  const vocabulary = [...new Set(STEP_EXAMPLES.flatMap((example) => example.split(' ')))];
  const candidates = words.flatMap((typed, at) =>
    vocabulary.filter((word) => isTypo(typed, word)).map((word) => words.with(at, word).join(' ')),
  );
  const steps = candidates.filter(
    (step) =>
      WAIT.test(step) ||
      REPLACE.test(step) ||
      GROW.test(step) ||
      FIXED_SENTENCES.some((fixed) => fixed === step) ||
      FAULT_SENTENCES.some(({ pattern }) => pattern.test(step)),
  );
  return steps.length === 1 ? steps[0] : undefined;
}

function clockJump(amount: string, sign: number): FaultStep['createFault'] {
  const byMs = sign * requireAtMost(parseTime(amount), CLOCK_JUMP_MS_MAX, '3650 days');
  return (sids) => ({ kind: 'clock', sids, byMs });
}

function requireAtMost(value: number, max: number, maxText: string): number {
  if (value > max)
    throw new ScenarioValueError(`this value is too large; the maximum is ${maxText}`);
  return value;
}
