/**
 * Entry point of the `mqtt` module. The bridge receives every committed change through `observe`,
 * and the leader publishes them at least once, in zxid order. Every server keeps recent changes in
 * a ring buffer, so a new leader can resume from the cursor at the broker. If a broker outage
 * outlasts the ring, the whole tree is republished.
 *
 * A broker failure must never block or crash the server: calls return immediately and buffer a
 * bounded number of changes. The bridge must not publish under another ensemble's topic, nor
 * publish ACL-protected data or names unless configured to. All changes of a transaction must be
 * observed in the same event-loop iteration.
 */

import { DEFAULT_BASE } from '../../common/config/keys/mqtt-base.ts';
import type { TlsConfig } from '../../common/config/keys/tls-keys.ts';
import type { MqttConfig } from '../../common/config/peer-config.ts';
import { systemClock } from '../../common/system/system-clock.ts';
import type { EnsembleView } from '../../core/boards/board-report.ts';
import type { BridgeReport } from '../../core/bridge-report.ts';
import type { Clock } from '../../core/clock.ts';
import { type Log, SILENT_LOG } from '../../core/log-sink.ts';
import { limitRepeats } from '../../core/repeat-limit.ts';
import type { Zxid } from '../../core/zxid.ts';
import { BoardWill } from './board-will.ts';
import { BridgeHealth } from './bridge-health.ts';
import { BRIDGE_ID_PATH } from './bridge-id.ts';
import {
  type BrokerLink,
  type ConnectionLoss,
  isBrokerUrl,
  type LinkEvents,
  type RetainedMessage,
} from './broker-link.ts';
import type { CatchUpService } from './catch-up/catch-up-service.ts';
import type { PublishedHistory } from './catch-up/pages.ts';
import { ChangeRing } from './change-ring.ts';
import { ClientId } from './client-id.ts';
import { type CommittedChange, type TreeSource, withoutHidden } from './committed-change.ts';
import { DeletedPaths } from './deleted-paths.ts';
import {
  type Cursor,
  decodeCursor,
  encodeCursor,
  encodePeerState,
  type FindingSummary,
  isFinalMessage,
  isTakeOver,
  type PeerRole,
  STOPPED,
} from './envelope.ts';
import { FloodFilter } from './flood-filter.ts';
import { BRIDGE_LIMITS, type BridgeLimits, ringLimits } from './limits.ts';
import { MqttLink } from './link.ts';
import type { NewLockTopics } from './lock-topics.ts';
import { Outbox } from './outbox.ts';
import { PathFilter } from './path-filter.ts';
import { Publisher } from './publisher.ts';
import { mayBeClientIdConflict } from './reason-codes.ts';
import { RefusedPackets } from './refused-packets.ts';
import type { NewLink } from './requests/request-listener.ts';
import type { RequestService } from './requests/request-service.ts';
import type { NewCheckLink } from './retained-reader.ts';
import { RetryTimer } from './retry-timer.ts';
import type { CursorMemory, Leadership } from './start-position.ts';
import { StatusTopics } from './status-topics.ts';
import { type Ownership, TopicOwner } from './topic-owner.ts';
import {
  checkBase,
  cursorTopic,
  enclosingBase,
  parsePeerTopic,
  peerBoardTopic,
  peerStateTopic,
  probeTopic,
} from './topics.ts';

const STATUS_RETRY_MAX_MS = 5 * 60_000;

export interface MqttBridgeOptions {
  /** picket.mqtt.url: mqtt://, mqtts://, ws:// or wss://, host and port; no credentials. */
  readonly url: string;
  readonly tls?: TlsConfig | undefined;
  /** picket.mqtt.topic. */
  readonly base?: string | undefined;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  /** Also publish the data and the names that `world:anyone` may not read. */
  readonly publishesAll?: boolean;
  /** picket.mqtt.include and picket.mqtt.exclude. */
  readonly selection?: Pick<MqttConfig, 'include' | 'exclude'> | undefined;
  readonly publishesValues?: boolean | undefined;
  readonly replayBytesMax?: number | undefined;
  /** Home Assistant's discovery prefix; undefined if discovery is off. */
  readonly homeAssistantPrefix?: string | undefined;
  /** The wear of the journal's disk; null if unknown. */
  readonly wearPercent?: () => number | null;
  readonly sid: number;
  readonly log: Log;
  readonly source: TreeSource;
  readonly limits?: Partial<BridgeLimits> | undefined;
  /** The simulator overrides `clock` and `newLink`. */
  readonly clock?: Clock;
  readonly newLink?: (events: LinkEvents) => BrokerLink;
  /** With `newLink`, the retained state is checked only if this is given too. */
  readonly newCheckLink?: NewCheckLink;
}

export interface BridgeStatus {
  readonly isConnected: boolean;
  readonly ownership: Ownership;
  readonly isPublishing: boolean;
  /** The broker has acknowledged everything up to here; 0 if nothing was published yet. */
  readonly publishedTo: Zxid;
  readonly ringCount: number;
  readonly ringBytes: number;
  readonly resyncs: number;
  /** Messages shortened or dropped because they made the broker disconnect. */
  readonly refused: number;
}

export class MqttBridge {
  /** Set before `start`, if writing is enabled. */
  requests: RequestService | undefined;
  /** Set before `start`, if catch-up requests are enabled. */
  startCatchUp: (() => CatchUpService) | undefined;
  /** Set before `start`, if lock topics are enabled. */
  newLockTopics: NewLockTopics | undefined;
  /** Creates another connection to the broker, with the same login and no last will. */
  readonly newExtraLink: NewLink;
  readonly ring: ChangeRing;
  private readonly base: string;
  private readonly sid: number;
  private readonly log: Log;
  private readonly source: TreeSource;
  private readonly limits: BridgeLimits;
  private readonly deleted = new DeletedPaths();
  private readonly refusedPackets: RefusedPackets;
  private readonly outbox: Outbox;
  private readonly owner: TopicOwner;
  private readonly clientId: ClientId;
  private readonly link: BrokerLink;
  private readonly newCheckLink: NewCheckLink | undefined;
  private readonly clock: Clock;
  private readonly stateTopic: string;
  private readonly statusTopics: StatusTopics;
  private readonly boardWill: BoardWill;
  private readonly statusRetry: RetryTimer;
  private readonly floodFilter: FloodFilter;
  private readonly health: BridgeHealth;
  private readonly appliesAcls: boolean;
  private readonly filter: PathFilter;
  private readonly publishesValues: boolean;
  private readonly cursorMemory: CursorMemory = {
    sent: undefined,
    received: undefined,
    liveStream: undefined,
  };
  /** Nothing may be published after the final `offline` message. */
  private hasStopped = false;
  private leadership: Leadership | undefined;
  private publisher: Publisher | undefined;
  private catchUp: CatchUpService | undefined;
  /**
   * The publisher from this server's last epoch as leader. It still receives messages, because its
   * late packets may overwrite the new leader's: see `Publisher.notifySuccessor`.
   */
  private previousPublisher: Publisher | undefined;
  /** For the same purpose, from a connection that ended with packets in flight. */
  private finalCursor: Cursor | undefined;
  private hasSentFinalCursor = false;
  private publishedTo: Zxid = 0;
  private resyncs = 0;
  /** The base topic's ownership at the time when the client id and last will were chosen. */
  private connectionOwnership: Ownership = 'own';

  /** Throws an Error that names the configuration key and the remedy. */
  constructor(options: MqttBridgeOptions) {
    const { url, sid, base = DEFAULT_BASE } = options;
    this.clock = options.clock ?? systemClock;
    const log = limitRepeats(options.log, this.clock);
    checkBase(base);
    checkUrl(url);
    this.base = base;
    this.sid = sid;
    this.log = log;
    this.appliesAcls = options.publishesAll !== true;
    this.source = this.appliesAcls ? withoutHidden(options.source) : options.source;
    this.limits = { ...BRIDGE_LIMITS, ...ringLimits(options.replayBytesMax), ...options.limits };
    this.filter = new PathFilter(options.selection, this.appliesAcls);
    this.publishesValues = options.publishesValues === true;
    const isFiltered = this.filter.fingerprint !== undefined;
    this.ring = new ChangeRing(this.limits.ringCountMax, this.limits.ringBytesMax, isFiltered);
    this.stateTopic = peerStateTopic(base, sid);
    this.health = new BridgeHealth(this.ring, this.clock, this.limits, this.appliesAcls);
    this.floodFilter = new FloodFilter(this.clock, (...held) => this.onMessage(...held, false));
    const events: LinkEvents = {
      onUp: () => this.onLinkUp(),
      onDown: (loss) => this.onLinkDown(loss),
      onUnreachable: (reason) => this.onUnreachable(reason),
      onMessage: (topic, payload, isRetained, properties) => {
        if (properties?.isFromOther && !isRetained) this.publisher?.checkMessage(topic, payload);
        if (
          !isRetained &&
          this.isAnswered(topic, payload) &&
          this.floodFilter.holds(topic, payload)
        )
          return;
        this.floodFilter.forget(topic);
        this.onMessage(topic, payload, isRetained);
      },
      onAuthorized: () => this.onAuthorized(),
    };
    const { tls, username, password } = options;
    const broker = { url, tls, username, password, limits: this.limits, log };
    this.link =
      options.newLink?.(events) ??
      new MqttLink({
        ...broker,
        clientId: () => this.clientId.text,
        will: () => (this.connectionOwnership === 'own' ? this.offlineMessage() : undefined),
        ...events,
      });
    const linkWithoutWill = (suffix: string, linkEvents: LinkEvents, linkLog: Log): BrokerLink => {
      const clientId = (): string => this.clientId.text + suffix;
      return new MqttLink({
        ...broker,
        log: linkLog,
        clientId,
        will: () => undefined,
        ...linkEvents,
      });
    };
    this.newExtraLink = (suffix, extraEvents) => linkWithoutWill(suffix, extraEvents, log);
    const newCheckLink: NewCheckLink = (...rest) => linkWithoutWill('-check', ...rest);
    this.newCheckLink = options.newLink ? options.newCheckLink : newCheckLink;
    const { link, clock, source, limits } = this;
    this.clientId = new ClientId(base, sid, clock, limits, log);
    this.refusedPackets = new RefusedPackets(clock, log);
    this.statusRetry = new RetryTimer(clock, limits.refusedRetryMinMs, STATUS_RETRY_MAX_MS);
    const newLink = (trialEvents: LinkEvents) => linkWithoutWill('-trial', trialEvents, SILENT_LOG);
    this.outbox = new Outbox(link, this.refusedPackets, clock, () => this.publisher?.schedule(), {
      trial: options.newLink ? undefined : { probeTopic: probeTopic(base), newLink },
      onStatusRefused: (topic) => this.onStatusRefused(topic),
      onAuthorized: () => this.onAuthorized(),
    });
    const onChange = (ownership: Ownership): void => this.onOwnershipChange(ownership);
    this.owner = new TopicOwner({ base, link, clock, source, limits, log, onChange });
    // Nothing waits for this connection, so it needs no frequent pings.
    const { failover: _, ...idleLimits } = limits;
    this.boardWill = new BoardWill(() => {
      if (options.newLink) return undefined;
      return new MqttLink({
        ...{ ...broker, limits: idleLimits, log: SILENT_LOG },
        ...{ onUp() {}, onDown() {}, onUnreachable() {}, onMessage() {} },
        clientId: () => `${this.clientId.text}-board`,
        will: () => ({ ...this.offlineMessage(), topic: peerBoardTopic(base, sid) }),
      });
    });
    this.statusTopics = new StatusTopics({
      ...{ base, sid, outbox: this.outbox, clock, limits, log },
      wearPercent: options.wearPercent ?? (() => null),
      homeAssistantPrefix: options.homeAssistantPrefix,
      openLink: (linkEvents, linkLog, suffix) =>
        new MqttLink({
          ...{ ...options, ...linkEvents, limits, log: linkLog },
          clientId: () => this.clientId.text + suffix,
          will: () => undefined,
        }),
    });
  }

  start(): void {
    const parentBase = enclosingBase(this.base);
    if (parentBase !== undefined) {
      this.log.warn(
        'MQTT bridge: picket.mqtt.topic contains the level "state" or "value". If another ' +
          'ensemble uses the parent topic, their znode topics can collide',
        { topic: this.base, above: parentBase },
      );
    }
    this.link.start();
  }

  /** Called on every server, in zxid order, after a committed change is applied. */
  observe(change: CommittedChange): void {
    if (change.path === BRIDGE_ID_PATH) this.clock.afterIteration(() => this.recheckBridgeId());
    this.requests?.observe(change);
    if (change.kind === 'acl' && !this.appliesAcls) return;
    this.record(change);
    if (change.children !== undefined) for (const child of change.children()) this.record(child);
  }

  /** Call when the tree jumps to `zxid` without observed changes: after recovery or a snapshot. */
  restart(zxid: Zxid): void {
    // Session transactions advance the zxid but have no events. Find the last change that had one,
    // or every restart would look like a gap in the events.
    const lastEventZxid = this.source.lastChangeZxid(this.filter);
    this.ring.reset(zxid, lastEventZxid);
    this.recheckBridgeId();
  }

  /** This server now leads `epoch`. `zxid` is the last transaction in its tree. */
  lead(epoch: number, zxid: Zxid): void {
    this.stopLeading();
    if (this.ring.coveredAfter === undefined) this.ring.reset(zxid);
    this.leadership = { epoch, zxid };
    this.publishedTo = 0;
    this.cursorMemory.sent = undefined;
    this.startPublishing();
  }

  stopLeading(): void {
    this.leadership = undefined;
    void this.stopListening();
    this.previousPublisher = this.publisher ?? this.previousPublisher;
    this.publisher?.end();
    this.publisher = undefined;
  }

  /** Sets the role for the retained status topic, and the current leader's epoch. */
  setRole(role: PeerRole, epoch = 0): void {
    this.health.onRoleChange(role, epoch);
    this.statusTopics.setRole(role);
  }

  /** `isMember` is false if a reconfiguration has left this server out. */
  updateBoards(view: EnsembleView, isMember = true): void {
    this.statusTopics.updateBoards(view, isMember);
    this.updateBoardWill();
  }

  setFindings(findings: readonly FindingSummary[]): void {
    this.statusTopics.setFindings(findings);
  }

  status(): BridgeStatus {
    return {
      isConnected: this.link.isUp,
      ownership: this.owner.ownership,
      isPublishing: this.publisher?.isPublishing === true,
      publishedTo: this.publishedTo,
      ringCount: this.ring.end - this.ring.first,
      ringBytes: this.ring.byteCount,
      resyncs: this.resyncs,
      refused: this.refusedPackets.count,
    };
  }

  /** Undefined unless this server is publishing and has announced its stream. */
  publishedHistory(): PublishedHistory | undefined {
    const { leadership, ring, filter, appliesAcls, limits } = this;
    const stream = this.cursorMemory.sent?.chain?.stream;
    if (!this.publisher?.isPublishing || !leadership || stream === undefined) return undefined;
    return { stream, leadership, ring, filter, appliesAcls, dataBytesMax: limits.dataBytesMax };
  }

  /** For `picket status` and the metrics. */
  report(): BridgeReport {
    const report = this.health.report(this.status(), this.owner.cursor, this.publisher);
    const { requests } = this;
    const skipped = this.refusedPackets.problem;
    const reasons = [this.link.problem, skipped, report.reason].filter((it) => it !== '');
    const reason = reasons.join('; also, ') || requests?.problem || (this.catchUp?.problem ?? '');
    return { ...report, reason, ...(requests && { requests: requests.report() }) };
  }

  /** Publishes `offline` with a reason and disconnects. Takes at most a few seconds. */
  async stop(reason = STOPPED): Promise<void> {
    this.statusTopics.publishExit(reason);
    const hasTopics = this.canPublish && this.statusTopics.isMember;
    const finalMessage = hasTopics ? this.offlineMessage(reason) : undefined;
    this.hasStopped = true;
    const listenersStopped = this.stopListening();
    this.stopPublishing();
    this.outbox.clear();
    this.owner.onLinkDown();
    await Promise.all([this.link.stop(finalMessage), this.boardWill.disarm(), listenersStopped]);
  }

  private get canPublish(): boolean {
    return this.owner.ownership === 'own' && !this.hasStopped;
  }

  private offlineMessage(reason?: string): RetainedMessage {
    return { topic: this.stateTopic, payload: encodePeerState('offline', this.sid, reason) };
  }

  /** The will must replace neither the reason for a failure nor another ensemble's message. */
  private updateBoardWill(): void {
    const isWanted = this.connectionOwnership === 'own' && this.statusTopics.reportsWorkingBoard;
    if (!isWanted) void this.boardWill.disarm();
    else if (this.canPublish) this.boardWill.arm();
  }

  private recheckBridgeId(): void {
    this.owner.updateOwnership();
    this.publisher?.claim();
  }

  private onOwnershipChange(ownership: Ownership): void {
    this.health.clearFailure();
    if (ownership !== this.connectionOwnership) this.reconnectAs(ownership);
    else if (this.canPublish) {
      this.statusTopics.resume();
      this.startPublishing();
    }
    this.updateBoardWill();
  }

  /** Reconnects, because only the topic's owner may use the default client id and a last will. */
  private reconnectAs(ownership: Ownership): void {
    this.connectionOwnership = ownership;
    this.outbox.clear();
    this.link.reconnect();
    this.chooseClientId();
  }

  private chooseClientId(): void {
    if (this.connectionOwnership === 'foreign') this.clientId.makeUnique();
    else this.clientId.useDefault();
  }

  private onLinkUp(): void {
    this.health.onConnected();
    this.owner.onLinkUp();
  }

  private onLinkDown(loss: ConnectionLoss | undefined): void {
    if (loss !== undefined) this.health.onFailure(loss.reason);
    const hasKnownCause = this.outbox.onLinkDown(loss);
    this.stopPublishing();
    this.owner.onLinkDown();
    this.clientId.onDisconnect(hasKnownCause || !mayBeClientIdConflict(loss));
    if (hasKnownCause) this.link.reconnect();
  }

  /**
   * Resets the client id, which the broker may have rejected. Also doubts the refused packets,
   * because the broker may be restarting with other limits.
   */
  private onUnreachable(reason: string): void {
    this.health.onFailure(reason);
    this.chooseClientId();
    this.refusedPackets.doubt();
  }

  /** Called when the broker's ACL allows a topic that it refused before. Republishes the state. */
  private onAuthorized(): void {
    this.statusTopics.publishState();
    this.statusTopics.republish();
    this.publisher?.repair('the broker had refused messages');
  }

  /** Starting over also repeats the corrections of other servers' topics. */
  private onStatusRefused(topic: string): void {
    // The publisher repeats its cursor by itself.
    if (topic === cursorTopic(this.base) || !this.canPublish) return;
    this.statusRetry.schedule(() => this.statusTopics.resume());
  }

  private stopPublishing(): void {
    this.statusRetry.cancel();
    this.floodFilter.clear();
    void this.stopListening();
    this.finalCursor =
      this.publisher?.unconfirmedCursor ??
      this.previousPublisher?.unconfirmedCursor ??
      this.finalCursor;
    this.hasSentFinalCursor = false;
    this.publisher?.end();
    this.publisher = undefined;
    this.previousPublisher = undefined;
    this.statusTopics.pause();
  }

  /** Whether the message may make this server publish at once. */
  private isAnswered(topic: string, payload: Uint8Array): boolean {
    if (topic !== cursorTopic(this.base)) return topic.startsWith(`${this.base}/peer/`);
    const cursor = decodeCursor(payload);
    return cursor === undefined || isTakeOver(cursor);
  }

  private onMessage(topic: string, payload: Uint8Array, isRetained: boolean): void {
    if (this.hasStopped) return;
    if (topic === cursorTopic(this.base)) this.onCursor(payload, isRetained);
    const isPeerState = parsePeerTopic(this.base, topic)?.kind === 'state';
    if (isPeerState && !isRetained && isFinalMessage(payload)) this.publisher?.onPeerGone();
    if (this.statusTopics.onMessage(topic, payload, isRetained)) return;
    this.previousPublisher?.onMessage(topic, payload, isRetained);
    this.publisher?.onMessage(topic, payload, isRetained);
  }

  private onCursor(payload: Uint8Array, isRetained: boolean): void {
    this.owner.onMessage(payload);
    const { cursor } = this.owner;
    if (cursor?.chain !== undefined) {
      this.cursorMemory.received = cursor;
      if (!isRetained) this.cursorMemory.liveStream = cursor.chain.stream;
    }
    // `picket mqtt resync`. The server that publishes Home Assistant's devices may be a follower.
    if (cursor !== undefined && isTakeOver(cursor)) this.statusTopics.republish();
    if (!this.canPublish) return;
    this.health.onCursor(cursor);
    if (cursor !== undefined) this.sendFinalCursor(cursor.epoch);
  }

  /** Sends it once per connection, for as long as the broker's cursor is that of a later leader. */
  private sendFinalCursor(brokerEpoch: number): void {
    const { finalCursor, leadership } = this;
    if (finalCursor === undefined) return;
    if (brokerEpoch <= finalCursor.epoch) this.finalCursor = undefined;
    // While that leadership lasts, its new publisher sends one.
    else if (!this.hasSentFinalCursor && leadership?.epoch !== finalCursor.epoch) {
      this.hasSentFinalCursor = true;
      this.outbox.publish(cursorTopic(this.base), encodeCursor(finalCursor), true);
    }
  }

  private startPublishing(): void {
    if (this.leadership === undefined || !this.canPublish) return;
    this.publisher = new Publisher({
      base: this.base,
      sid: this.sid,
      leadership: this.leadership,
      publishedTo: this.publishedTo,
      link: this.link,
      newCheckLink: this.newCheckLink,
      newLockTopics: this.newLockTopics,
      clock: this.clock,
      ring: this.ring,
      source: this.source,
      outbox: this.outbox,
      deleted: this.deleted,
      lastCursor: () => this.owner.cursor,
      memory: this.cursorMemory,
      appliesAcls: this.appliesAcls,
      filter: this.filter,
      publishesValues: this.publishesValues,
      limits: this.limits,
      log: this.log,
      onPublished: (zxid) => {
        this.publishedTo = Math.max(this.publishedTo, zxid);
      },
      onResync: () => {
        this.resyncs += 1;
        this.statusTopics.republish();
      },
    });
    this.publisher.start();
    this.requests?.listen();
    this.catchUp ??= this.startCatchUp?.();
  }

  private async stopListening(): Promise<void> {
    const { catchUp } = this;
    this.catchUp = undefined;
    await Promise.all([this.requests?.stopListening(), catchUp?.stop()]);
  }

  private record(change: CommittedChange): void {
    this.publisher?.locks?.onChange(change.path);
    if (!this.filter.isSelected(change.path)) return;
    const isHidden = this.appliesAcls && change.isHidden;
    if (change.changesVisibility) this.publisher?.locks?.onVisibilityChange(change.path);
    else if (isHidden) return;
    this.health.beforeChange();
    if (change.kind === 'deleted' || isHidden) this.deleted.add(change.path);
    this.ring.push(this.trimForRing(change));
    this.publisher?.onCommitted(change.zxid, change.path);
  }

  /** Copies the data, which belongs to the tree, unless it will not be published. */
  private trimForRing(change: CommittedChange): CommittedChange {
    if (this.appliesAcls && change.isHidden) return { ...change, data: null, stat: null };
    const { data } = change;
    if (data === null) return change;
    const isOmitted =
      (this.appliesAcls && change.isPrivate) || data.length > this.limits.dataBytesMax;
    return { ...change, data: isOmitted ? null : this.ring.copyOf(data) };
  }
}

/** Guards callers that bypass configuration validation. Never echoes the URL's secrets. */
function checkUrl(text: string): void {
  if (isBrokerUrl(text)) return;
  throw new Error(
    'picket.mqtt.url must be mqtt://, mqtts://, ws:// or wss:// with host and port and without ' +
      'credentials, for example mqtt://127.0.0.1:1883',
  );
}
