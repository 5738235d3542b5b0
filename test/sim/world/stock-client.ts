/** A model of how ZooKeeper's stock clients ping, time out, number requests and pair replies. */
import type { Transport } from '../../../node/client/session/transport.ts';
import {
  decodeConnectResponse,
  encodeConnectRequest,
  PASSWORD_BYTES,
} from '../../../node/common/jute/connect.ts';
import { FrameParser } from '../../../node/common/jute/frame-parser.ts';
import { JuteReader } from '../../../node/common/jute/reader.ts';
import { decodeReplyHeader } from '../../../node/common/jute/reply-decoder.ts';
import { encodeRequestFrame } from '../../../node/common/jute/requests.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { Xid } from '../../../node/common/jute/xids.ts';
import type { Cancel } from '../../../node/core/clock.ts';
import { LIMITS } from '../../../node/core/limits.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { Request } from '../../../node/core/request/requests.ts';
import { NO_SESSION, type SessionId } from '../../../node/core/session-id.ts';
import { decodeReplyBody, type ReplyBody } from '../../../node/tools/lab/clients/decode-reply.ts';
import type { StockName } from '../applications/setup.ts';
import type { SimEnsemble } from '../ensemble.ts';
import type { ClientMachine } from './client-machine.ts';
import type { SimBoard } from './sim-board.ts';

/** Times are fractions of the session timeout, and independent of the product's on purpose. */
interface Profile {
  /** It pings after it has sent nothing for this long, less a random part of `jitterMs`. */
  readonly ping: number;
  readonly jitterMs?: number;
  /** It leaves a server that has been silent for this long. */
  readonly readTimeout: number;
  /** It leaves if a ping is still unanswered when the next is due. */
  readonly needsPingReply?: true;
  readonly restartsXids?: true;
  /** Any reply, even to a ping, ends the oldest request. It pings only with none in flight. */
  readonly pairsByOrder?: true;
}

const PROFILES: Record<StockName, Profile> = {
  java: { ping: 1 / 3, readTimeout: 2 / 3 },
  kazoo: {
    ping: 1 / 3,
    jitterMs: 400,
    readTimeout: Number.POSITIVE_INFINITY,
    needsPingReply: true,
    restartsXids: true,
  },
  // The crate `zookeeper` 0.8 has no read timeout. This one stands for its program's watchdog.
  rust: { ping: 2 / 3, readTimeout: 4 / 3, pairsByOrder: true },
};

const CLIENT_PORT = 2181;
const RECONNECT_MS = 100;

/** Null if the connection was lost. */
export type Reply = (ReplyBody & { readonly err: number }) | null;

interface Call {
  readonly xid: number;
  readonly request: Request;
  readonly resolve?: (reply: Reply) => void;
}

/** One connection. Its times are on the client's clock. */
export interface StockLink {
  readonly board: SimBoard;
  readonly transport: Transport;
  readonly calls: Call[];
  isEstablished: boolean;
  sentAtMs: number;
  heardAtMs: number;
  /** When the unanswered ping was sent. */
  pingedAtMs: number | undefined;
  /** When it sent the last ping whose reply no later request could have forced out. */
  answeredPingAtMs: number;
  /** When the last silence of two thirds of the timeout ended. */
  overstayedAtMs: number;
}

export class StockClient {
  readonly name: StockName;
  readonly machine: ClientMachine;
  readonly profile: Profile;
  session: SessionId = NO_SESSION;
  timeoutMs: number;
  link: StockLink | undefined;
  /** Called once, before any other request can be sent on the next connection. */
  onConnected: (() => void) | undefined;
  onPing: (() => void) | undefined;
  /** Receives each reply that the real client would give to the wrong request. */
  onWrongReply: (text: string) => void = (text) => {
    throw new Error(text);
  };
  private readonly ensemble: SimEnsemble;
  private readonly requestedTimeoutMs: number;
  private password: Uint8Array = new Uint8Array(PASSWORD_BYTES);
  private lastZxid = 0;
  private lastXid = 0;
  private cancelTimer: Cancel | undefined;
  private readonly waiters: (() => void)[] = [];

  constructor(ensemble: SimEnsemble, machine: ClientMachine, name: StockName, timeoutMs: number) {
    this.ensemble = ensemble;
    this.machine = machine;
    this.name = name;
    this.profile = PROFILES[name];
    this.requestedTimeoutMs = timeoutMs;
    this.timeoutMs = timeoutMs;
  }

  get isConnected(): boolean {
    return this.link?.isEstablished === true;
  }

  /** Curator's rule: a lock is in doubt only while the connection is suspended. */
  trusts(session: SessionId): boolean {
    return this.isConnected && this.session.equals(session);
  }

  /** Leaves the current server, if any. After a failure, it tries the others in turn. */
  connect(board: SimBoard): void {
    this.disconnect();
    const { machine } = this;
    const transport = machine.dial({ host: board.host.address, port: CLIENT_PORT });
    const link: StockLink = {
      board,
      transport,
      calls: [],
      isEstablished: false,
      sentAtMs: machine.nowMs(),
      heardAtMs: machine.nowMs(),
      pingedAtMs: undefined,
      answeredPingAtMs: Number.NEGATIVE_INFINITY,
      overstayedAtMs: Number.NEGATIVE_INFINITY,
    };
    this.link = link;
    const parser = new FrameParser(LIMITS.replyBytesMax);
    transport.on('error', () => undefined);
    transport.on('close', () => this.leave(link));
    transport.on('data', (chunk) => {
      parser.push(chunk);
      for (let frame = parser.next(); frame && this.link === link; frame = parser.next())
        this.receive(link, Buffer.from(frame));
    });
    const { session, password, lastZxid: lastZxidSeen, requestedTimeoutMs: timeoutMs } = this;
    const request = { protocolVersion: 0, lastZxidSeen, timeoutMs, session, password };
    transport.once('connect', () =>
      transport.write(encodeConnectRequest({ ...request, readOnly: false, hasReadOnly: true })),
    );
    this.setTimer(this.timeoutMs / this.ensemble.boards.length, () => this.leave(link));
  }

  call(request: Request): Promise<Reply> {
    const { link } = this;
    if (!link?.isEstablished) return Promise.resolve(null);
    return new Promise((resolve) => this.send(link, { xid: ++this.lastXid, request, resolve }));
  }

  /** Resolves at the next watch event, change of the connection, or call of `wake`. */
  changed(): Promise<void> {
    return new Promise((resolve) => this.waiters.push(resolve));
  }

  wake(): void {
    for (const resolve of this.waiters.splice(0)) resolve();
  }

  private send(link: StockLink, call: Call): void {
    if (call.xid !== Xid.ping || this.profile.pairsByOrder) link.calls.push(call);
    link.sentAtMs = this.machine.nowMs();
    const writer = new JuteWriter();
    encodeRequestFrame(writer, call.xid, call.request);
    link.transport.write(writer.take());
  }

  private receive(link: StockLink, frame: Buffer): void {
    const nowMs = this.machine.nowMs();
    if (nowMs - link.heardAtMs > (this.timeoutMs * 2) / 3) link.overstayedAtMs = nowMs;
    link.heardAtMs = nowMs;
    if (!link.isEstablished) return this.establish(link, frame);
    const reader = new JuteReader(frame);
    const { xid, zxid, err } = decodeReplyHeader(reader);
    if (xid === Xid.notification) return this.wake();
    this.lastZxid = Math.max(this.lastZxid, zxid);
    if (xid === Xid.ping) {
      if (link.pingedAtMs === link.sentAtMs) link.answeredPingAtMs = link.sentAtMs;
      link.pingedAtMs = undefined;
      if (!this.profile.pairsByOrder) return;
    }
    const [call] = link.calls;
    if (call?.xid !== xid) {
      this.onWrongReply(
        `${this.name} takes the reply ${xid} for that to ${call?.xid ?? 'nothing'}`,
      );
      return this.leave(link);
    }
    link.calls.shift();
    call.resolve?.({ err, ...(err === 0 && decodeReplyBody(call.request, reader)) });
  }

  private establish(link: StockLink, frame: Buffer): void {
    const { timeoutMs, session, password } = decodeConnectResponse(frame);
    this.session = session;
    this.password = password ?? this.password;
    if (timeoutMs === 0) {
      this.note('has lost its session');
      this.lastZxid = 0;
      return this.leave(link);
    }
    this.note(`is connected to ${link.board.sid} in ${session}`);
    this.timeoutMs = timeoutMs;
    if (this.profile.restartsXids) this.lastXid = 0;
    link.isEstablished = true;
    link.sentAtMs = link.heardAtMs;
    this.keepAlive(link);
    const { onConnected } = this;
    this.onConnected = undefined;
    onConnected?.();
    this.wake();
  }

  private keepAlive(link: StockLink): void {
    const { profile, timeoutMs, machine } = this;
    const nowMs = machine.nowMs();
    const leaveAtMs = link.heardAtMs + timeoutMs * profile.readTimeout;
    if (nowMs >= leaveAtMs) return this.leave(link);
    const intervalMs = timeoutMs * profile.ping - machine.random() * (profile.jitterMs ?? 0);
    const idleSinceMs = Math.max(link.sentAtMs, profile.pairsByOrder ? link.heardAtMs : 0);
    let pingAtMs = idleSinceMs + intervalMs;
    if (nowMs >= pingAtMs) {
      if (profile.needsPingReply && link.pingedAtMs !== undefined) return this.leave(link);
      pingAtMs = nowMs + intervalMs;
      if (!profile.pairsByOrder || link.calls.length === 0) {
        link.pingedAtMs ??= nowMs;
        this.send(link, { xid: Xid.ping, request: { type: OpCode.ping } });
        this.onPing?.();
      }
    }
    this.setTimer(Math.min(pingAtMs, leaveAtMs) - nowMs, () => this.keepAlive(link));
  }

  private leave(link: StockLink): void {
    if (this.link !== link) return;
    this.disconnect();
    const { ensemble } = this;
    const next = ensemble.board((link.board.sid % ensemble.boards.length) + 1);
    this.setTimer(this.machine.prng.below(RECONNECT_MS), () => this.connect(next));
  }

  private disconnect(): void {
    const { link } = this;
    if (link?.isEstablished) this.note(`has left ${link.board.sid}`);
    this.link = undefined;
    link?.transport.destroy();
    for (const call of link?.calls ?? []) call.resolve?.(null);
    this.wake();
  }

  private setTimer(delayMs: number, action: () => void): void {
    this.cancelTimer?.();
    this.cancelTimer = this.machine.after(delayMs, action);
  }

  private note(text: string): void {
    this.ensemble.log.note(0, `${this.name} ${text}`);
  }
}
