/**
 * How a command becomes the super user without a password. It sends SASL tokens with the xid
 * `Xid.superLogin`, which other servers take for the start of an ordinary SASL login:
 *
 *     empty token  →  challenge  →  proof of the cluster key  →  ACCEPTED, or no token
 *
 * The socket in the data directory answers the empty token with ACCEPTED. A proof covers the
 * server's address and port, so a host that answers for a member's name cannot pass it on.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { acceptedKeys, type ClusterKey } from '../../core/boards/key-forms.ts';

/** The server's end of a connection. */
export interface ServerEnd {
  readonly address: string | undefined;
  readonly port: number | undefined;
}

export const ACCEPTED = Buffer.from('picket-super-accepted');

const PREFIX = Buffer.from('picket-super-challenge:');
const NONCE_BYTES = 32;
const MAC_BYTES = 32;

export function createChallenge(): Buffer {
  return Buffer.concat([PREFIX, randomBytes(NONCE_BYTES)]);
}

export function isChallenge(token: Buffer): boolean {
  const prefix = token.subarray(0, PREFIX.length);
  return token.length === PREFIX.length + NONCE_BYTES && prefix.equals(PREFIX);
}

/** It has a part for each key, because two boards may share only one during a rotation. */
export function createProof(key: ClusterKey, challenge: Buffer, server: ServerEnd): Buffer {
  return Buffer.concat(computeMacs(key, challenge, server));
}

export function isValidProof(
  proof: Uint8Array,
  key: ClusterKey,
  challenge: Buffer,
  server: ServerEnd,
): boolean {
  const parts = [proof.subarray(0, MAC_BYTES), proof.subarray(MAC_BYTES)];
  return computeMacs(key, challenge, server).some((mac) =>
    parts.some((part) => part.length === MAC_BYTES && timingSafeEqual(part, mac)),
  );
}

function computeMacs(key: ClusterKey, challenge: Buffer, { address, port }: ServerEnd): Buffer[] {
  // The two ends differ in the zone of a link-local address, and in how they write IPv4.
  const host = address?.replace(/^::ffff:(?=\d+\.)|%.*/gi, '');
  return acceptedKeys(key).map((it) =>
    createHmac('sha256', it).update(challenge).update(`${host} ${port}`).digest(),
  );
}
