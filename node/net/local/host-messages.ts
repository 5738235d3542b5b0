/** Messages between a server and its host agent on their local link. */
import type { Fields } from './local-link.ts';

/** The socket in dataDir on which the server listens for the host agent. */
export const PEER_SOCKET = 'picket-peer.sock';

/** The server's state, sent when the host agent connects and on every change. */
export interface PeerStateMessage {
  readonly type: 'peer';
  readonly pid: number;
  readonly sid: number;
  /** The latest incarnation of each server, including this one; `runs` is the wire field name. */
  readonly runs: ReadonlyMap<number, string>;
  readonly leaderSid: number | null;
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

/** Human-readable board facts: `model`, `memory`, `disk`, `network`. */
export interface FactsMessage {
  readonly type: 'facts';
  readonly facts: Readonly<Record<string, string>>;
}

export type FromPeer = PeerStateMessage | PongMessage;
export type FromHost = PingMessage | ReadingsMessage | FactsMessage;

const TEXT_MAX = 300;
const ITEMS_MAX = 300;
const STATES = ['unsupported', 'unknown', 'known'] as const;

/** Converts a message to its wire form, in which maps can only have string keys. */
export function encodeHostMessage(message: FromPeer | FromHost): object {
  return message.type === 'peer' ? { ...message, runs: [...message.runs] } : message;
}

/** Null for an unknown message type, such as one from another version. */
export function decodeFromPeer(fields: Fields): FromPeer | null {
  switch (fields.get('type')) {
    case 'pong':
      return { type: 'pong', count: numberOf(fields.get('count')) };
    case 'peer': {
      const leaderSid = fields.get('leaderSid');
      const runs = listOf(fields.get('runs')).flatMap((item): [number, string][] => {
        const [sid, boot] = listOf(item);
        return typeof sid === 'number' && typeof boot === 'string' ? [[sid, boot]] : [];
      });
      return {
        type: 'peer',
        pid: numberOf(fields.get('pid')),
        sid: numberOf(fields.get('sid')),
        runs: new Map(runs),
        leaderSid: typeof leaderSid === 'number' ? leaderSid : null,
      };
    }
    default:
      return null;
  }
}

/** Null for an unknown message type, such as one from another version. */
export function decodeFromHost(fields: Fields): FromHost | null {
  switch (fields.get('type')) {
    case 'ping':
      return { type: 'ping', count: numberOf(fields.get('count')) };
    case 'readings':
      return { type: 'readings', readings: listOf(fields.get('readings')).flatMap(readingOf) };
    case 'facts': {
      const facts = Object.entries(objectOf(fields.get('facts'))).slice(0, ITEMS_MAX);
      const texts = facts.filter(([, fact]) => typeof fact === 'string');
      return {
        type: 'facts',
        facts: Object.fromEntries(texts.map(([name, fact]) => [name, textOf(fact)])),
      };
    }
    default:
      return null;
  }
}

function readingOf(item: unknown): HostReading[] {
  const { signal, state, value, text } = objectOf(item);
  const known = STATES.find((each) => each === state);
  if (typeof signal !== 'string' || known === undefined) return [];
  // A missing value would default to 0, which for the mains signal means power loss.
  if (known === 'known' && !Number.isFinite(value)) return [];
  return [{ signal, state: known, value: numberOf(value), text: textOf(text) }];
}

function numberOf(value: unknown): number {
  return typeof value === 'number' && Number.isFinite(value) ? value : 0;
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value.slice(0, TEXT_MAX) : '';
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value.slice(0, ITEMS_MAX) : [];
}

function objectOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? { ...value } : {};
}
