/**
 * Per-connection and per-port statistics for `stat` and `cons`, with ZooKeeper's meanings. The port
 * counts frames; the session records requests and replies.
 */
import type { Zxid } from '../../../core/zxid.ts';

const CLOSE_CAUSES = [
  'client',
  'server',
  'badFrame',
  'slowReader',
  'noSession',
  'throttled',
] as const;
/** Why a connection closed: by the client, by this server, or because of a client error. */
export type CloseCause = (typeof CLOSE_CAUSES)[number];

/** Counts all connections since the start, closed ones included. */
export class PortStats {
  /** Frames and four-letter words received; frames and four-letter word responses sent. */
  received = 0;
  sent = 0;
  /** Includes length prefixes. */
  bytesReceived = 0;
  /** Connections refused because of a connection limit. */
  refused = 0;
  /** TLS handshakes that failed or timed out, and those refused because too many were pending. */
  failedHandshakes = 0;
  excessHandshakes = 0;
  /** Plain connections to a server that offers TLS, from other machines and from loopback. */
  plainRemote = 0;
  plainLocal = 0;
  readonly closeCounts: Record<CloseCause, number> = {
    client: 0,
    server: 0,
    badFrame: 0,
    slowReader: 0,
    noSession: 0,
    throttled: 0,
  };

  /** Resets the counters, for the `srst` command. */
  reset(): void {
    this.received = 0;
    this.sent = 0;
    this.bytesReceived = 0;
    this.refused = 0;
    this.failedHandshakes = 0;
    this.excessHandshakes = 0;
    this.plainRemote = 0;
    this.plainLocal = 0;
    for (const cause of CLOSE_CAUSES) this.closeCounts[cause] = 0;
  }
}

export class ConnectionStats {
  /** When the connection was made, in milliseconds since 1970. */
  readonly establishedAtMs: number;
  /** Frames in and out. */
  received = 0;
  sent = 0;
  /** Requests that have no reply yet, reported as `queued`. */
  outstanding = 0;
  /** The op code of the last reply; null before the first. */
  lastOpCode: number | null = null;
  lastXid = -1;
  lastZxid: Zxid = -1;
  lastReplyAtMs = 0;
  lastLatencyMs = 0;
  maxLatencyMs = 0;
  private lowestLatencyMs = Number.POSITIVE_INFINITY;
  private latencySumMs = 0;
  private replies = 0;

  constructor(establishedAtMs: number) {
    this.establishedAtMs = establishedAtMs;
  }

  get minLatencyMs(): number {
    return this.replies === 0 ? 0 : this.lowestLatencyMs;
  }

  get averageLatencyMs(): number {
    return this.replies === 0 ? 0 : Math.round(this.latencySumMs / this.replies);
  }

  /** Records a reply to request `xid`, sent at `nowMs` (milliseconds since 1970). */
  recordReply(opCode: number, xid: number, zxid: Zxid, latencyMs: number, nowMs: number): void {
    this.lastOpCode = opCode;
    this.lastXid = xid;
    this.lastZxid = zxid;
    this.lastReplyAtMs = nowMs;
    this.lastLatencyMs = latencyMs;
    this.lowestLatencyMs = Math.min(this.lowestLatencyMs, latencyMs);
    this.maxLatencyMs = Math.max(this.maxLatencyMs, latencyMs);
    this.latencySumMs += latencyMs;
    this.replies += 1;
  }

  /** `crst`: resets the statistics, except for the count of outstanding requests. */
  reset(): void {
    this.received = 0;
    this.sent = 0;
    this.lastOpCode = null;
    this.lastXid = -1;
    this.lastZxid = -1;
    this.lastReplyAtMs = 0;
    this.lastLatencyMs = 0;
    this.maxLatencyMs = 0;
    this.lowestLatencyMs = Number.POSITIVE_INFINITY;
    this.latencySumMs = 0;
    this.replies = 0;
  }
}
