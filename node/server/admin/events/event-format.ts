/**
 * The text form of the fault history, in its file and in the response to the four-letter word
 * `hist`: a header, then one event per line, oldest first. Each line is a JSON object, so
 * corruption affects only the damaged lines. Only the response has the election records, in its
 * header: see election-format.ts.
 */

import * as v from 'valibot';
import { tryParseJson } from '../../../common/formats/json.ts';
import { decode, integer, object, optional, orNull } from '../../../common/formats/schema.ts';
import type { ElectionRecord } from '../../../core/elections/election-record.ts';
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

export const TEXT_CHARS_MAX = 300;

const FORMAT = 'picket-fault-history';
/** Matches file paths, which are redacted. They appear in the system error of a disk failure. */
const PATH = /(?<=^|[\s'"(=])\/[^\s'",;)]+/g;

/** Up to the last time that `Date` can represent. */
const TIME_MS = integer(0, 8.64e15);
const HEADER = object({ format: v.literal(FORMAT), sid: orNull(integer()) });
const EVENT = object({
  timeMs: TIME_MS,
  text: v.string(),
  type: v.picklist(Object.keys(EVENT_KINDS) as EventType[]),
  sid: optional(integer()),
  afterMs: optional(TIME_MS),
  epoch: optional(integer()),
  hasJoined: optional(v.literal(true)),
});

export interface DecodedHistory {
  /** The server that recorded the events; null if the header is missing. */
  readonly sid: number | null;
  readonly events: readonly PeerEvent[];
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
  const values = lines.slice(0, 2 * EVENTS_MAX).map(tryParseJson);
  const header = values.find((it) => v.is(HEADER, it));
  const events = values
    .flatMap((it) => decode(EVENT, it) ?? [])
    .map((it) => {
      const text = it.text.slice(0, TEXT_CHARS_MAX);
      return { ...it, text, kind: EVENT_KINDS[it.type], count: 1 };
    });
  return {
    sid: decode(HEADER, header)?.sid ?? null,
    events: events.slice(-EVENTS_MAX),
    isDamaged: header === undefined || events.length < lines.length - 1,
  };
}
