/**
 * Checks that the broker has kept the retained messages that it acknowledged, and republishes those
 * that are missing, stale or not cleared, more slowly with each attempt. EMQX acknowledges messages
 * above its rate limit without storing them, and NanoMQ can store them out of order.
 *
 * A znode that differs from the tree is a suspect. It is read again once everything committed until
 * then is published, and stops being a suspect if it changes. So a repair never overtakes a change.
 * Lock topics are compared with their last report. If repairs or reads fail, a few topics are tried
 * again from time to time, and once one of them succeeds, the whole tree is checked.
 * Each publisher begins with the whole tree, because its predecessor's check may not have finished.
 */
import type { RetainedReport } from '../../core/bridge-report.ts';
import type { Cancel } from '../../core/clock.ts';
import type { Zxid } from '../../core/zxid.ts';
import { CheckSchedule, type Unchecked } from './check-schedule.ts';
import {
  DeliveryLimits,
  NO_WILDCARDS,
  RESYNC,
  type TopicKind,
  type ZnodeTopic,
} from './delivery-limits.ts';
import { encodeCursor, encodeState } from './envelope.ts';
import type { SweepScope } from './orphan-sweep.ts';
import { matchesTree } from './overwrite-watch.ts';
import type { PublishItemsOptions } from './publish-items.ts';
import {
  RetainedReader,
  type RetainedReaderOptions,
  type Step,
  type Task,
} from './retained-reader.ts';
import { RetryTimer } from './retry-timer.ts';
import type { CursorMemory } from './start-position.ts';
import { cursorTopic, pathToTopic, type RetainedKind, stateFilter } from './topics.ts';

/** With their acknowledgements, well below the 1,000 packets that Mosquitto queues for a client. */
const BATCH_TOPICS_MAX = 256;
const BATCH_BYTES_MAX = 1024 * 1024;
/** A batch also ends after this many znodes outside the filter, to yield to the event loop. */
const BATCH_SKIPS_MAX = 1024;
/** Suspects are repaired in groups of about this many. As many failures end all repairs. */
const SUSPECTS_MAX = 1000;
/** For each attempt, the pause after a republished message. */
const PAUSES_MS = [2, 10, 50, 250];
/** A probe costs two round trips, so a leaf needs none once this many siblings are readable. */
const PROBES_MAX = 8;
const CONNECTIONS_MAX = 3;
/** The wait before a failed check or repair is tried again, and the topics that are then tried. */
const RETRY_TICKS = 300;
const RETRIES_MAX = 8;
const NOTHING = new Uint8Array(0);

const NOT_KEPT =
  'the broker acknowledges retained messages but does not keep them; check its ACL, and its ' +
  `limits on their rate, size and number (EMQX: retainer.max_publish_rate), ${RESYNC}`;

export interface RetainedCheckOptions
  extends Omit<RetainedReaderOptions, 'source'>,
    PublishItemsOptions {
  readonly memory: CursorMemory;
}

export interface CheckedPublisher {
  /** Everything up to here is acknowledged. Undefined during a resync. */
  readonly settledTo: () => Zxid | undefined;
  /** Publishes what the topic should hold now. */
  readonly republish: (path: string, kind: RetainedKind, onAck: () => void) => void;
  readonly republishCursor: () => void;
}

interface Target extends ZnodeTopic {
  found: 'nothing' | 'right' | 'wrong';
}

export class RetainedCheck {
  private readonly options: RetainedCheckOptions;
  private readonly publisher: CheckedPublisher;
  private readonly schedule: CheckSchedule;
  private readonly delivery: DeliveryLimits;
  private readonly repeatTimer: RetryTimer;
  private scope: SweepScope | undefined;
  private reader: RetainedReader | undefined;
  private cancelWait: Cancel | undefined;
  private lostConnections = 0;
  private connectionProblem = '';
  private readonly suspects = new Set<string>();
  private repairing = 0;
  private repairs = 0;
  /** Topics that stayed wrong after the last attempt, with their paths. */
  private readonly failed = new Map<string, string | undefined>();
  private hasMoreFailed = false;
  /** A state topic that the broker has delivered during this check. */
  private deliveredTopic: string | undefined;
  /** The locks that have changed since the last check. They may have been released. */
  private changedLocks = new Set<string>();
  private cancelRetry: Cancel | undefined;
  private isRetryDue = false;

  constructor(options: RetainedCheckOptions, publisher: CheckedPublisher) {
    this.options = options;
    this.publisher = publisher;
    this.delivery = new DeliveryLimits(options.base);
    const { clock, limits } = options;
    this.schedule = new CheckSchedule(clock, limits.checkTickMs, (it) => this.tryStart(it));
    this.repeatTimer = new RetryTimer(clock, limits.checkTickMs, RETRY_TICKS * limits.checkTickMs);
  }

  report(): RetainedReport {
    const counts = { wrong: Math.max(this.failed.size, this.repairing), repairs: this.repairs };
    if (this.failed.size > 0 || this.hasMoreFailed) {
      return { state: 'diverged', reason: NOT_KEPT, ...counts };
    }
    if (this.repairing > 0) return { state: 'repairing', reason: '', ...counts };
    const reason = this.connectionProblem || this.delivery.reasons.join('; also, ');
    if (reason !== '') return { state: 'unverified', reason, ...counts };
    const isVerified = this.scope !== undefined && this.schedule.isIdle;
    return { state: isVerified ? 'verified' : 'pending', reason, ...counts };
  }

  /** Forgets all findings, and checks the whole tree once any resync has finished. */
  restart(scope: SweepScope): void {
    this.endCheck();
    this.scope = scope;
    this.failed.clear();
    this.hasMoreFailed = false;
    this.delivery.forgetUnreadable();
    this.delivery.forgetUnportable();
    this.lostConnections = 0;
    this.connectionProblem = '';
    this.schedule.requestAll();
  }

  /** Checks the whole tree again, after a delay that grows if this is called often. */
  repeat(): void {
    if (this.scope !== undefined) this.repeatTimer.schedule(() => this.schedule.requestAll());
  }

  stop(): void {
    this.endCheck();
    this.repeatTimer.cancel();
    this.scope = undefined;
    this.cancelRetry?.();
    this.cancelRetry = undefined;
    this.schedule.stop();
  }

  onChange(path: string): void {
    if (this.scope === undefined) return;
    if (this.suspects.size > 0) {
      for (const it of [path, ...this.locksOf([path])]) this.suspects.delete(it);
    }
    this.schedule.onChange(path);
  }

  /** The publisher's connection has received a message, so the bridge may read its topic. */
  onDelivered(topic: string): void {
    if (topic.startsWith(`${this.options.base}/state`)) this.delivery.onDelivered('state');
  }

  private get needsRetry(): boolean {
    return this.failed.size > 0 || this.delivery.hasUnverified || this.connectionProblem !== '';
  }

  private locksOf(paths: Iterable<string>): Set<string> {
    const { locks } = this.options;
    return new Set(locks && [...paths].flatMap((path) => locks.affectedBy(path)));
  }

  private retryLater(): void {
    const { clock, limits } = this.options;
    this.cancelRetry ??= clock.after(RETRY_TICKS * limits.checkTickMs, () => {
      this.cancelRetry = undefined;
      this.isRetryDue = this.needsRetry;
      if (this.isRetryDue) this.schedule.request();
    });
  }

  private tryStart(unchecked: Unchecked): boolean {
    const { scope } = this;
    if (scope === undefined || this.publisher.settledTo() === undefined) return false;
    const reader: RetainedReader = new RetainedReader(this.options, (reason) => {
      if (reader === this.reader) this.onInterrupted(reason);
    });
    this.reader = reader;
    const task = this.check(reader, unchecked, scope);
    const resume = (): void => {
      if (reader !== this.reader) return;
      try {
        const step = task.next();
        if (step.done) this.endCheck();
        else step.value(resume);
      } catch (error) {
        // A bug here must not crash the server.
        this.options.log.error('MQTT bridge: checking failed', { reason: String(error) });
        this.onInterrupted('internal error');
      }
    };
    this.wait(0)(resume);
    return true;
  }

  private endCheck(): void {
    const { reader } = this;
    if (reader === undefined) return;
    this.reader = undefined;
    reader.close();
    this.cancelWait?.();
    this.suspects.clear();
    this.repairing = 0;
    this.schedule.onCheckEnded();
  }

  private onInterrupted(reason: string): void {
    this.endCheck();
    this.lostConnections += 1;
    if (this.lostConnections < CONNECTIONS_MAX) {
      this.schedule.requestAll();
      return;
    }
    this.schedule.postponeAll();
    this.retryLater();
    this.connectionProblem =
      `the connection that reads it back failed (${reason}); let the bridge's user connect ` +
      `with a client id that ends in -check, and subscribe under picket.mqtt.topic, ${RESYNC}`;
  }

  private *check(reader: RetainedReader, unchecked: Unchecked, scope: SweepScope): Task {
    const { source, deleted, log } = this.options;
    const { repairs, delivery } = this;
    const lackedWildcards = delivery.lacksWildcards;
    const hadFailed = this.failed.size > 0;
    yield* this.awaitPublished();
    yield* reader.connect();
    if (unchecked === 'all') {
      this.hasMoreFailed = false;
      this.deliveredTopic = undefined;
      this.changedLocks = this.locksOf(deleted.all());
      yield* this.checkPaths(reader, this.treePaths());
      // The sweep cannot list all children of a large znode, so look for these by name.
      const gone = [...new Set([...deleted.all(), ...this.changedLocks])].filter(
        (it) => !source.has(it),
      );
      yield* this.checkPaths(reader, gone);
      const listed = yield* reader.sweep(scope, (paths) => this.checkPaths(reader, paths));
      delivery.lacksWildcards = listed === 0 && (yield* this.ignoresWildcards(reader));
    } else {
      this.changedLocks = this.locksOf(unchecked);
      yield* this.checkPaths(reader, new Set([...unchecked, ...this.changedLocks]));
      if (this.isRetryDue) yield* this.retryFailed(reader);
      if (this.isRetryDue && delivery.hasUnverified) yield* this.retryUnverified(reader);
    }
    this.isRetryDue = false;
    yield* this.checkCursor(reader);
    this.lostConnections = 0;
    this.connectionProblem = '';
    if (delivery.lacksWildcards && !lackedWildcards) log.warn(`MQTT bridge: ${NO_WILDCARDS}`);
    if (this.needsRetry) this.retryLater();
    const [topic] = this.failed.keys();
    if (topic !== undefined) {
      if (!hadFailed) log.warn(`MQTT bridge: ${NOT_KEPT}`, { topic });
    } else if (this.repairs > repairs && !delivery.hasUnverified && !delivery.hasUnportable) {
      const messages = this.repairs - repairs;
      log.info('MQTT bridge: republished what the broker had not kept', { messages });
    }
  }

  /** Topics that fail again go to the end of `failed`, so that each gets its turn. */
  private *retryFailed(reader: RetainedReader): Task {
    const sample = [...this.failed].slice(0, RETRIES_MAX);
    for (const [, path] of sample) if (path !== undefined) this.suspects.add(path);
    if (this.suspects.size > 0) yield* this.repair(reader, true);
    if (sample.every(([topic]) => this.failed.has(topic))) return;
    // Otherwise a full list would prevent the repairs.
    if (this.failed.size > 0) this.hasMoreFailed = true;
    this.failed.clear();
    this.schedule.requestAll();
  }

  /** Only reads, because an ACL that hides topics from the bridge may be intended. */
  private *retryUnverified(reader: RetainedReader): Task {
    let isReadable = false;
    yield* reader.read(this.delivery.unverifiedTopics, () => {
      isReadable = true;
    });
    if (!isReadable) return;
    this.delivery.forgetUnreadable();
    this.schedule.requestAll();
  }

  /** Whether a topic is delivered by name, but not for a wildcard that matches it. */
  private *ignoresWildcards(reader: RetainedReader): Task<boolean> {
    const { deliveredTopic } = this;
    if (deliveredTopic === undefined) return false;
    const count = function* (filter: string): Task<number> {
      let messages = 0;
      const refused = yield* reader.read([filter], () => {
        messages += 1;
      });
      return messages + refused.size;
    };
    const filter = stateFilter(this.options.base);
    return (yield* count(filter)) === 0 && (yield* count(deliveredTopic)) > 0;
  }

  /** Returns false if a topic stays wrong. */
  private *checkPaths(reader: RetainedReader, paths: Iterable<string | undefined>): Task<boolean> {
    let isRight = true;
    for (const batch of this.batches(paths)) {
      for (const { path } of yield* this.findWrong(reader, batch)) this.suspects.add(path);
      if (this.suspects.size >= SUSPECTS_MAX && !(yield* this.repair(reader))) isRight = false;
    }
    return (this.suspects.size === 0 || (yield* this.repair(reader))) && isRight;
  }

  /** A retry makes one attempt, however many topics have failed. */
  private *repair(reader: RetainedReader, isRetry = false): Task<boolean> {
    yield* this.awaitPublished();
    let wrong = yield* this.readSuspects(reader);
    for (const [attempt, pauseMs] of PAUSES_MS.entries()) {
      if (wrong.length === 0 || (this.failed.size >= SUSPECTS_MAX && !isRetry)) break;
      yield* this.republishAll(reader, wrong, pauseMs);
      yield this.wait(this.options.limits.checkTickMs);
      const before = wrong.length;
      wrong = yield* this.readSuspects(reader);
      // A rate limit lets some messages through, so a slower attempt would not help.
      if ((attempt > 0 || isRetry) && wrong.length >= before) break;
    }
    for (const { topic, path } of wrong) this.giveUp(topic, path);
    this.suspects.clear();
    this.repairing = 0;
    return wrong.length === 0;
  }

  private *republishAll(reader: RetainedReader, wrong: readonly Target[], pauseMs: number): Task {
    const readableChildren = new Map<string, number>();
    for (const target of wrong) {
      const { path, topic, found } = target;
      if (found === 'nothing' && this.delivery.seemsUnreadable(target)) continue;
      const parent = topic.slice(0, topic.lastIndexOf('/'));
      const siblings = readableChildren.get(parent) ?? 0;
      const isLikeSiblings =
        siblings >= PROBES_MAX && this.options.source.get(path)?.stat.numChildren === 0;
      if (found !== 'nothing' || isLikeSiblings) yield this.republish(target);
      else if (yield* this.probe(reader, target)) readableChildren.set(parent, siblings + 1);
      else continue;
      this.repairing = wrong.length;
      yield this.wait(pauseMs);
    }
  }

  /**
   * Mosquitto grants a subscription that its ACL forbids, and then delivers nothing. Only a live
   * message tells that apart from a loss, so the bridge listens while it republishes the topic.
   */
  private *probe(reader: RetainedReader, target: Target): Task<boolean> {
    const { path, kind, topic } = target;
    if (yield* reader.receives(topic, this.republish(target))) {
      this.delivery.onDelivered(kind);
      return true;
    }
    if (this.suspects.has(path)) this.delivery.onProbeFailed(target);
    return false;
  }

  private republish({ path, kind }: Target): Step {
    return (resume) => {
      if (!this.suspects.has(path)) return this.wait(0)(resume);
      this.repairs += 1;
      if (kind !== 'lock') return this.publisher.republish(path, kind, resume);
      this.options.locks?.republish(path);
      this.wait(0)(resume);
    };
  }

  /** Returns the suspects' wrong topics, parents first, and keeps only their znodes as suspects. */
  private *readSuspects(reader: RetainedReader): Task<Target[]> {
    const differing: Target[] = [];
    for (const batch of this.batches([...this.suspects].sort())) {
      differing.push(...(yield* this.findWrong(reader, batch)));
    }
    const wrong: Target[] = [];
    for (const target of differing) {
      if (!this.suspects.has(target.path)) continue;
      if (target.found === 'nothing' && this.delivery.seemsUnreadable(target))
        this.delivery.markUnverified(target);
      else wrong.push(target);
    }
    this.suspects.clear();
    for (const { path } of wrong) this.suspects.add(path);
    return wrong;
  }

  private *findWrong(reader: RetainedReader, batch: readonly Target[]): Task<Target[]> {
    if (batch.length === 0) {
      yield this.wait(0);
      return [];
    }
    while (this.schedule.isPaused) yield this.wait(this.options.limits.checkTickMs);
    const targets = new Map(batch.map((it) => [it.topic, it]));
    /** Znodes that were published without their data, because the broker limits the size. */
    const shortened = new Set<string>();
    const refused = yield* reader.read([...targets.keys()], (topic, payload) => {
      const target = targets.get(topic);
      if (target === undefined) return;
      this.delivery.onRetained(target);
      if (target.kind === 'state') this.deliveredTopic ??= topic;
      target.found = this.isRight(target, payload) ? 'right' : 'wrong';
      if (target.found === 'right' || !this.isShortened(target, payload)) return;
      target.found = 'right';
      shortened.add(target.path);
    });
    return batch.filter((target) => {
      const { path, topic, found } = target;
      const isRight =
        found === 'nothing'
          ? shortened.has(path) || this.isRight(target, NOTHING)
          : found === 'right';
      if (isRight) this.failed.delete(topic);
      if (refused.has(topic)) this.delivery.onRefused(target, isRight);
      return !isRight && !refused.has(topic);
    });
  }

  private isRight({ path, kind }: Target, payload: Uint8Array): boolean {
    if (kind === 'lock') return this.options.locks?.matches(path, payload) ?? true;
    if (kind === 'value' && !this.options.publishesValues) return payload.length === 0;
    return matchesTree(this.options, path, kind, payload);
  }

  private isShortened({ path, kind }: Target, payload: Uint8Array): boolean {
    const { source, filter, appliesAcls } = this.options;
    const node = kind === 'state' && filter.isSelected(path) ? source.get(path) : undefined;
    if (node === undefined || (appliesAcls && node.isPrivate)) return false;
    return Buffer.from(encodeState({ ...node, isPrivate: false }, 0)).equals(payload);
  }

  private *batches(paths: Iterable<string | undefined>): Generator<Target[]> {
    const { base, source } = this.options;
    let batch: Target[] = [];
    let bytes = 0;
    for (const path of paths) {
      const node = path === undefined ? undefined : source.get(path);
      if (path === undefined) bytes += BATCH_BYTES_MAX / BATCH_SKIPS_MAX;
      else {
        // In the order of publish-items.ts: a value follows its state, and is cleared before it.
        const both: RetainedKind[] = node ? ['state', 'value'] : ['value', 'state'];
        const kinds: TopicKind[] = both.filter((it) => it === 'state' || this.scope?.hasValues);
        if (this.mayHaveLockTopic(path)) kinds.push('lock');
        for (const kind of kinds) {
          const topic = pathToTopic(base, kind, path);
          batch.push({ path, kind, topic, found: 'nothing' });
          bytes += topic.length + (node?.stat.dataLength ?? 0);
        }
      }
      if (batch.length < BATCH_TOPICS_MAX && bytes < BATCH_BYTES_MAX) continue;
      yield batch;
      batch = [];
      bytes = 0;
    }
    if (batch.length > 0) yield batch;
  }

  private mayHaveLockTopic(path: string): boolean {
    const { base, locks } = this.options;
    if (locks === undefined) return false;
    if (locks.has(path) || this.changedLocks.has(path)) return true;
    return this.failed.size > 0 && this.failed.has(pathToTopic(base, 'lock', path));
  }

  /** The cursor ends a burst, so it is the likeliest message to exceed a rate limit. */
  private *checkCursor(reader: RetainedReader): Task {
    const { base, memory, limits } = this.options;
    const topic = cursorTopic(base);
    for (let attempt = 0; ; attempt += 1) {
      const { sent } = memory;
      let retained = '';
      yield* reader.read([topic], (received, payload) => {
        if (received === topic) retained = Buffer.from(payload).toString();
      });
      // A newer cursor follows a change, which is checked later.
      if (sent === undefined || sent !== memory.sent) return;
      if (retained === encodeCursor(sent)) return void this.failed.delete(topic);
      if (retained === '' && (this.delivery.hasUnverified || !this.delivery.deliversState)) return;
      if (attempt === PAUSES_MS.length) return this.giveUp(topic);
      // The first difference may only mean that the cursor was still in flight.
      if (attempt > 0) this.publisher.republishCursor();
      yield this.wait(limits.checkTickMs);
    }
  }

  private giveUp(topic: string, path?: string): void {
    this.failed.delete(topic);
    if (this.failed.size < SUSPECTS_MAX) this.failed.set(topic, path);
    else this.hasMoreFailed = true;
  }

  /** Waits for all changes so far, and a little longer: some brokers store after their PUBACK. */
  private *awaitPublished(): Task {
    const { ring, limits } = this.options;
    const zxid = ring.lastZxid ?? 0;
    while ((this.publisher.settledTo() ?? -1) < zxid) yield this.wait(limits.checkTickMs);
    yield this.wait(limits.checkTickMs / 2);
  }

  private wait(delayMs: number): Step {
    return (resume) => {
      this.cancelWait = this.options.clock.after(delayMs, resume);
    };
  }

  /** Yields undefined for a znode that is not published. */
  private *treePaths(): Generator<string | undefined> {
    const { source, filter } = this.options;
    for (const { path } of source.nodes())
      yield filter.isSelected(path) && source.has(path) ? path : undefined;
  }
}
