/**
 * Maps znode paths to MQTT topics: `<base>/state<path>`, `<base>/value<path>` (both retained) and
 * `<base>/event<path>`. The root is `<base>/state` itself. The mapping is reversible. Only `%`,
 * `+`, `#`, control characters and Unicode noncharacters (which brokers refuse) are percent-encoded
 * as UTF-8, so ordinary paths are unchanged. A path too long or too deep for MQTT becomes
 * `<base>/state/@sha256/<hex of the path's UTF-8>`, and its payload still contains the path.
 */
import { createHash } from 'node:crypto';
import {
  BASE_RULE,
  INVALID_TOPIC_CHARS,
  isValidBaseTopic,
} from '../../common/config/keys/mqtt-base.ts';

/** MQTT 3.1.1, 1.5.3: a string is at most 65,535 bytes. */
export const TOPIC_BYTES_MAX = 65_535;
/** The limit is 100 levels in aedes, 128 in EMQX and 200 in mosquitto. */
export const TOPIC_LEVELS_MAX = 100;

export type RetainedKind = 'state' | 'value';
export type TopicKind = RetainedKind | 'event' | 'lock';

const HASH_LEVEL = '@sha256';
const NEEDS_ESCAPE = new RegExp(`[%${INVALID_TOPIC_CHARS}]`, 'u');
const ESCAPE_EACH = new RegExp(`[%${INVALID_TOPIC_CHARS}]`, 'gu');
const ILL_FORMED = /\p{Surrogate}/u;

export function stateTopic(base: string, path: string): string {
  return pathToTopic(base, 'state', path);
}

export function eventTopic(base: string, path: string): string {
  return pathToTopic(base, 'event', path);
}

export function valueTopic(base: string, path: string): string {
  return pathToTopic(base, 'value', path);
}

/** The retained topic for the leader's progress. */
export function cursorTopic(base: string): string {
  return `${base}/cursor`;
}

/** The retained topic for the role of server `sid`. Its last will sets it to `offline`. */
export function peerStateTopic(base: string, sid: number): string {
  return `${base}/peer/${sid}/state`;
}

/** The retained topic for the health of a server's board. */
export function peerBoardTopic(base: string, sid: number): string {
  return `${base}/peer/${sid}/board`;
}

/** Filters for every server's state and board topics. A broker's ACL may refuse a wider filter. */
export function peerFilters(base: string): string[] {
  return [`${base}/peer/+/state`, `${base}/peer/+/board`];
}

export function parsePeerTopic(
  base: string,
  topic: string,
): { readonly sid: number; readonly kind: string } | undefined {
  if (!topic.startsWith(`${base}/peer/`)) return undefined;
  const pattern = /^\/peer\/(0|[1-9]\d{0,15})\/(state|board)$/;
  const [, sid, kind] = pattern.exec(topic.slice(base.length)) ?? [];
  return kind === undefined ? undefined : { sid: Number(sid), kind };
}

/** For unretained messages that find out what the broker accepts: see trial.ts. */
export function probeTopic(base: string): string {
  return `${base}/probe`;
}

/** The retained summary of the ensemble for Home Assistant. */
export function ensembleTopic(base: string): string {
  return `${base}/ensemble`;
}

/** The retained list of the devices that were announced to Home Assistant. */
export function discoveryTopic(base: string): string {
  return `${base}/discovery`;
}

/** Matches the state of every znode, the root included. */
export function stateFilter(base: string): string {
  return `${base}/state/#`;
}

/** Matches the value of every znode, the root included. */
export function valueFilter(base: string): string {
  return `${base}/value/#`;
}

/** Matches the report of every lock. */
export function lockFilter(base: string): string {
  return `${base}/lock/#`;
}

export function pathToTopic(base: string, kind: TopicKind | 'set', path: string): string {
  const prefix = `${base}/${kind}`;
  if (path === '/') return prefix;
  if (ILL_FORMED.test(path)) return hashTopic(prefix, Buffer.from(path, 'utf16le'));
  const topic = prefix + escapePath(path);
  return isTooBig(topic) ? hashTopic(prefix, Buffer.from(path, 'utf8')) : topic;
}

/** The inverse of `pathToTopic`. Returns undefined for a hashed or non-canonical topic. */
export function topicToPath(
  base: string,
  topic: string,
  kinds: readonly TopicKind[] = ['state', 'event'],
): string | undefined {
  const kind = kinds.find((it) => `${topic}/`.startsWith(`${base}/${it}/`));
  if (kind === undefined) return undefined;
  const rest = topic.slice(base.length + 1 + kind.length);
  const path = rest === '' ? '/' : decode(rest);
  if (path === undefined || pathToTopic(base, kind, path) !== topic) return undefined;
  return path;
}

export function checkBase(base: string): void {
  if (isValidBaseTopic(base)) return;
  throw new Error(`picket.mqtt.topic is ${JSON.stringify(base)}: it ${BASE_RULE}`);
}

/** The base whose znode topics could collide with `base`: `home` for `home/state/attic`. */
export function enclosingBase(base: string): string | undefined {
  return /^(.+?)\/(?:state|value)(?:\/|$)/.exec(base)?.[1];
}

/** For messages: `a space or a dot`. */
export function describeCharacters(characters: Iterable<string>): string {
  const names: Readonly<Record<string, string>> = { ' ': 'a space', '.': 'a dot' };
  return Array.from(characters, (it) => names[it] ?? `"${it}"`).join(' or ');
}

function escapePath(path: string): string {
  const escaped = NEEDS_ESCAPE.test(path) ? path.replace(ESCAPE_EACH, encodeURIComponent) : path;
  // A znode actually named @sha256 must not collide with the hashed topics.
  return `${escaped}/`.startsWith(`/${HASH_LEVEL}/`) ? `/%40${escaped.slice(2)}` : escaped;
}

function isTooBig(topic: string): boolean {
  // UTF-8 needs at most three bytes per UTF-16 unit.
  if (topic.length * 3 > TOPIC_BYTES_MAX && Buffer.byteLength(topic) > TOPIC_BYTES_MAX) return true;
  let levels = 1;
  for (let at = topic.indexOf('/'); at >= 0; at = topic.indexOf('/', at + 1)) levels += 1;
  return levels > TOPIC_LEVELS_MAX;
}

function hashTopic(prefix: string, bytes: Uint8Array): string {
  return `${prefix}/${HASH_LEVEL}/${createHash('sha256').update(bytes).digest('hex')}`;
}

function decode(escaped: string): string | undefined {
  try {
    return decodeURIComponent(escaped);
  } catch {
    return undefined;
  }
}
