/**
 * The text form of the fault history, in its file and in the response to the four-letter word
 * `hist`: a header, then one event per line, oldest first. Each line is a JSON object, so
 * corruption affects only the damaged lines. Only the response has the election records, in its
 * header, where earlier versions ignore them.
 */

import {
  integerOf,
  isInteger,
  type JsonObject,
  parseFields,
} from '../../../common/formats/json.ts';
import type { ElectionRecord } from '../../../core/elections/election-record.ts';
import { decodeElections, TEXT_CHARS_MAX } from './election-format.ts';
import { EVENTS_MAX, type EventType, type PeerEvent } from './peer-event.ts';

export const EVENT_KINDS: Readonly<Record<EventType, PeerEvent['kind']>> = {
  started: 'recovery',
  online: 'recovery',
  offline: 'fault',
  stopped: 'fault',
  degraded: 'fault',
  elected: 'election',
  leaderLost: 'election',
  members: 'election',
  voters: 'election',
  damaged: 'fault',
  repaired: 'recovery',
};

/** An upper bound on the size of the encoded history, even if JSON escapes every character. */
export const HISTORY_BYTES_MAX = 384 * 1024;

const FORMAT = 'picket-fault-history';
/** The last time that `Date` can represent. */
const TIME_MS_MAX = 8.64e15;
/** Matches file paths, which are redacted. They appear in the system error of a disk failure. */
const PATH = /(?<=^|[\s'"(=])\/[^\s'",;)]+/g;

export interface DecodedHistory {
  /** The server that recorded the events; null if the header is missing. */
  readonly sid: number | null;
  readonly events: readonly PeerEvent[];
  /** Null in a file, and from a server before 0.7.0. */
  readonly elections: readonly ElectionRecord[] | null;
  /** Some lines were skipped. */
  readonly isDamaged: boolean;
}

export function encodeHistory(
  sid: number,
  events: readonly PeerEvent[],
  records?: readonly ElectionRecord[],
): string {
  const lines = events.map(({ timeMs, type, sid, text, afterMs, epoch, hasJoined }) => {
    return { timeMs: Math.round(timeMs), type, sid, text: redact(text), afterMs, epoch, hasJoined };
  });
  const header = { format: FORMAT, sid, elections: records?.map(redactElection) };
  return [header, ...lines].map((it) => `${JSON.stringify(it)}\n`).join('');
}

export function redactElection(record: ElectionRecord): ElectionRecord {
  return { ...record, cause: redact(record.cause), retryCause: redact(record.retryCause) };
}

export function redact(text: string): string {
  return text.replace(PATH, '…').slice(0, TEXT_CHARS_MAX);
}

/** Accepts any text. Events of a type that this version does not know are skipped. */
export function decodeHistory(text: string): DecodedHistory {
  const lines = text.split('\n').filter((line) => line !== '');
  const objects = lines.slice(0, 2 * EVENTS_MAX).map(parseFields);
  const header = objects.find(({ format }) => format === FORMAT);
  const { sid, elections } = header ?? {};
  const events = objects.flatMap(decodeEvent);
  return {
    sid: integerOf(sid),
    events: events.slice(-EVENTS_MAX),
    elections: isInteger(sid) && Array.isArray(elections) ? decodeElections(sid, elections) : null,
    isDamaged: header === undefined || events.length < lines.length - 1,
  };
}

function decodeEvent(fields: JsonObject): PeerEvent[] {
  const { timeMs, type, sid, text, afterMs, epoch, hasJoined } = fields;
  if (!isInteger(timeMs, 0, TIME_MS_MAX) || !isEventType(type) || typeof text !== 'string')
    return [];
  return [
    {
      timeMs,
      kind: EVENT_KINDS[type],
      text: text.slice(0, TEXT_CHARS_MAX),
      count: 1,
      type,
      ...(isInteger(sid) && { sid }),
      ...(isInteger(afterMs, 0, TIME_MS_MAX) && { afterMs }),
      ...(isInteger(epoch) && { epoch }),
      ...(hasJoined === true && { hasJoined }),
    },
  ];
}

function isEventType(value: unknown): value is EventType {
  return typeof value === 'string' && Object.hasOwn(EVENT_KINDS, value);
}
