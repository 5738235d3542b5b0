/**
 * Reports why a connection between servers was refused. The listener sends a short notice before it
 * closes the connection, so that both servers can log the cause. A notice is a TLS alert or a
 * failed SASL status. No election or quorum traffic starts with the same byte as a notice.
 *
 * Notices are not authenticated. They are used only for diagnostics, and never cause a fallback to
 * weaker security.
 */

import { AUTH_MAGIC } from '../../../../common/jute/quorum-auth.ts';
import { formatServers } from '../../../../core/boards/domains.ts';
import type { Timers } from '../../../../core/clock.ts';
import type { Log } from '../../../../core/log-sink.ts';
import type { Socket } from '../../network.ts';

/** A handshake failure with a known cause. The security code logs it, so the ports must not. */
export class Refusal extends Error {
  override readonly name = 'Refusal';
  /** What the listening side sends to the refused peer. */
  readonly notice: Uint8Array | undefined;

  constructor(message: string, notice?: Uint8Array) {
    super(message);
    this.notice = notice;
  }
}

/** The peer closed the connection without a notice. It may have refused it, or just stopped. */
export class SuspectedRefusal extends Refusal {}

/** The other server does not have this server's cluster key. */
export class KeyRefusal extends Refusal {}

const ALERT_RECORD = 0x15;
const ALERTS = {
  handshakeFailure: 40,
  accessDenied: 49,
  insufficientSecurity: 71,
  unknownPskIdentity: 115,
} as const;

export function encodeAlert(name: keyof typeof ALERTS): Buffer {
  return Buffer.of(ALERT_RECORD, 3, 3, 0, 2, 2, ALERTS[name]);
}

/** Explains the first bytes from a listener; null unless they are a notice. */
export function explainNotice(bytes: Buffer): string | null {
  if (bytes[0] === AUTH_MAGIC[0]) {
    return 'SASL is required there; set quorum.auth.learnerRequireSasl=true on this server';
  }
  if (bytes[0] !== ALERT_RECORD) return null;
  return (
    'TLS is required there, and this server connects without it; set picket.cluster.tls to the ' +
    'same or an adjacent stage on all servers, and sslQuorum to the same value'
  );
}

/** Longer than any pause between the dials of a server that is not serving. */
const EXPIRY_MS = 10_000;
/** A suspected refusal is confirmed if it recurs at least this long after it was first seen. */
const CONFIRMATION_MS = 500;

interface Entry {
  reason: string;
  readonly firstAtMs: number;
  atMs: number;
  isConfirmed: boolean;
}

/** The servers that recently refused this server's connections, or that it refused to trust. */
export class DialRefusals {
  private readonly timers: Timers;
  private readonly log: Log;
  sids: ReadonlySet<number>;
  private readonly latest = new Map<number, Entry>();

  /** Only `sids`, the listed servers, are tracked. */
  constructor(sids: ReadonlySet<number>, timers: Timers, log: Log) {
    this.sids = sids;
    this.timers = timers;
    this.log = log;
  }

  /** One message for each distinct reason, listing the affected servers. */
  get explanations(): string[] {
    const sidsByReason = new Map<string, number[]>();
    for (const sid of this.sids) {
      const entry = this.recent(sid);
      if (entry?.isConfirmed !== true) continue;
      sidsByReason.set(entry.reason, [...(sidsByReason.get(entry.reason) ?? []), sid]);
    }
    return Array.from(sidsByReason, ([reason, sids]) => formatRefusal(sids, reason));
  }

  has(sid: number): boolean {
    return this.recent(sid)?.isConfirmed === true;
  }

  /** Records a refusal. Each new reason is logged once, when it is confirmed. */
  record(sid: number, refusal: Refusal): void {
    if (!this.sids.has(sid)) return;
    const atMs = this.timers.nowMs();
    const reason = refusal.message;
    const previous = this.recent(sid);
    const isSuspected = refusal instanceof SuspectedRefusal;
    const isSame = withoutNumbers(previous?.reason ?? '') === withoutNumbers(reason);
    // A suspected refusal must not replace a reason that was just recorded for the same failure.
    if (isSuspected && !isSame && atMs - (previous?.atMs ?? -Infinity) < CONFIRMATION_MS) return;
    const fresh = { reason, firstAtMs: atMs, atMs, isConfirmed: false };
    const entry = isSame ? (previous ?? fresh) : fresh;
    entry.reason = reason;
    entry.atMs = atMs;
    this.latest.set(sid, entry);
    const isTooEarly = isSuspected && atMs - entry.firstAtMs < CONFIRMATION_MS;
    if (entry.isConfirmed || isTooEarly) return;
    entry.isConfirmed = true;
    this.log.warn(formatRefusal([sid], reason));
  }

  /** Records whether the first bytes on a dialed connection are a notice. */
  watch(socket: Socket, sid: number): void {
    const onData = (chunk: Buffer): void => {
      socket.off('data', onData);
      const reason = explainNotice(chunk);
      if (reason === null) this.latest.delete(sid);
      else {
        const refusal = new Refusal(reason);
        this.record(sid, refusal);
        socket.destroy(refusal);
      }
    };
    socket.on('data', onData);
  }

  private recent(sid: number): Entry | undefined {
    const entry = this.latest.get(sid);
    const isRecent = entry !== undefined && this.timers.nowMs() - entry.atMs < EXPIRY_MS;
    return isRecent ? entry : undefined;
  }
}

/** Masks numbers for comparison, because a reason may include the current time. */
function withoutNumbers(reason: string): string {
  return reason.replace(/\d+/g, '#');
}

function formatRefusal(sids: readonly number[], reason: string): string {
  return `cannot connect to ${formatServers(sids)}: ${reason}`;
}
