/** What the leader and the subscriber share. It also runs in browsers. */

import { fieldsOf, isInteger } from '../../../common/formats/json.ts';
import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import {
  type ChainPosition,
  endOf,
  isEventPosition,
  isStreamId,
  parseZxid,
} from '../event-chain.ts';
import type { Position } from '../subscriber/mqtt-api.ts';

export const PAGE_BYTES_MIN = 512;
export const PAGE_BYTES_MAX = 64 * 1024;
export const REQUEST_BYTES_MAX = 4096;

export type CatchUpErrorName =
  | 'invalid'
  | 'tooOld'
  | 'otherStream'
  | 'ahead'
  | 'expired'
  | 'tooLarge';

/** A subscriber has every event of the stream up to here. */
export interface StreamPosition extends ChainPosition {
  readonly stream: string;
  /** A transaction that is known to have an event, or 0. A history without it was rolled back. */
  readonly eventZxid: Zxid;
}

export function requestTopic(base: string, client: string): string {
  return `${base}/catchup/request/${client}`;
}

export function replyTopic(base: string, client: string): string {
  return `${base}/catchup/reply/${client}`;
}

export function encodePosition(position: StreamPosition): Position {
  const { stream, zxid, index, eventZxid } = position;
  return {
    stream,
    zxid: formatZxid(zxid),
    ...(isEventPosition(position)
      ? { index }
      : eventZxid > 0 && { eventZxid: formatZxid(eventZxid) }),
  };
}

/** Also accepts an event, which has the fields of its own position. */
export function decodePosition(value: unknown): StreamPosition | undefined {
  const { stream, index, zxid: zxidText, eventZxid: eventText = '0x0' } = fieldsOf(value);
  const zxid = parseZxid(zxidText);
  const eventZxid = parseZxid(eventText);
  if (!isStreamId(stream) || zxid === undefined || eventZxid === undefined) return undefined;
  if (index === undefined) return { stream, ...endOf(zxid), eventZxid };
  return isInteger(index) ? { stream, zxid, index, eventZxid: zxid } : undefined;
}
