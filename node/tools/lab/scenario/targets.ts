/**
 * Parses and resolves step targets: "board 2", "rack a", "the leader and a follower". Board numbers
 * are validated when the file is read. Roles are resolved when the step executes.
 */
import type { Prng } from '../../../core/prng.ts';
import type { Board, BoardSpec, Domains } from '../boards/boards.ts';
import type { BoardState } from '../record.ts';
import { formatSuggestion, quote, ScenarioValueError } from './value-error.ts';

const PHRASES = [
  'the leader',
  'a follower',
  'the followers',
  'an observer',
  'any board',
  'all boards',
  'that board',
  'the others',
  "the leader's rack",
  "the leader's supply",
] as const;

/** The names that `picket.domain.N` uses for racks and power supplies. */
export const DOMAIN = { rack: 'rack', supply: 'power' } as const;

type TargetPart =
  | number
  | (typeof PHRASES)[number]
  | { readonly domain: string; readonly name: string };
export type Target = readonly TargetPart[];

/** Real boards have their own ids, which `findAbsentTarget` checks before the first step. */
export function parseTarget(text: string, boards: readonly BoardSpec[], isReal = false): Target {
  return text.split(/,? and |, ?/).map((part) => parsePart(part, boards, isReal));
}

function parsePart(text: string, boards: readonly BoardSpec[], isReal: boolean): TargetPart {
  const [, number] = /^(?:boards? ?)?(\d+)$/.exec(text) ?? [];
  if (number !== undefined) {
    if (isReal || boards[Number(number) - 1] !== undefined) return Number(number);
    throw new ScenarioValueError(
      `there is no board ${number}; use a number from 1 to ${boards.length}`,
    );
  }
  const [, word, name] = /^(?:the leader's )?(rack|supply)(?: (\S+))?$/.exec(text) ?? [];
  if (word === 'rack' || word === 'supply') {
    const domain = DOMAIN[word];
    const names = boards.flatMap(({ domains }) => domains?.[domain] ?? []);
    if (name === undefined ? names.length === 0 : !names.includes(name)) {
      const key = word === 'rack' ? 'racks' : 'supplies';
      throw new ScenarioValueError(`${quote(text)} has no boards; list them under "${key}"`);
    }
    if (name !== undefined) return { domain, name };
  }
  if (text === 'an observer' && !boards.some(({ isObserver }) => isObserver)) {
    throw new ScenarioValueError('there is no observer; list one under "observers"');
  }
  const phrase = PHRASES.find((known) => known === text);
  if (phrase !== undefined) return phrase;
  // There is no phrase for all observers, and suggesting "an observer" would target only one.
  if (text.endsWith('observers')) throw new ScenarioValueError('list the observers by number');
  const choices = [`board ${/\d+/.exec(text)?.[0] ?? 1}`, ...PHRASES];
  throw new ScenarioValueError(
    `${quote(text)} does not identify a board; ${formatSuggestion(text, choices)}`,
  );
}

/** The part of the target that can never match these boards, such as `board 4` or `follower`. */
export function findAbsentTarget(
  target: Target,
  boards: readonly Pick<Board, 'sid' | 'isObserver'>[],
): string | undefined {
  const voters = boards.filter(({ isObserver }) => !isObserver).length;
  for (const part of target) {
    if (typeof part === 'number' && !boards.some(({ sid }) => sid === part)) return `board ${part}`;
    if ((part === 'a follower' || part === 'the followers') && voters === 1) return 'follower';
    if (part === 'an observer' && voters === boards.length) return 'observer';
  }
  return undefined;
}

/** The state of the boards when a step executes. */
export interface EnsembleState {
  readonly boards: readonly {
    readonly sid: number;
    readonly state: BoardState;
    readonly domains: Domains;
    /** The board has an active fault, so random targets skip it. */
    readonly hasFault: boolean;
    /** True for a spare or replaced board. It reports the follower role, but is not a member. */
    readonly isUnlisted?: boolean;
  }[];
  readonly leader: number | undefined;
  /** The boards that "that board" refers to. "The others" are all remaining boards. */
  readonly lastTargets: readonly number[];
}

/** Null if some part of the target currently matches no board. */
export function resolveTarget(
  target: Target,
  ensemble: EnsembleState,
  prng: Prng,
): number[] | null {
  const sids: number[] = [];
  for (const part of target) {
    const matches = ensemble.boards
      .filter((board) => matchesBoard(part, board, ensemble))
      .map(({ sid }) => sid);
    const isRandom = part === 'a follower' || part === 'an observer' || part === 'any board';
    const candidates = matches.filter((sid) => !sids.includes(sid));
    if ((isRandom ? candidates : matches).length === 0) return null;
    sids.push(...(isRandom ? [prng.pick(candidates)] : candidates));
  }
  return sids.sort((a, b) => a - b);
}

function matchesBoard(
  part: TargetPart,
  board: EnsembleState['boards'][number],
  ensemble: EnsembleState,
): boolean {
  const { sid, state, domains, hasFault, isUnlisted } = board;
  if (typeof part === 'number') return sid === part;
  if (typeof part === 'object') return domains[part.domain]?.toLowerCase() === part.name;
  const sharesWithLeader = (domain: string): boolean =>
    domain in domains &&
    domains[domain] ===
      ensemble.boards.find((other) => other.sid === ensemble.leader)?.domains[domain];
  switch (part) {
    case 'the leader':
      return sid === ensemble.leader;
    case 'a follower':
      return state === 'following' && !hasFault && !isUnlisted;
    case 'the followers':
      return state === 'following' && !isUnlisted;
    case 'an observer':
      return state === 'observing' && !hasFault;
    case 'any board':
      return !hasFault;
    case 'all boards':
      return true;
    case 'that board':
      return ensemble.lastTargets.includes(sid);
    case 'the others':
      return !ensemble.lastTargets.includes(sid);
    case "the leader's rack":
      return sharesWithLeader(DOMAIN.rack);
    case "the leader's supply":
      return sharesWithLeader(DOMAIN.supply);
  }
}
