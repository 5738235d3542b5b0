/**
 * One connection to one server: handshake, framing and pings. Matching replies to requests is left
 * to the session. A connection closes exactly once, with a reason. It times out after two thirds of
 * the session timeout without data, which leaves one third to find another server.
 */

import {
  type ConnectRequest,
  type ConnectResponse,
  decodeConnectResponse,
  encodeConnectRequest,
} from '../../common/jute/connect.ts';
import { FrameParser } from '../../common/jute/frame-parser.ts';
import { encodeRequestFrame } from '../../common/jute/requests.ts';
import { JuteWriter } from '../../common/jute/writer.ts';
import { Xid } from '../../common/jute/xids.ts';
import { explainPendingLookup } from '../../common/names/resolver.ts';
import type { Cancel } from '../../core/clock.ts';
import { LIMITS } from '../../core/limits.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { SESSION_TIMING } from '../../core/session-timing.ts';
import { errorCode } from '../../core/system-error.ts';
import { formatHostPort, type HostPort } from './connect-string.ts';
import type { MonitoredConnection, SilenceMonitor } from './early-failover.ts';
import type { Environment } from './environment.ts';
import { CLOSE_CODES, type Dial, LIMIT_HINT, type Transport } from './transport.ts';

/** The largest reply that a server sends at its default settings. */
const REPLY_BYTES_MAX = LIMITS.replyBytesMax;
const PING_INTERVAL_MS_MAX = 10_000;
const PING_MARGIN_MS = 1_000;
const XID_BYTES = 4;
const PING = encodePing();

export interface ConnectionEvents {
  /** The handshake response. A timeoutMs of 0 means that the session has expired. */
  readonly onHandshake: (response: ConnectResponse) => void;
  /** Called for each frame after the handshake. If it throws, the connection closes. */
  readonly onFrame: (frame: Buffer) => void;
  /** Called exactly once, also after `end`. */
  readonly onEnd: (reason: Error) => void;
}

export interface ConnectionTiming {
  readonly env: Environment;
  /** Covers connecting and the handshake. */
  readonly connectTimeoutMs: number;
  /** Replaces a longer session timeout in the server's response. */
  readonly sessionTimeoutMsMax: number;
  readonly pingsPerTimeout: number;
  readonly monitor: SilenceMonitor | undefined;
}

export class ServerConnection implements MonitoredConnection {
  readonly host: HostPort;
  readonly server: string;
  phase: MonitoredConnection['phase'] = 'connecting';
  /** When data last arrived. */
  receivedAtMs = 0;
  /** When this process last resumed sending after a pause of more than two ping intervals. */
  resumedAtMs = Number.NEGATIVE_INFINITY;
  /** The request for a new session has timed out. The server may have committed that session. */
  hasLostNewSession = false;
  private readonly socket: Transport;
  private readonly parser = new FrameParser(REPLY_BYTES_MAX);
  private readonly events: ConnectionEvents;
  private readonly sessionTimeoutMsMax: number;
  private readonly pingsPerTimeout: number;
  private readonly monitor: SilenceMonitor | undefined;
  private readonly env: Environment;
  private cancelTimer: Cancel;
  private isEnded = false;
  private hasSentHandshake = false;
  private readTimeoutMs = 0;
  private pingIntervalMs = 0;
  private sentAtMs = 0;
  /** The frames that have no reply yet, including the handshake. */
  private unanswered = 1;
  private unansweredPings = 0;
  private awaitingSinceMs: number;

  /** Connects immediately. */
  constructor(
    dial: Dial,
    host: HostPort,
    { env, connectTimeoutMs, sessionTimeoutMsMax, pingsPerTimeout, monitor }: ConnectionTiming,
    handshake: ConnectRequest,
    events: ConnectionEvents,
  ) {
    this.env = env;
    this.awaitingSinceMs = env.nowMs();
    this.host = host;
    this.server = formatHostPort(host);
    this.monitor = monitor;
    this.events = events;
    this.sessionTimeoutMsMax = sessionTimeoutMsMax;
    this.pingsPerTimeout = pingsPerTimeout;
    this.socket = dial(host);
    this.socket.once('connect', () => this.sendHandshake(handshake));
    this.socket.on('data', (chunk) => this.onData(chunk));
    this.socket.on('error', (error) => {
      if (this.phase !== 'open' && CLOSE_CODES.includes(errorCode(error))) this.onClose();
      else this.end(error);
    });
    this.socket.on('close', () => this.onClose());
    this.cancelTimer = env.after(connectTimeoutMs, () => {
      this.hasLostNewSession = this.hasSentHandshake && handshake.session.isNone;
      const silence = new Error(`${this.server} did not answer within ${connectTimeoutMs} ms`);
      this.end(explainPendingLookup(host.host) ?? silence);
    });
    monitor?.watch(this);
  }

  get silentSinceMs(): number | undefined {
    return this.unanswered > 0 ? Math.max(this.awaitingSinceMs, this.receivedAtMs) : undefined;
  }

  send(frame: Uint8Array): void {
    if (this.isEnded) return;
    const nowMs = this.env.nowMs();
    const hasMissedPing = nowMs - this.sentAtMs > 2 * this.pingIntervalMs;
    if (hasMissedPing) this.resumedAtMs = nowMs;
    this.sentAtMs = nowMs;
    this.socket.write(frame);
    this.unanswered += 1;
    if (this.unanswered > 1) return;
    this.awaitingSinceMs = nowMs;
    this.monitor?.watch(this);
  }

  /** Closes the socket and, on the first call, invokes `onEnd` synchronously. */
  end(reason: Error): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.cancelTimer();
    this.monitor?.stop();
    this.socket.destroy();
    this.events.onEnd(reason);
  }

  private onClose(): void {
    // The protocol has no reply for either cause.
    const cause = this.phase === 'open' ? '' : `: it may lack a quorum, or ${LIMIT_HINT}`;
    this.end(new Error(`${this.server} closed the connection${cause}`));
  }

  private sendHandshake(handshake: ConnectRequest): void {
    if (this.isEnded) return;
    this.hasSentHandshake = true;
    if (!handshake.session.isNone) this.phase = 'resuming';
    this.sentAtMs = this.env.nowMs();
    this.awaitingSinceMs = this.sentAtMs;
    this.socket.write(encodeConnectRequest(handshake));
  }

  private onData(chunk: Buffer): void {
    const isRoundTrip = this.phase === 'open' && this.awaitingSinceMs > this.receivedAtMs;
    this.receivedAtMs = this.env.nowMs();
    this.monitor?.onData(isRoundTrip ? this.receivedAtMs - this.awaitingSinceMs : undefined);
    if (this.phase !== 'open' && chunk.toString('latin1', 0, 5) === 'HTTP/') {
      return this.end(new Error(`${this.server} is an HTTP port, not a client port such as 2181`));
    }
    try {
      this.parser.push(chunk);
      for (;;) {
        const frame = this.isEnded ? null : this.parser.next();
        if (frame === null) return;
        if (this.phase === 'open') this.handleFrame(frame);
        else this.handleHandshake(frame);
      }
    } catch (error) {
      this.end(error instanceof Error ? error : new Error(String(error)));
    }
  }

  private handleFrame(frame: Buffer): void {
    const xid = frame.length >= XID_BYTES ? frame.readInt32BE(0) : Xid.notification;
    // A server that delays requests also sends ping replies that were not requested.
    const isReply = xid === Xid.ping ? this.unansweredPings > 0 : xid !== Xid.notification;
    if (isReply) this.unanswered -= 1;
    if (isReply && xid === Xid.ping) this.unansweredPings -= 1;
    this.events.onFrame(frame);
  }

  private handleHandshake(frame: Buffer): void {
    const response = decodeConnectResponse(frame);
    const timeoutMs = Math.min(response.timeoutMs, this.sessionTimeoutMsMax);
    this.phase = 'open';
    this.unanswered -= 1;
    this.cancelTimer();
    this.readTimeoutMs = Math.floor(timeoutMs * SESSION_TIMING.client.readTimeout);
    this.pingIntervalMs = timeoutMs / this.pingsPerTimeout;
    if (timeoutMs > 0) this.checkLiveness();
    this.events.onHandshake({ ...response, timeoutMs });
  }

  /** Pings when idle, closes the connection on a read timeout, and schedules the next check. */
  private checkLiveness(): void {
    const nowMs = this.env.nowMs();
    const sinceReceivedMs = nowMs - this.receivedAtMs;
    if (sinceReceivedMs >= this.readTimeoutMs) {
      this.end(new Error(`no data from ${this.server} for ${Math.round(sinceReceivedMs)} ms`));
      return;
    }
    if (this.pingInMs(nowMs) <= 0) {
      this.unansweredPings += 1;
      this.send(PING);
    }
    const nextMs = Math.min(this.readTimeoutMs - sinceReceivedMs, this.pingInMs(nowMs));
    const delayMs = Math.max(1, Math.ceil(nextMs));
    // The socket keeps the process alive, not this timer.
    this.cancelTimer = this.env.after(delayMs, () => this.checkLiveness(), 'background');
  }

  private pingInMs(nowMs: number): number {
    const idleMs = nowMs - this.sentAtMs;
    const marginMs = idleMs > PING_MARGIN_MS ? PING_MARGIN_MS : 0;
    return Math.min(this.pingIntervalMs - idleMs - marginMs, PING_INTERVAL_MS_MAX - idleMs);
  }
}

function encodePing(): Buffer {
  const writer = new JuteWriter(16);
  encodeRequestFrame(writer, Xid.ping, { type: OpCode.ping });
  return writer.take();
}
