/**
 * Holds clients between the loss of a leader and the start of the next. They stay connected and
 * their requests wait until the new leader's history shows which were committed, or until a
 * timeout. A client is disconnected before it would time out by itself and move its session to
 * another server.
 */

import type { Cancel, Clock } from '../../core/clock.ts';
import { SESSION_TIMING } from '../../core/session-timing.ts';
import type { Client } from './handshake.ts';

export interface ElectionPauseOptions {
  /** picket.clients.electionPatienceMs; 0 disables the pause. */
  readonly timeoutMs: number;
  readonly clock: Clock;
  readonly clients: () => Iterable<Client>;
  /** Called when the pause times out. */
  readonly onTimeout: () => void;
}

export class ElectionPause {
  private readonly options: ElectionPauseOptions;
  /** Infinity while there is no pause. */
  private sinceMs = Number.POSITIVE_INFINITY;
  /** Incremented on each start and end, so that a deferred action never runs after its pause. */
  private generation = 0;
  private cancel: Cancel | null = null;
  private onSynced: (() => void) | null = null;

  constructor(options: ElectionPauseOptions) {
    this.options = options;
  }

  get isActive(): boolean {
    return this.sinceMs !== Number.POSITIVE_INFINITY;
  }

  get elapsedMs(): number {
    return this.isActive ? Math.round(this.options.clock.monotonicMs() - this.sinceMs) : 0;
  }

  /** False if the pause is disabled. */
  begin(): boolean {
    const { timeoutMs, clock } = this.options;
    if (timeoutMs === 0) return false;
    this.end();
    this.sinceMs = clock.monotonicMs();
    this.check();
    return true;
  }

  end(): void {
    this.generation += 1;
    this.sinceMs = Number.POSITIVE_INFINITY;
    this.onSynced = null;
    this.cancel?.();
    this.cancel = null;
  }

  /** Holds a connect request and stops reading from that client. */
  hold(client: Client, frame: Buffer): void {
    client.session.connection.pause();
    client.heldConnectFrame = frame;
  }

  /** Runs `action` after the Zab core has handled its current input, unless the pause has ended. */
  afterStep(action: () => void): void {
    const { generation } = this;
    this.options.clock.afterIteration(() => {
      if (generation === this.generation) action();
    });
  }

  /** Runs `action` when the next `sync` with the leader completes: see `onSyncDone`. */
  awaitSync(action: () => void): void {
    this.onSynced = action;
  }

  /** Called when a sync completes; true if it was the awaited one. */
  onSyncDone(): boolean {
    if (this.onSynced === null) return false;
    this.afterStep(this.onSynced);
    this.onSynced = null;
    return true;
  }

  /** Keeps the deferred actions: if a leader has been found, nothing else resumes the service. */
  private timeOut(): void {
    const { generation, onSynced } = this;
    this.options.onTimeout();
    this.generation = generation;
    this.onSynced = onSynced;
  }

  /** Disconnects the clients that have timed out, and schedules the next check. */
  private check(): void {
    const { clock, clients, timeoutMs } = this.options;
    const nowMs = clock.monotonicMs();
    const endMs = this.sinceMs + timeoutMs;
    if (nowMs >= endMs) return this.timeOut();
    let nextMs = endMs;
    for (const { session } of clients()) {
      if (session.isDisconnected || session.id.isNone) continue;
      const deadlineMs =
        session.lastContactMs + session.timeoutMs * SESSION_TIMING.server.electionHold;
      if (deadlineMs > nowMs) nextMs = Math.min(nextMs, deadlineMs);
      else session.connection.close('no leader was elected in time for its session timeout');
    }
    this.cancel = clock.after(Math.ceil(nextMs - nowMs), () => this.check());
  }
}
