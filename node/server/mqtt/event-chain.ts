/**
 * The chain that lets subscribers detect missing events. Each event names its predecessor, and the
 * cursor names the last event. Every link is a fact about the committed history ("no event lies
 * between that position and this event"), not about what one leader happened to send. Links
 * therefore stay true when events are repeated, refused by the broker, or sent late by a deposed
 * leader.
 *
 * Positions are comparable only within a stream. A leader starts a new stream when it cannot show
 * that it continues the old one, as after a restore, when zxids may be lower than before.
 */

import { fieldsOf, isInteger, type JsonObject } from '../../common/formats/json.ts';
import type { Zxid } from '../../core/zxid.ts';

/** The position of an event, or the end of a transaction (see `endOf`). */
export interface ChainPosition {
  readonly zxid: Zxid;
  readonly index: number;
}

export interface ChainLink {
  readonly stream: string;
  readonly previous: ChainPosition;
}

/** The position after all events of a transaction. A resync event has such a position. */
export function endOf(zxid: Zxid): ChainPosition {
  return { zxid, index: Number.POSITIVE_INFINITY };
}

export function isEventPosition({ index }: ChainPosition): boolean {
  return index !== Number.POSITIVE_INFINITY;
}

export function isAfter(a: ChainPosition, b: ChainPosition): boolean {
  return a.zxid === b.zxid ? a.index > b.index : a.zxid > b.zxid;
}

export function isStreamId(value: unknown): value is string {
  return typeof value === 'string' && /^[0-9a-f]{8}$/.test(value);
}

/** The link of an event (`previous`) or of a cursor (`lastEvent`). */
export function parseLink(
  name: 'previous' | 'lastEvent',
  message: JsonObject,
): ChainLink | undefined {
  const { stream, [name]: event, since } = message;
  const { zxid: text = since, index } = fieldsOf(event);
  const zxid = parseZxid(text);
  if (!isStreamId(stream) || zxid === undefined) return undefined;
  if (event === null) return { stream, previous: endOf(zxid) };
  return isInteger(index) ? { stream, previous: { zxid, index } } : undefined;
}

export function parseZxid(text: unknown): Zxid | undefined {
  if (typeof text !== 'string' || !/^0x[0-9a-f]{1,14}$/.test(text)) return undefined;
  const zxid = Number.parseInt(text.slice(2), 16);
  return Number.isSafeInteger(zxid) ? zxid : undefined;
}

/** Uses the global `crypto`, because the subscriber loads this file in browsers. */
export function newStreamId(): string {
  const [id = 0] = crypto.getRandomValues(new Uint32Array(1));
  return id.toString(16).padStart(8, '0');
}
