/**
 * A simulated MQTT broker, with the real bridge on each board. Messages arrive in order after a
 * delay. When a process exits or a connection breaks, some in-flight messages still arrive,
 * unacknowledged. Depending on the plan, the broker also refuses events and lock topics, and
 * restarts with all, old or none of its retained messages, and servers start with different
 * settings. A floating address moves to an empty broker, at random or when the leader dies.
 */
import type { Prng } from '../../../node/core/prng.ts';
import { MqttBridge, type MqttBridgeOptions } from '../../../node/server/mqtt/bridge.ts';
import type {
  BrokerLink,
  LinkEvents,
  OnResponse,
  Payload,
  Refusal,
} from '../../../node/server/mqtt/broker-link.ts';
import { CatchUpService } from '../../../node/server/mqtt/catch-up/catch-up-service.ts';
import type { PublishedHistory } from '../../../node/server/mqtt/catch-up/pages.ts';
import { BRIDGE_LIMITS } from '../../../node/server/mqtt/limits.ts';
import { LockTopics } from '../../../node/server/mqtt/lock-topics.ts';
import { ChangeNumbering, treeSource } from '../../../node/server/mqtt/peer-bridge.ts';
import type { PeerHooks } from '../../../node/server/runtime/peer-options.ts';
import type { VirtualTime } from '../../helpers/sim/virtual-time.ts';
import type { Plan } from '../plan.ts';
import { QUIET_PATH } from '../workload.ts';
import type { SimBoard } from './sim-board.ts';
import type { SimLog } from './sim-log.ts';

export const CATCH_UP = 'picket/catchup/';

const DELAY_MAX_MS = 20;
const RECONNECT_MS = 50;

/** One PUBLISH in this many breaks the connection. */
const BREAKS_ONE_IN = 1000;
/** After this long without a message or a change, nothing is in flight or pending. */
const QUIET_MS = 500;
const LIMITS = {
  ...{ cursorWaitMs: 200, sweepQuietMs: 200, cursorEveryChanges: 64 },
  ...{ refusedRetryMinMs: 100, refusedRetryMaxMs: QUIET_MS / 2 },
};

const RESTARTS_ONE_IN = 1500;
const OUTAGE_MAX_MS = 1500;
const REFUSES_ONE_IN = 300;
/** The ACL forbids lock topics during every other period of this length. */
const ACL_PERIOD_MS = 1300;
const NOT_AUTHORIZED: Refusal = { code: 0x87, text: '0x87 Not authorized', detail: undefined };

const FAILOVER_CHECK_MS = 20;
const FAILS_OVER_ONE_IN_CHECKS = 300;
/** Bounds the move of the address, and the time until a server notices its dead connection. */
const FAILOVER_MAX_MS = 500;

export type BridgeSettings = Pick<
  MqttBridgeOptions,
  'selection' | 'publishesValues' | 'replayBytesMax'
> & { readonly publishesLocks: boolean };

const SELECTIONS = [
  {},
  { exclude: ['/a', '/g0/c', '/vote', '/pump/lock-0000000000', '/pool/locks'] },
  { include: ['/b', '/m', '/q', '/g1/c', QUIET_PATH, '/pump', '/seats', '/pool/locks'] },
];

/** Receives a message, with the sid of the server that published it. */
export type BrokerListener = (topic: string, payload: string, senderSid: number) => void;

export interface BrokerClient {
  /** Delivers a live message if the client has subscribed to it. */
  offer(topic: string, payload: string): void;
  /** The broker is gone, so nothing more arrives. If `isSilent`, the connection is not reset. */
  cut(isSilent: boolean): void;
}

export class SimBroker {
  readonly retained = new Map<string, string>();
  onPublished: BrokerListener | null = null;
  /** Called instead of `onPublished` for a message that the broker acknowledges but discards. */
  onRefused: BrokerListener | null = null;
  /** Called when a bridge sends a message, whether or not it arrives. */
  onSent: BrokerListener | null = null;
  /** Called instead of all these for the reply to a catch-up request. */
  onReplySent: BrokerListener | null = null;
  /** Whether connections break at random; false once faults are healed. */
  breaksConnections = true;
  /** A leader may have found no cursor of its own stream: it was lost, or had another filter. */
  hasLostTrack: boolean;
  /** With a floating address: the stream of each server's last cursor, if it was seen live. */
  readonly liveStreams = new Map<number, string>();
  /** No connection succeeds before this time. */
  downUntilMs = 0;
  private readonly kind: Plan['broker'];
  private readonly hasLocks: boolean;
  private readonly settings = new Map<number, BridgeSettings>();
  private readonly commonSettings: BridgeSettings;
  /** The retained messages that a restart with persistence finds on disk. */
  private saved = new Map<string, string>();
  private readonly clients = new Set<BrokerClient>();
  private readonly bridges = new Map<number, MqttBridge>();
  private readonly time: VirtualTime;
  private readonly prng: Prng;
  /** Null if the servers do not serve catch-up requests. */
  private readonly catchUpPrng: Prng | null;
  private readonly log: SimLog;
  private leader: SimBoard | undefined;
  private lastActiveMs = 0;

  constructor(
    time: VirtualTime,
    prng: Prng,
    log: SimLog,
    { broker: kind, hasLocks }: Plan,
    catchUpPrng: Prng | null,
  ) {
    this.kind = kind;
    this.hasLocks = hasLocks;
    this.time = time;
    this.prng = prng;
    this.catchUpPrng = catchUpPrng;
    this.log = log;
    this.hasLostTrack = kind === 'reconfigured';
    this.commonSettings =
      kind === 'lossy' || kind === 'floating'
        ? this.pickSettings()
        : { publishesValues: false, publishesLocks: hasLocks };
    if (kind === 'floating') this.considerFailover();
  }

  /** The settings of the board's current process. */
  settingsOf(sid: number): BridgeSettings {
    return this.settings.get(sid) ?? this.commonSettings;
  }

  historyOf(sid: number): PublishedHistory | undefined {
    return this.bridges.get(sid)?.publishedHistory();
  }

  /** Hooks that connect the board's next process to its bridge. */
  hooks(board: SimBoard): Pick<PeerHooks, 'onRole' | 'onChange' | 'onTreeReplaced'> {
    const numbering = new ChangeNumbering();
    const bridge = (): MqttBridge | undefined => this.bridges.get(board.sid);
    const lastZxid = (): number => board.peer?.replica.tree.lastZxid ?? 0;
    return {
      onRole: (role, _leader, epoch) => {
        if (role === 'leading') this.leader = board;
        bridge()?.setRole(role, epoch);
        if (role === 'leading') bridge()?.lead(epoch, lastZxid());
        else bridge()?.stopLeading();
      },
      onChange: (...change) => {
        this.lastActiveMs = this.time.nowMs;
        bridge()?.observe(numbering.change(...change));
      },
      onTreeReplaced: () => bridge()?.restart(lastZxid()),
    };
  }

  /** The board's new process has recovered. */
  started(board: SimBoard): void {
    const { peer, sid, clock } = board;
    if (peer === null) return;
    if (this.kind === 'reconfigured') this.settings.set(sid, this.pickSettings());
    const bridge = new MqttBridge({
      ...this.settingsOf(sid),
      url: 'mqtt://10.0.2.1:1883',
      sid,
      log: this.log.of(sid),
      // Use a fixed id, so that no leader writes one: the checkers know only clients' writes.
      source: { ...treeSource(() => peer.replica.tree), bridgeId: () => '0123456789abcdef' },
      limits: LIMITS,
      clock,
      newLink: (events) => this.connect(board, events, this.prng),
    });
    if (this.settingsOf(sid).publishesLocks)
      bridge.newLockTopics = (options) => new LockTopics(options, () => peer.replica.tree);
    const { catchUpPrng } = this;
    if (catchUpPrng !== null) {
      bridge.startCatchUp = () =>
        new CatchUpService({
          base: 'picket',
          newLink: (_suffix, events) => this.connect(board, events, catchUpPrng),
          history: () => bridge.publishedHistory(),
          tree: () => peer.replica.tree,
          timers: clock,
          log: this.log.of(sid),
        });
    }
    this.liveStreams.delete(sid);
    this.bridges.set(sid, bridge);
    bridge.restart(peer.replica.tree.lastZxid);
    bridge.start();
  }

  ringOf(sid: number): MqttBridge['ring'] | undefined {
    return this.bridges.get(sid)?.ring;
  }

  /** Whether all changes have been published. */
  get isQuiescent(): boolean {
    if (this.time.nowMs < Math.max(this.lastActiveMs, this.downUntilMs) + QUIET_MS) return false;
    const { resync = false, zxid } = JSON.parse(this.retained.get('picket/cursor') ?? '{}');
    return zxid !== undefined && resync === false;
  }

  private pickSettings(): BridgeSettings {
    const { prng } = this;
    return {
      selection: prng.pick(SELECTIONS),
      publishesValues: !prng.oneIn(3),
      replayBytesMax: prng.pick([65_536, 200_000, undefined]),
      publishesLocks: this.hasLocks && (this.kind !== 'reconfigured' || !prng.oneIn(3)),
    };
  }

  private restart(): void {
    const { prng, retained } = this;
    const kept = prng.pick([new Map(retained), this.saved, new Map<string, string>()]);
    this.hasLostTrack ||= kept.get('picket/cursor') !== retained.get('picket/cursor');
    retained.clear();
    for (const [topic, payload] of kept) retained.set(topic, payload);
    this.saved = kept;
    this.downUntilMs = this.time.nowMs + prng.below(OUTAGE_MAX_MS);
    for (const client of this.clients) client.cut(false);
  }

  private considerFailover(): void {
    if (!this.breaksConnections) return;
    const { prng, time } = this;
    time.at(time.nowMs + FAILOVER_CHECK_MS, () => this.considerFailover());
    const hasLeaderDied = this.leader?.host.isRunning === false;
    if (hasLeaderDied) this.leader = undefined;
    if (!prng.oneIn(hasLeaderDied ? 2 : FAILS_OVER_ONE_IN_CHECKS)) return;
    this.log.note(0, `the broker fails ${hasLeaderDied ? 'with the leader' : 'alone'}`);
    this.hasLostTrack = true;
    this.retained.clear();
    this.downUntilMs = time.nowMs + prng.below(FAILOVER_MAX_MS);
    for (const client of this.clients) client.cut(true);
  }

  private connect(board: SimBoard, events: LinkEvents, prng: Prng): SimLink {
    const link = new SimLink(this, board, events, this.time, prng);
    this.addClient(link);
    return link;
  }

  // Called by clients

  hasSuccessor(sid: number): boolean {
    return (JSON.parse(this.retained.get('picket/cursor') ?? '{}').sid ?? sid) !== sid;
  }

  /** Unlike a discarded event, a lock topic is refused with a reason code. */
  refusalOf(topic: string): Refusal | undefined {
    const { nowMs } = this.time;
    const isFaulty = this.kind === 'lossy' && this.breaksConnections;
    const isForbidden = isFaulty && Math.floor(nowMs / ACL_PERIOD_MS) % 2 === 1;
    if (!isForbidden || !topic.startsWith('picket/lock')) return undefined;
    this.lastActiveMs = nowMs;
    return NOT_AUTHORIZED;
  }

  receive(topic: string, payload: string, isRetained: boolean, senderSid: number): void {
    if (topic.startsWith(CATCH_UP)) return this.forward(topic, payload);
    this.lastActiveMs = this.time.nowMs;
    const isFaulty = this.kind === 'lossy' && this.breaksConnections;
    if (isFaulty && topic.startsWith('picket/event') && this.prng.oneIn(REFUSES_ONE_IN)) {
      this.onRefused?.(topic, payload, senderSid);
      return;
    }
    this.onPublished?.(topic, payload, senderSid);
    if (isRetained && payload === '') this.retained.delete(topic);
    else if (isRetained) this.retained.set(topic, payload);
    this.forward(topic, payload);
    if (isFaulty && this.prng.oneIn(RESTARTS_ONE_IN)) this.saved = new Map(this.retained);
    if (isFaulty && this.prng.oneIn(RESTARTS_ONE_IN)) this.restart();
  }

  forward(topic: string, payload: string): void {
    for (const client of this.clients) client.offer(topic, payload);
  }

  onCursorRead(sid: number, payload: string, isRetained: boolean): void {
    if (this.kind !== 'floating') return;
    const { stream } = JSON.parse(payload);
    if (!isRetained) this.liveStreams.set(sid, stream);
    else if (stream !== this.liveStreams.get(sid)) this.liveStreams.delete(sid);
  }

  addClient(client: BrokerClient): void {
    this.clients.add(client);
  }

  removeClient(client: BrokerClient): void {
    this.clients.delete(client);
  }
}

class SimLink implements BrokerLink, BrokerClient {
  isUp = false;
  readonly protocolVersion = 4;
  readonly messageBytesMax = Number.POSITIVE_INFINITY;
  readonly problem = '';
  private isStopped = false;
  private packets = 0;
  /** Numbers the connections, so that responses to an earlier one are dropped. */
  private connection = 0;
  private lastArrivalMs = 0;
  private lastResponseMs = 0;
  /** The last closed connection whose remaining in-flight messages are lost. */
  private cutConnection = -1;
  private readonly filters = new Set<string>();
  private readonly broker: SimBroker;
  private readonly sid: number;
  private readonly host: SimBoard['host'];
  private readonly process: number;
  private readonly hasFailed: () => boolean;
  private readonly events: LinkEvents;
  private readonly time: VirtualTime;
  private readonly prng: Prng;

  constructor(
    broker: SimBroker,
    board: SimBoard,
    events: LinkEvents,
    time: VirtualTime,
    prng: Prng,
  ) {
    this.broker = broker;
    this.sid = board.sid;
    this.host = board.host;
    this.process = board.host.processNumber;
    const { peer } = board;
    this.hasFailed = () => board.peer !== peer || board.lastHalt !== null;
    this.events = events;
    this.time = time;
    this.prng = prng;
  }

  get hasCapacity(): boolean {
    return this.isUp && this.packets < BRIDGE_LIMITS.inFlightMax;
  }

  start(): void {
    this.runAtBoard(this.connection, () => {
      if (this.time.nowMs < this.broker.downUntilMs) {
        this.host.schedule(RECONNECT_MS, () => this.start());
        return;
      }
      this.isUp = true;
      this.events.onUp();
    });
  }

  publish(topic: string, data: Payload, isRetained: boolean, onAck: OnResponse): void {
    if (!this.isUp) return;
    const payload = typeof data === 'string' ? data : Buffer.from(data).toString('latin1');
    if (topic.startsWith(CATCH_UP)) this.broker.onReplySent?.(topic, payload, this.sid);
    else this.broker.onSent?.(topic, payload, this.sid);
    this.packets += 1;
    const { connection } = this;
    this.runAtBroker(connection, () => {
      // Only the check of retained messages repairs what a dying leader overwrites, and that is not
      // simulated: see test/integration/mqtt/retained-check.slow.ts.
      if (isRetained && this.hasFailed() && this.broker.hasSuccessor(this.sid)) return;
      const refusal = this.broker.refusalOf(topic);
      if (refusal === undefined) this.broker.receive(topic, payload, isRetained, this.sid);
      this.runAtBoard(connection, () => {
        this.packets -= 1;
        onAck(refusal);
      });
    });
    if (this.prng.oneIn(BREAKS_ONE_IN) && this.broker.breaksConnections)
      this.runAtBoard(connection, () => this.drop('broken'));
  }

  subscribe(filter: string, _qos: 0 | 1, onDone: () => void = () => undefined): void {
    const { connection } = this;
    this.runAtBroker(connection, () => {
      if (connection !== this.connection) return;
      this.filters.add(filter);
      this.runAtBoard(connection, onDone);
      for (const [topic, payload] of this.broker.retained) {
        if (matches(filter, topic)) this.deliver(topic, payload, true);
      }
    });
  }

  unsubscribe(filter: string, onDone: () => void = () => undefined): void {
    const { connection } = this;
    this.runAtBroker(connection, () => {
      this.filters.delete(filter);
      this.runAtBoard(connection, onDone);
    });
  }

  drop(_reason: string): void {
    if (!this.isUp) return;
    this.isUp = false;
    this.connection += 1;
    this.packets = 0;
    this.filters.clear();
    this.events.onDown();
    this.host.schedule(RECONNECT_MS, () => this.start());
  }

  reconnect(): void {
    this.drop('reconnecting');
  }

  stop(): Promise<void> {
    this.isUp = false;
    this.isStopped = true;
    return Promise.resolve();
  }

  cut(isSilent: boolean): void {
    this.cutConnection = this.isUp ? this.connection : this.connection - 1;
    this.filters.clear();
    if (!this.isUp) return;
    const { connection, time, prng } = this;
    const notice = (): void => this.runAtBoard(connection, () => this.drop('the broker is gone'));
    if (isSilent) time.at(time.nowMs + prng.below(FAILOVER_MAX_MS), notice);
    else notice();
  }

  offer(topic: string, payload: string): void {
    if (!this.isAlive) this.broker.removeClient(this);
    else if ([...this.filters].some((filter) => matches(filter, topic))) {
      this.deliver(topic, payload, false);
    }
  }

  private get isAlive(): boolean {
    return !this.isStopped && this.host.isRunning && this.host.processNumber === this.process;
  }

  private deliver(topic: string, payload: string, isRetained: boolean): void {
    const bytes = Buffer.from(payload);
    this.runAtBoard(this.connection, () => {
      if (topic === 'picket/cursor') this.broker.onCursorRead(this.sid, payload, isRetained);
      this.events.onMessage(topic, bytes, isRetained);
    });
  }

  /** Runs `action` at the broker, in order. It may still run after the connection has closed. */
  private runAtBroker(connection: number, action: () => void): void {
    this.lastArrivalMs = Math.max(this.lastArrivalMs, this.time.nowMs + this.delayMs());
    this.time.at(this.lastArrivalMs, () => {
      const hasEnded = !this.isAlive || connection !== this.connection;
      if (hasEnded && this.prng.oneIn(4))
        this.cutConnection = Math.max(this.cutConnection, connection);
      if (connection > this.cutConnection) action();
    });
  }

  /** Runs `action` at the board, in order. */
  private runAtBoard(connection: number, action: () => void): void {
    this.lastResponseMs = Math.max(this.lastResponseMs, this.time.nowMs + this.delayMs());
    this.time.at(this.lastResponseMs, () => {
      this.host.run(this.process, () => {
        if (connection === this.connection && !this.isStopped) action();
      });
    });
  }

  private delayMs(): number {
    return this.prng.below(DELAY_MAX_MS * 16) / 16;
  }
}

/** Supports only the filters that Picket uses: an exact topic, or a trailing `/#` or `/+`. */
export function matches(filter: string, topic: string): boolean {
  if (filter.endsWith('/+')) return filter === `${topic.slice(0, topic.lastIndexOf('/'))}/+`;
  if (!filter.endsWith('/#')) return filter === topic;
  const prefix = filter.slice(0, -2);
  return topic === prefix || topic.startsWith(`${prefix}/`);
}
