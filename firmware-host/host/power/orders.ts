/**
 * What a host is asked to do about power, and what it says while it does it. The words are the same
 * for a person's command, over a socket on the board, and for another host, over the network.
 */
import { SID_MAX } from '../../../node/core/tree/sessions/session-id-generator.ts';
import type { Fields } from '../../../node/net/local/local-link.ts';

/**
 * busy: which board is being switched there. shutDown: a board ends before its power is cut. Both
 * are asked by hosts only.
 */
export const DEEDS = ['status', 'on', 'off', 'cycle', 'busy', 'shutDown'] as const;
export type Deed = (typeof DEEDS)[number];

/** The socket at which a host listens for commands, in the dataDir of its peer. */
export const POWER_SOCKET = 'picket-power.sock';

/** As long as the supervisor allows. */
export const OFF_MS_MAX = 24 * 3_600_000;
/** A board has no power for a moment at least, or it does not start anew. */
export const OFF_MS_MIN = 5000;

export interface Order {
  readonly deed: Deed;
  /** The number of the board's server. `status` and `busy` are about all, and ignore it. */
  readonly sid: number;
  /** After how long the power returns. */
  readonly forMs: number;
  /** Pull the plug: nothing is shut down before. */
  readonly isNow: boolean;
  /** The number that a refusal gave, from somebody who means it. */
  readonly anyway: number | null;
  /**
   * Between host agents: names an order, so that its sender can resume it on a new connection, by
   * sending `busy` with the same id. 0.2.0 ignores the field, and answers `busy` without a text.
   */
  readonly id?: number;
}

/** How the power of one board is. Null: not known. */
export interface PowerState {
  readonly sid: number;
  /** The device, for people. */
  readonly relay: string;
  readonly isOn: boolean | null;
  /** How long it has been off. */
  readonly offForMs: number | null;
  readonly returnsInMs: number | null;
  /** Why nothing is known; empty when something is. */
  readonly problem: string;
}

/**
 * needed: the ensemble cannot do without the board. notHere: this host does not reach the relay,
 * and another one may.
 */
export const ENDS = ['done', 'needed', 'failed', 'notHere'] as const;
export type End = (typeof ENDS)[number];

export interface Outcome {
  readonly end: End;
  /** For people, in sentences. */
  readonly text: string;
  /** With `needed`: who comes back with it has his way. */
  readonly number: number | null;
  /** With `status`. */
  readonly boards: readonly PowerState[];
  /** With `busy`: the board that is being switched. */
  readonly switching: number | null;
}

export type Word =
  /** What is being done now, for people. */
  | { readonly type: 'step'; readonly text: string }
  /** It is still being done. Progress travels here, because 0.2.0 hangs up on a new type. */
  | { readonly type: 'beat'; readonly text?: string }
  | { readonly type: 'outcome'; readonly outcome: Outcome };

/** `isProgress`: the text repeats what is being waited for, and is no new step. */
export type Say = (text: string, isProgress?: boolean) => void;

/** How often a host that is at work says so, and after how long silence means that it hangs. */
export const BEAT_MS = 1000;
export const SILENCE_MS = 5000;

const TEXT_MAX = 600;

/** One that needs nothing said but its board. */
export function plainOrder(deed: Deed, sid = 0): Order {
  return { deed, sid, forMs: 0, isNow: false, anyway: null };
}

export function outcome(end: End, text: string, more: Partial<Outcome> = {}): Outcome {
  return { end, text, number: null, boards: [], switching: null, ...more };
}

export function wordOf(text: string, isProgress = false): Word {
  return { type: isProgress ? 'beat' : 'step', text };
}

/** Passes on the text of a step or of a progress report. */
export function forward(word: Word, say: Say): void {
  if (word.type !== 'outcome' && word.text !== undefined) say(word.text, word.type === 'beat');
}

/** Null for an order that is none, or that a later version has. */
export function decodeOrder(fields: Fields): Order | null {
  const deed = DEEDS.find((known) => known === fields.get('deed'));
  const sid = countOf(fields.get('sid'), SID_MAX);
  const forMs = countOf(fields.get('forMs'), OFF_MS_MAX);
  const isNow = fields.get('isNow');
  if (deed === undefined || sid === null || forMs === null || typeof isNow !== 'boolean')
    return null;
  const isCut = deed === 'off' || deed === 'cycle';
  if (isCut && forMs < OFF_MS_MIN) return null;
  const order = { deed, sid, forMs, isNow, anyway: countOf(fields.get('anyway')) };
  const id = countOf(fields.get('id'));
  return id === null ? order : { ...order, id };
}

/** Null for a word of another version. */
export function decodeWord(fields: Fields): Word | null {
  switch (fields.get('type')) {
    case 'beat':
      return fields.has('text') ? wordOf(textOf(fields.get('text')), true) : { type: 'beat' };
    case 'step':
      return { type: 'step', text: textOf(fields.get('text')) };
    case 'outcome': {
      const { end: said, text, ...rest } = objectOf(fields.get('outcome'));
      const end = ENDS.find((known) => known === said);
      if (end === undefined) return null;
      const { number, boards, switching } = rest;
      const states: readonly unknown[] = Array.isArray(boards) ? boards.slice(0, SID_MAX + 1) : [];
      const more = {
        number: countOf(number),
        boards: states.flatMap(stateOf),
        switching: countOf(switching, SID_MAX),
      };
      return { type: 'outcome', outcome: outcome(end, textOf(text), more) };
    }
    default:
      return null;
  }
}

function stateOf(item: unknown): PowerState[] {
  const { sid, relay, isOn, offForMs, returnsInMs, problem } = objectOf(item);
  const number = countOf(sid, SID_MAX);
  if (number === null) return [];
  return [
    {
      sid: number,
      relay: textOf(relay),
      isOn: typeof isOn === 'boolean' ? isOn : null,
      offForMs: countOf(offForMs),
      returnsInMs: countOf(returnsInMs),
      problem: textOf(problem),
    },
  ];
}

function countOf(value: unknown, max = Number.MAX_SAFE_INTEGER): number | null {
  const isCount = typeof value === 'number' && Number.isInteger(value);
  return isCount && value >= 0 && value <= max ? value : null;
}

/** Without characters that control a terminal. */
function textOf(value: unknown): string {
  return typeof value === 'string'
    ? value.slice(0, TEXT_MAX).replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '?')
    : '';
}

function objectOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? { ...value } : {};
}
