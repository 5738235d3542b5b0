/**
 * ZooKeeper's QuorumAuthPacket, which carries SASL between servers. It has no length prefix:
 *
 *   long magic · int status · buffer token
 */
import { JuteError } from './errors.ts';
import { JuteWriter } from './writer.ts';

export const AUTH_MAGIC = Buffer.from('5f2435013501edcc', 'hex');
export const AuthStatus = { inProgress: 0, success: 1, error: -1 } as const;

const HEAD_BYTES = 16;
/** The limit of DIGEST-MD5. */
const TOKEN_BYTES_MAX = 4096;

export interface AuthPacket {
  readonly status: number;
  readonly token: Buffer;
  readonly bytesUsed: number;
}

export function encodeAuthPacket(status: number, token: Uint8Array = Buffer.alloc(0)): Buffer {
  return Buffer.concat([AUTH_MAGIC, new JuteWriter().int(status).buffer(token).take()]);
}

/** The packet at the start of `bytes`, or null while more bytes are needed. Throws JuteError. */
export function readAuthPacket(bytes: Buffer): AuthPacket | null {
  const magic = bytes.subarray(0, AUTH_MAGIC.length);
  if (!magic.equals(AUTH_MAGIC.subarray(0, magic.length))) throw new JuteError('not a SASL packet');
  if (bytes.length < HEAD_BYTES) return null;
  const length = bytes.readInt32BE(12);
  if (length < -1 || length > TOKEN_BYTES_MAX) {
    throw new JuteError(`SASL token of ${length} bytes: at most ${TOKEN_BYTES_MAX} expected`);
  }
  // A length of -1 is Java's null.
  const bytesUsed = HEAD_BYTES + Math.max(0, length);
  if (bytes.length < bytesUsed) return null;
  return { status: bytes.readInt32BE(8), token: bytes.subarray(HEAD_BYTES, bytesUsed), bytesUsed };
}
