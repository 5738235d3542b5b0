/**
 * Persists the ages of transactions, which determine when containers and TTL znodes expire. The
 * file is one frame in the snapshot format and is replaced atomically. It is in the snapshot
 * directory because its zxids refer to the same transaction history as the snapshots. If it is
 * unreadable, the server treats all transactions as new.
 */
import path from 'node:path';
import {
  CborError,
  cborInteger,
  decodeCbor,
  encodeCbor,
  readInteger,
  readList,
  readMap,
} from '../../../common/formats/cbor.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { Disk, Done } from '../disk.ts';
import { replaceFile } from '../replace-file.ts';
import { FRAME_HEADER_BYTES, frameHeader } from './snapshot-format.ts';

export const AGES_NAME = 'ages';
const AGES_VERSION = 1;

export interface SavedAges {
  /** The time of the save, on a clock that runs only while serving. `atMs` uses the same clock. */
  readonly nowMs: number;
  /** The time by which each zxid had been applied, in whole milliseconds. Oldest first. */
  readonly points: readonly { readonly zxid: Zxid; readonly atMs: number }[];
}

/** Returns null if the file does not exist. Throws CborError or a system error. */
export function loadAges(disk: Disk, directory: string): SavedAges | null {
  if (!disk.listSync(directory).includes(AGES_NAME)) return null;
  return decodeAges(disk.readFileSync(path.join(directory, AGES_NAME)));
}

/** Same contract as `replaceFile`. */
export function saveAges(
  disk: Disk,
  directory: string,
  ages: SavedAges,
  isAbandoned: () => boolean,
  done: Done,
): void {
  const payload = encodeAges(ages);
  const file = path.join(directory, AGES_NAME);
  replaceFile(disk, file, [frameHeader(payload, 0), payload], isAbandoned, done);
}

/** Points are delta-encoded to save space. */
function encodeAges({ nowMs, points }: SavedAges): Uint8Array {
  const steps: (number | bigint)[] = [];
  let previous = { zxid: 0, atMs: 0 };
  for (const point of points) {
    steps.push(cborInteger(point.zxid - previous.zxid), cborInteger(point.atMs - previous.atMs));
    previous = point;
  }
  return encodeCbor({ kind: 'ages', version: AGES_VERSION, nowMs: cborInteger(nowMs), steps });
}

function decodeAges(bytes: Uint8Array): SavedAges {
  const payload = bytes.subarray(FRAME_HEADER_BYTES);
  const header = bytes.subarray(0, FRAME_HEADER_BYTES);
  if (!frameHeader(payload, 0).equals(header)) throw new CborError('a frame with a valid checksum');
  const map = readMap(decodeCbor(payload), 'ages');
  if (map.get('kind') !== 'ages') throw new CborError('ages');
  readInteger(map.get('version'), `version ${AGES_VERSION}`, AGES_VERSION, AGES_VERSION);
  const nowMs = readInteger(map.get('nowMs'), 'nowMs', 0);
  const steps = readList(map.get('steps'), 'steps');
  const points = [];
  let point = { zxid: 0, atMs: 0 };
  for (let index = 0; index < steps.length; index += 2) {
    const zxid = point.zxid + readInteger(steps[index], 'zxid', 1);
    const atMs = point.atMs + readInteger(steps[index + 1], 'atMs', 0);
    point = { zxid: readInteger(zxid, 'zxid'), atMs: readInteger(atMs, 'atMs', 0, nowMs) };
    points.push(point);
  }
  return { nowMs, points };
}
