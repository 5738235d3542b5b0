/**
 * Messages between hosts, which obey nobody but each other. The one who is asked begins with a
 * challenge of 32 random bytes. The order comes with an HMAC-SHA256 under the cluster key over the
 * challenge and itself; each word of the answer with one over the HMAC of the order, its own number
 * and itself. So a recorded order fits no other challenge, and a recorded answer no other order.
 *
 * Frame: length in four bytes, HMAC in 32, then CBOR. Nothing is decoded before its HMAC is right.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { Encoder } from 'cbor-x/encode';
import type { Fields } from '../../../node/net/local/local-link.ts';
import { decodeOrder, decodeWord, type Order, type Word } from './orders.ts';

export const CHALLENGE_BYTES = 32;
export const ORDER_BYTES_MAX = 1024;
export const WORD_BYTES_MAX = 65_536;

const MAC_BYTES = 32;
const LENGTH_BYTES = 4;
const NONCE_BYTES = 16;
/** They keep an order from being taken for an answer, and for one of another version. */
const ORDER_LABEL = 'picket host order 1\0';
const WORD_LABEL = 'picket host answer 1\0';

const codec = new Encoder({ useRecords: false, variableMapSize: true, tagUint8Array: false });

export interface SealedOrder {
  readonly frame: Buffer;
  /** Names this order: the answer is bound to it. */
  readonly mac: Buffer;
}

export interface OpenedOrder {
  readonly order: Order;
  readonly fromSid: number;
  readonly mac: Buffer;
}

export function newChallenge(): Buffer {
  return randomBytes(CHALLENGE_BYTES);
}

/** `toSid` is who has to obey: nobody can pass the order on to another host. */
export function sealOrder(
  order: Order,
  [fromSid, toSid]: readonly [number, number],
  challenge: Uint8Array,
  key: Uint8Array,
): SealedOrder {
  // Two equal orders to one challenge would have the same answers.
  const nonce = randomBytes(NONCE_BYTES).toString('base64');
  const body = codec.encode({ ...order, fromSid, toSid, nonce });
  const mac = macOf(key, ORDER_LABEL, challenge, body);
  return { frame: frameOf(mac, body), mac };
}

/** Null for everything that no holder of the key has sent to `ownSid` for this challenge. */
export function openOrder(
  content: Buffer,
  ownSid: number,
  challenge: Uint8Array,
  key: Uint8Array,
): OpenedOrder | null {
  const mac = content.subarray(0, MAC_BYTES);
  const fields = openBody(content, (body) => macOf(key, ORDER_LABEL, challenge, body));
  const order = fields === null ? null : decodeOrder(fields);
  const fromSid = fields?.get('fromSid');
  if (order === null || typeof fromSid !== 'number' || fields?.get('toSid') !== ownSid) return null;
  return { order, fromSid, mac };
}

/** `count` numbers the words of one answer from 0 on. */
export function sealWord(word: Word, count: number, order: Uint8Array, key: Uint8Array): Buffer {
  const body = codec.encode(word);
  return frameOf(macOf(key, WORD_LABEL, order, countBytes(count), body), body);
}

/** Null for everything that is not exactly this word of the answer to this order. */
export function openWord(
  content: Buffer,
  count: number,
  order: Uint8Array,
  key: Uint8Array,
): Word | null {
  const fields = openBody(content, (body) =>
    macOf(key, WORD_LABEL, order, countBytes(count), body),
  );
  return fields === null ? null : decodeWord(fields);
}

/** Cuts frames out of a stream. */
export class FrameCutter {
  private readonly bytesMax: number;
  private rest: Buffer = Buffer.alloc(0);

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** What frames hold that are complete now; null when one is too long, and the stream is lost. */
  cut(chunk: Buffer): readonly Buffer[] | null {
    let bytes = this.rest.length === 0 ? chunk : Buffer.concat([this.rest, chunk]);
    const contents: Buffer[] = [];
    while (bytes.length >= LENGTH_BYTES) {
      const length = bytes.readUInt32BE(0);
      if (length > this.bytesMax) return null;
      if (bytes.length < LENGTH_BYTES + length) break;
      contents.push(bytes.subarray(LENGTH_BYTES, LENGTH_BYTES + length));
      bytes = bytes.subarray(LENGTH_BYTES + length);
    }
    this.rest = bytes;
    return contents;
  }
}

function frameOf(mac: Uint8Array, body: Uint8Array): Buffer {
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(mac.length + body.length);
  return Buffer.concat([length, mac, body]);
}

function openBody(content: Buffer, expected: (body: Buffer) => Buffer): Fields | null {
  if (content.length <= MAC_BYTES) return null;
  const body = content.subarray(MAC_BYTES);
  if (!timingSafeEqual(expected(body), content.subarray(0, MAC_BYTES))) return null;
  try {
    const item: unknown = codec.decode(body);
    return typeof item === 'object' && item !== null ? new Map(Object.entries(item)) : null;
  } catch {
    return null;
  }
}

function macOf(key: Uint8Array, label: string, ...parts: readonly Uint8Array[]): Buffer {
  const mac = createHmac('sha256', key).update(label);
  for (const part of parts) mac.update(part);
  return mac.digest();
}

function countBytes(count: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(count);
  return bytes;
}
