/**
 * Issues and verifies session passwords. A keyed session (see session-id-generator.ts) has an HMAC
 * of its id under the cluster key as its password. Any other session has ZooKeeper's password,
 * which anybody can derive from the id.
 *
 * The session id alone determines the kind of password. A session therefore keeps its kind at every
 * stage of `picket.cluster.tls`, and the derivable password is never accepted for a keyed session.
 *
 * Sessions survive a key rotation. It restarts every server with the new key, so every client
 * reconnects and adopts the new password in the connect response before the old key is removed.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { acceptedKeys, type ClusterKey } from '../../core/boards/key-forms.ts';
import { invariant } from '../../core/invariant.ts';
import type { SessionId } from '../../core/session-id.ts';
import { isKeyedSession } from '../../core/tree/sessions/session-id-generator.ts';
import { PASSWORD_BYTES, sessionPassword } from '../../core/tree/sessions/session-password.ts';

export function issuePassword(id: SessionId, key: ClusterKey | undefined): Buffer {
  if (!isKeyedSession(id)) return Buffer.from(sessionPassword(id));
  invariant(key !== undefined, 'a keyed session is only served with a cluster key');
  return keyedPassword(id, key.first);
}

export function verifyPassword(
  id: SessionId,
  password: Uint8Array | null,
  key: ClusterKey | undefined,
): boolean {
  if (password?.length !== PASSWORD_BYTES) return false;
  if (!isKeyedSession(id)) return timingSafeEqual(sessionPassword(id), password);
  if (key === undefined) return false;
  return acceptedKeys(key).some((it) => timingSafeEqual(keyedPassword(id, it), password));
}

function keyedPassword(id: SessionId, key: Uint8Array): Buffer {
  const mac = createHmac('sha256', key).update(`picket session password 1\0${id}`);
  return mac.digest().subarray(0, PASSWORD_BYTES);
}
