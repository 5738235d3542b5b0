/**
 * A session that its client has given up. It may live on, because a new leader restarts its
 * timeout, and its ephemerals would then block that client. The next session closes it first.
 */
import type { SessionId } from '../../core/session-id.ts';

/** Resuming the session renews it, so a client that cannot close it must let it expire. */
const HANDSHAKES_MAX = 4;

export class AbandonedSession {
  readonly id: SessionId;
  readonly password: Uint8Array;
  /** Its lock holders may work until then. */
  keptUntilMs = Number.NEGATIVE_INFINITY;
  handshakesLeft = HANDSHAKES_MAX;

  constructor(id: SessionId, password: Uint8Array) {
    this.id = id;
    this.password = password;
  }
}
