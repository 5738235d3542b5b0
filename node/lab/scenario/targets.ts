/**
 * The boards that a sentence names: "board 2", "rack a", "the leader and a follower". Numbers are
 * checked when the file is read; who leads or follows is looked up when the step is due.
 */
import type { Prng } from '../../core/prng.ts';
import type { Board, BoardPlan, Domains } from '../boards/boards.ts';
import type { BoardState } from '../record.ts';
import { Mistake, quote, suggestion } from './mistake.ts';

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

/** The names that `picket.domain.N` has for racks and supplies. */
export const DOMAIN = { rack: 'rack', supply: 'power' } as const;

type Part = number | (typeof PHRASES)[number] | { readonly domain: string; readonly name: string };
export type Target = readonly Part[];

export function parseTarget(text: string, boards: readonly BoardPlan[]): Target {
  return text.split(/,? and |, ?/).map((part) => parsePart(part, boards));
}

function parsePart(text: string, boards: readonly BoardPlan[]): Part {
  const [, number] = /^(?:boards? ?)?(\d+)$/.exec(text) ?? [];
  if (number !== undefined) {
    if (boards[Number(number) - 1] !== undefined) return Number(number);
    throw new Mistake(`there is no board ${number}; name one from 1 to ${boards.length}`);
  }
  const [, word, name] = /^(?:the leader's )?(rack|supply)(?: (\S+))?$/.exec(text) ?? [];
  if (word === 'rack' || word === 'supply') {
    const domain = DOMAIN[word];
    const names = boards.flatMap(({ domains }) => domains?.[domain] ?? []);
    if (name === undefined ? names.length === 0 : !names.includes(name)) {
      const key = word === 'rack' ? 'racks' : 'supplies';
      throw new Mistake(`${quote(text)} has no boards; list them under "${key}"`);
    }
    if (name !== undefined) return { domain, name };
  }
  if (text === 'an observer' && !boards.some(({ isObserver }) => isObserver)) {
    throw new Mistake('there is no observer; name one under "observers"');
  }
  const phrase = PHRASES.find((known) => known === text);
  if (phrase !== undefined) return phrase;
  // No phrase stands for all observers, and the singular would strike only one of them.
  if (text.endsWith('observers')) throw new Mistake('name the observers by their numbers');
  const choices = [`board ${/\d+/.exec(text)?.[0] ?? 1}`, ...PHRASES];
  throw new Mistake(`${quote(text)} names no board; ${suggestion(text, choices)}`);
}

/** What the target names and these boards can never have, such as `board 4` or `follower`. */
export function absentOf(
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

/** The boards at the moment of a step. */
export interface Situation {
  readonly boards: readonly {
    readonly sid: number;
    readonly state: BoardState;
    readonly domains: Domains;
    /** A fault that was aimed at it still lasts, so it is not drawn for another one. */
    readonly isStruck: boolean;
  }[];
  readonly leader: number | undefined;
  /** What "that board" means. "The others" are all but these. */
  readonly named: readonly number[];
}

/** Null if a part names no board at present. */
export function resolveTarget(target: Target, now: Situation, prng: Prng): number[] | null {
  const sids: number[] = [];
  for (const part of target) {
    const fitting = now.boards.filter((board) => fits(part, board, now)).map(({ sid }) => sid);
    const isDrawn = part === 'a follower' || part === 'an observer' || part === 'any board';
    const left = fitting.filter((sid) => !sids.includes(sid));
    if ((isDrawn ? left : fitting).length === 0) return null;
    sids.push(...(isDrawn ? [prng.pick(left)] : left));
  }
  return sids.sort((a, b) => a - b);
}

function fits(part: Part, board: Situation['boards'][number], now: Situation): boolean {
  const { sid, state, domains, isStruck } = board;
  if (typeof part === 'number') return sid === part;
  if (typeof part === 'object') return domains[part.domain]?.toLowerCase() === part.name;
  const sharesWithLeader = (domain: string): boolean =>
    domain in domains &&
    domains[domain] === now.boards.find((other) => other.sid === now.leader)?.domains[domain];
  switch (part) {
    case 'the leader':
      return sid === now.leader;
    case 'a follower':
      return state === 'following' && !isStruck;
    case 'the followers':
      return state === 'following';
    case 'an observer':
      return state === 'observing' && !isStruck;
    case 'any board':
      return !isStruck;
    case 'all boards':
      return true;
    case 'that board':
      return now.named.includes(sid);
    case 'the others':
      return !now.named.includes(sid);
    case "the leader's rack":
      return sharesWithLeader(DOMAIN.rack);
    case "the leader's supply":
      return sharesWithLeader(DOMAIN.supply);
  }
}
