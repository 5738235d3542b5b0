/** Messages between a server and its host agent on their local link. */
import { fieldsOf, itemsOf, textOf } from '../../../common/formats/json.ts';
import type { Fields } from './local-link.ts';

/** The server's state, sent when the host agent connects and on every change. */
export interface ServerStateMessage {
  readonly type: 'peer';
  readonly pid: number;
  readonly sid: number;
  /** The latest incarnation of each server, including this one; `runs` is the wire field name. */
  readonly runs: ReadonlyMap<number, string>;
  readonly leaderSid: number | null;
  /** The current ensemble configuration, as text. Absent without `reconfigEnabled`. */
  readonly members?: string | undefined;
}

/** The response to `ping`; it proves that the server's event loop is running. */
export interface PongMessage {
  readonly type: 'pong';
  readonly count: number;
}

export interface PingMessage {
  readonly type: 'ping';
  readonly count: number;
}

/** Board signals that the server process cannot read itself. */
export interface ReadingsMessage {
  readonly type: 'readings';
  readonly readings: readonly HostReading[];
}

/** Mirrors `Reading` in the `signals` module. `text` is the display value or an error. */
export interface HostReading {
  readonly signal: string;
  readonly state: 'unsupported' | 'unknown' | 'known';
  readonly value: number;
  readonly text: string;
}

/** Human-readable descriptions of the board, keyed by `model`, `memory`, `disk`, `network`. */
export interface BoardInfoMessage {
  readonly type: 'facts';
  readonly facts: Readonly<Record<string, string>>;
}

export type ServerMessage = ServerStateMessage | PongMessage;
export type HostAgentMessage = PingMessage | ReadingsMessage | BoardInfoMessage;

const TEXT_MAX = 300;
const ITEMS_MAX = 300;
const STATES = ['unsupported', 'unknown', 'known'] as const;

/** Converts a message to its wire form, in which maps can only have string keys. */
export function encodeHostMessage(message: ServerMessage | HostAgentMessage): object {
  return message.type === 'peer' ? { ...message, runs: [...message.runs] } : message;
}

/** Null for an unknown message type, such as one from another version. */
export function decodeServerMessage(fields: Fields): ServerMessage | null {
  switch (fields.get('type')) {
    case 'pong':
      return { type: 'pong', count: toNumber(fields.get('count')) };
    case 'peer': {
      const leaderSid = fields.get('leaderSid');
      const members = fields.get('members');
      const runs = itemsOf(fields.get('runs'), ITEMS_MAX).flatMap((item): [number, string][] => {
        const [sid, incarnation] = itemsOf(item);
        return typeof sid === 'number' && typeof incarnation === 'string'
          ? [[sid, incarnation]]
          : [];
      });
      return {
        type: 'peer',
        pid: toNumber(fields.get('pid')),
        sid: toNumber(fields.get('sid')),
        runs: new Map(runs),
        leaderSid: typeof leaderSid === 'number' ? leaderSid : null,
        ...(typeof members === 'string' && { members }),
      };
    }
    default:
      return null;
  }
}

/** Null for an unknown message type, such as one from another version. */
export function decodeHostAgentMessage(fields: Fields): HostAgentMessage | null {
  switch (fields.get('type')) {
    case 'ping':
      return { type: 'ping', count: toNumber(fields.get('count')) };
    case 'readings':
      return {
        type: 'readings',
        readings: itemsOf(fields.get('readings'), ITEMS_MAX).flatMap(parseReading),
      };
    case 'facts': {
      const facts = Object.entries(fieldsOf(fields.get('facts'))).slice(0, ITEMS_MAX);
      const texts = facts.filter(([, fact]) => typeof fact === 'string');
      return {
        type: 'facts',
        facts: Object.fromEntries(texts.map(([name, fact]) => [name, textOf(fact, TEXT_MAX)])),
      };
    }
    default:
      return null;
  }
}

function parseReading(item: unknown): HostReading[] {
  const { signal, state, value, text } = fieldsOf(item);
  const validState = STATES.find((each) => each === state);
  if (typeof signal !== 'string' || validState === undefined) return [];
  // Drop a reading without a value, because a default of 0 would mean lost power for `mains`.
  if (validState === 'known' && !Number.isFinite(value)) return [];
  return [{ signal, state: validState, value: toNumber(value), text: textOf(text, TEXT_MAX) }];
}

function toNumber(value: unknown): number {
  return typeof value === 'number' && Number.isFinite(value) ? value : 0;
}
