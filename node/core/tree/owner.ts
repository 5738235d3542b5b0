/**
 * As in ZooKeeper (EphemeralType.java), a znode's `ephemeralOwner` is zero, the session that owns
 * the ephemeral, or a marker for an extended type. A session id must never look like a marker.
 * Its top byte is the sid, and a TTL marker's top byte is 0xff, so the largest sid is 254.
 */
import { invariant } from '../invariant.ts';
import { SessionId } from '../session-id.ts';

/** Marks a container: a znode that is deleted after its last child. */
export const CONTAINER_OWNER = new SessionId(0x80000000, 0);

export const TTL_MAX_MS = 2 ** 40 - 1;

export type OwnerKind = 'none' | 'session' | 'container' | 'ttl';

export function ownerKind(owner: SessionId): OwnerKind {
  if (owner.isNone) return 'none';
  if (owner.equals(CONTAINER_OWNER)) return 'container';
  // 0xff in the top byte, then 16 bits that name the extended type: 0 is TTL.
  return owner.hi >>> 8 === 0xff0000 ? 'ttl' : 'session';
}

/** The marker for a znode that expires `ttlMs` (1 to TTL_MAX_MS) after its last change. */
export function ttlOwner(ttlMs: number): SessionId {
  invariant(isTtl(ttlMs), 'a TTL fits in its marker', { ttlMs });
  return new SessionId(0xff000000 + Math.floor(ttlMs / 2 ** 32), ttlMs % 2 ** 32);
}

/** Milliseconds; only for an owner of kind `ttl`. */
export function ttlOf(owner: SessionId): number {
  invariant(ownerKind(owner) === 'ttl', 'the owner is a TTL marker', { owner: owner.toString() });
  return (owner.hi & 0xff) * 2 ** 32 + (owner.lo >>> 0);
}

export function isTtl(ttlMs: number): boolean {
  return Number.isInteger(ttlMs) && ttlMs > 0 && ttlMs <= TTL_MAX_MS;
}
