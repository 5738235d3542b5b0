/**
 * Authenticated messages between host agents. The receiver first sends a challenge of 32 random
 * bytes. The command carries an HMAC-SHA256, under the cluster key, of the challenge and the
 * command body. Each response carries an HMAC of the command's HMAC, a sequence number and the
 * response body. This prevents replay of commands and responses. A frame is a 4-byte length, the
 * HMAC and a CBOR body. The body is decoded only after the HMAC has been verified.
 */

import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { decodeFields, encodeCbor } from '../../../node/common/formats/cbor.ts';
import { encodeLengthPrefixed } from '../../../node/common/formats/frames.ts';
import { acceptedKeys, type ClusterKey } from '../../../node/core/boards/key-forms.ts';
import type { Fields } from '../../../node/server/net/local/local-link.ts';
import {
  decodePowerCommand,
  decodePowerMessage,
  type PowerCommand,
  type PowerMessage,
} from './protocol.ts';

export const CHALLENGE_BYTES = 32;
export const COMMAND_BYTES_MAX = 1024;
export const RESPONSE_BYTES_MAX = 65_536;

const MAC_BYTES = 32;
const NONCE_BYTES = 16;
/** The labels distinguish commands from responses, and one protocol version from another. */
const COMMAND_LABEL = 'picket host order 1\0';
const RESPONSE_LABEL = 'picket host answer 1\0';

export interface SignedCommand {
  readonly frame: Buffer;
  /** Identifies this command. The responses are bound to it. */
  readonly mac: Buffer;
}

export interface VerifiedCommand {
  readonly command: PowerCommand;
  readonly fromSid: number;
  readonly mac: Buffer;
  /** The key that the sender used, and under which it expects the responses. */
  readonly key: Uint8Array;
}

export function createChallenge(): Buffer {
  return randomBytes(CHALLENGE_BYTES);
}

/** `toSid` names the receiver, so the command cannot be redirected to another host agent. */
export function signCommand(
  command: PowerCommand,
  [fromSid, toSid]: readonly [number, number],
  challenge: Uint8Array,
  key: Uint8Array,
): SignedCommand {
  // Without the nonce, two equal commands for one challenge would have interchangeable responses.
  const nonce = randomBytes(NONCE_BYTES).toString('base64');
  const body = encodeCbor({ ...command, fromSid, toSid, nonce });
  const mac = computeMac(key, COMMAND_LABEL, challenge, body);
  return { frame: encodeLengthPrefixed(mac, body), mac };
}

/** Returns null unless a holder of the key sent the command to `ownSid` for this challenge. */
export function verifyCommand(
  content: Buffer,
  ownSid: number,
  challenge: Uint8Array,
  clusterKey: ClusterKey,
): VerifiedCommand | null {
  for (const key of acceptedKeys(clusterKey)) {
    const fields = verifyBody(content, (body) => computeMac(key, COMMAND_LABEL, challenge, body));
    if (fields === null) continue;
    const command = decodePowerCommand(fields);
    const fromSid = fields.get('fromSid');
    if (command === null || typeof fromSid !== 'number' || fields.get('toSid') !== ownSid)
      return null;
    return { command, fromSid, mac: content.subarray(0, MAC_BYTES), key };
  }
  return null;
}

/** `sequence` is the sequence number of the response, starting at 0. */
export function signResponse(
  message: PowerMessage,
  sequence: number,
  commandMac: Uint8Array,
  key: Uint8Array,
): Buffer {
  const body = encodeCbor(message);
  const mac = computeMac(key, RESPONSE_LABEL, commandMac, encodeSequence(sequence), body);
  return encodeLengthPrefixed(mac, body);
}

/** Returns null unless this is response number `sequence` to this command. */
export function verifyResponse(
  content: Buffer,
  sequence: number,
  commandMac: Uint8Array,
  key: Uint8Array,
): PowerMessage | null {
  const fields = verifyBody(content, (body) =>
    computeMac(key, RESPONSE_LABEL, commandMac, encodeSequence(sequence), body),
  );
  return fields === null ? null : decodePowerMessage(fields);
}

function verifyBody(content: Buffer, computeExpectedMac: (body: Buffer) => Buffer): Fields | null {
  if (content.length <= MAC_BYTES) return null;
  const body = content.subarray(MAC_BYTES);
  if (!timingSafeEqual(computeExpectedMac(body), content.subarray(0, MAC_BYTES))) return null;
  return decodeFields(body);
}

function computeMac(key: Uint8Array, label: string, ...parts: readonly Uint8Array[]): Buffer {
  const mac = createHmac('sha256', key).update(label);
  for (const part of parts) mac.update(part);
  return mac.digest();
}

function encodeSequence(sequence: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(sequence);
  return bytes;
}
