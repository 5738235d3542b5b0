/**
 * The 16-byte password that a client presents to resume its session on another server. ZooKeeper
 * derives it from the session id with java.util.Random, so every server in an ensemble must do
 * exactly the same. `SUPER_SECRET` is publicly known, so the password only prevents accidents. With
 * cluster TLS, passwords can be derived from the cluster key instead; see the keyed sessions in
 * node/server/sessions/passwords.ts.
 */
import type { SessionId } from '../../session-id.ts';

export const PASSWORD_BYTES = 16;

const SUPER_SECRET = 0xb3415c00n;
const MULTIPLIER = 0x5deece66dn;
const INCREMENT = 0xbn;
const STATE_BITS = 48;

export function sessionPassword(id: SessionId): Uint8Array {
  const out = new Uint8Array(PASSWORD_BYTES);
  let state = BigInt.asUintN(STATE_BITS, id.toBigInt() ^ SUPER_SECRET ^ MULTIPLIER);
  for (let at = 0; at < PASSWORD_BYTES; at += 4) {
    state = BigInt.asUintN(STATE_BITS, state * MULTIPLIER + INCREMENT);
    // nextInt() is the upper 32 bits of the state; nextBytes emits them low byte first.
    const word = Number(state >> 16n);
    for (let i = 0; i < 4; i += 1) out[at + i] = (word >>> (8 * i)) & 0xff;
  }
  return out;
}
