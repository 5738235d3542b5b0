/** Messages between a server and its host agent on their local link. */
import * as v from 'valibot';
import {
  decode,
  list,
  object,
  optional,
  orNull,
  record,
  text,
} from '../../../common/formats/schema.ts';
import type { Fields } from './local-link.ts';

const ITEMS_MAX = 300;
const TEXT = text(300);
const FINITE = v.pipe(v.number(), v.finite());
const NUMBER = v.fallback(FINITE, 0);

/** The server's state, sent when the host agent connects and on every change. */
const SERVER_STATE = object({
  type: v.literal('peer'),
  pid: NUMBER,
  sid: NUMBER,
  /** The latest incarnation of each server, including this one; `runs` is the wire field name. */
  runs: v.pipe(
    list(v.tuple([v.number(), v.string()]), ITEMS_MAX),
    v.transform((pairs): ReadonlyMap<number, string> => new Map(pairs)),
  ),
  leaderSid: orNull(v.number()),
  /** The current ensemble configuration, as text. Absent without `reconfigEnabled`. */
  members: optional<string | undefined>(v.string()),
});

const PING = object({ type: v.literal('ping'), count: NUMBER });
/** The response to `ping`; it proves that the server's event loop is running. */
const PONG = object({ type: v.literal('pong'), count: NUMBER });

/** Mirrors `Reading` in the `signals` module. `text` is the display value or an error. */
const READING = v.union([
  // A known reading needs a value, because a default of 0 would mean lost power for `mains`.
  object({ signal: v.string(), state: v.literal('known'), value: FINITE, text: TEXT }),
  object({
    signal: v.string(),
    state: v.picklist(['unsupported', 'unknown']),
    value: NUMBER,
    text: TEXT,
  }),
]);

/** Board signals that the server process cannot read itself. */
const READINGS = object({ type: v.literal('readings'), readings: list(READING, ITEMS_MAX) });

/** Human-readable descriptions of the board, keyed by `model`, `memory`, `disk`, `network`. */
const BOARD_INFO = object({ type: v.literal('facts'), facts: record(v.string(), TEXT, ITEMS_MAX) });

const SERVER_MESSAGE = v.variant('type', [SERVER_STATE, PONG]);
const HOST_AGENT_MESSAGE = v.variant('type', [PING, READINGS, BOARD_INFO]);

export type ServerStateMessage = v.InferOutput<typeof SERVER_STATE>;
export type PingMessage = v.InferOutput<typeof PING>;
export type HostReading = v.InferOutput<typeof READING>;
export type ReadingsMessage = v.InferOutput<typeof READINGS>;
export type BoardInfoMessage = v.InferOutput<typeof BOARD_INFO>;
export type ServerMessage = v.InferOutput<typeof SERVER_MESSAGE>;
export type HostAgentMessage = v.InferOutput<typeof HOST_AGENT_MESSAGE>;

/** Converts a message to its wire form, in which maps can only have string keys. */
export function encodeHostMessage(message: ServerMessage | HostAgentMessage): object {
  return message.type === 'peer' ? { ...message, runs: [...message.runs] } : message;
}

/** Null for an unknown message type, such as one from another version. */
export function decodeServerMessage(fields: Fields): ServerMessage | null {
  return decode(SERVER_MESSAGE, Object.fromEntries(fields));
}

/** Null for an unknown message type, such as one from another version. */
export function decodeHostAgentMessage(fields: Fields): HostAgentMessage | null {
  return decode(HOST_AGENT_MESSAGE, Object.fromEntries(fields));
}
