/**
 * The text form of the fault history, in its file and in the response to the four-letter word
 * `hist`: a header, then one event per line, oldest first. Each line is a JSON object, so
 * corruption affects only the damaged lines.
 */
import { integerOf, isInteger, type JsonObject, parseFields } from '../../formats/json.ts';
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
export const HISTORY_BYTES_MAX = 256 * 1024;

const FORMAT = 'picket-fault-history';
const TEXT_CHARS_MAX = 300;
/** The last time that `Date` can represent. */
const TIME_MS_MAX = 8.64e15;
/** Matches file paths, which are redacted. They appear in the system error of a disk failure. */
const PATH = /(?<=^|[\s'"(=])\/[^\s'",;)]+/g;

export interface DecodedHistory {
  /** The server that recorded the events; null if the header is missing. */
  readonly sid: number | null;
  readonly events: readonly PeerEvent[];
  /** Some lines were skipped. */
  readonly isDamaged: boolean;
}

export function encodeHistory(sid: number, events: readonly PeerEvent[]): string {
  const lines = events.map(({ timeMs, type, sid, text, afterMs }) => {
    const short = text.replace(PATH, '…').slice(0, TEXT_CHARS_MAX);
    return { timeMs: Math.round(timeMs), type, sid, text: short, afterMs };
  });
  return [{ format: FORMAT, sid }, ...lines].map((it) => `${JSON.stringify(it)}\n`).join('');
}

/** Accepts any text. Events of a type that this version does not know are skipped. */
export function decodeHistory(text: string): DecodedHistory {
  const lines = text.split('\n').filter((line) => line !== '');
  const objects = lines.slice(0, 2 * EVENTS_MAX).map(parseFields);
  const header = objects.find(({ format }) => format === FORMAT);
  const { sid } = header ?? {};
  const events = objects.flatMap(decodeEvent);
  return {
    sid: integerOf(sid),
    events: events.slice(-EVENTS_MAX),
    isDamaged: header === undefined || events.length < lines.length - 1,
  };
}

function decodeEvent({ timeMs, type, sid, text, afterMs }: JsonObject): PeerEvent[] {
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
    },
  ];
}

function isEventType(value: unknown): value is EventType {
  return typeof value === 'string' && Object.hasOwn(EVENT_KINDS, value);
}
