/**
 * Each state that a `picket-zk/mqtt` subscriber reports is the committed subtree at its position.
 * Every later change follows once and in order, up to a reload or the end of the run. A subscriber
 * reloads only if a leader has another stream, or a buffer that does not cover its position. A
 * busy subtree does not cause a reload of a quiet one that the leader knows to be followed.
 *
 * In the end, it has the data of exactly the public znodes. All of this also holds for a slow
 * consumer of `changes()`.
 *
 * An ACL that hides or reveals a znode has no event. It causes a reload of the subtrees that have
 * the znode, which is therefore compared only in the end.
 *
 * No page has an excluded or hidden path, or the data of a private znode. An event also lacks its
 * data if the znode was private at any time between the commit and the sender's last transaction.
 */

import { fieldOf } from '../../../node/common/formats/json.ts';
import { isInSubtree } from '../../../node/core/tree/path.ts';
import { formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { type ChainPosition, endOf, isAfter } from '../../../node/server/mqtt/event-chain.ts';
import { PathFilter } from '../../../node/server/mqtt/path-filter.ts';
import type { Change, Position, Znode } from '../../../node/server/mqtt/subscriber/mqtt-api.ts';
import type { TreeFollower } from '../../../node/server/mqtt/subscriber/tree-follower.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { STREAM } from '../ensemble.ts';
import { QUIET_PATH } from '../workload.ts';
import type { SimBroker } from '../world/sim-broker.ts';
import { SCALED_TICK_MS, SimSubscriber } from '../world/sim-subscriber.ts';
import type { Agreement } from './agreement.ts';
import type { Checker, CheckerContext } from './checker.ts';
import type { CoverageEvent } from './coverage.ts';
import { SlowConsumer } from './mqtt-consumer.ts';
import { isHidden, isPublic, MqttHistory, type Revision } from './mqtt-history.ts';

const RULE = 'subscribed';
/** Every selection of sim-broker.ts publishes at least a part of these. */
const PATHS = ['/', '/b', '/g1', '/m', '/q'];
/** A leader that stays behind the subscriber for this long cannot be told from a rollback. */
const ROLLBACK_MS = 20 * SCALED_TICK_MS;
/** The smallest replay buffer has space for this many changes of each followed subtree. */
const QUIET_CHANGES_MAX = 3;

/** A state that a subscriber has reported, and the changes after it. */
interface Report {
  readonly position: Position;
  readonly znodes: ReadonlyMap<string, Znode>;
  readonly changes: Change[];
}

interface Subscription {
  readonly name: string;
  readonly path: string;
  readonly subscriber: SimSubscriber;
  readonly consumer: SlowConsumer;
  readonly reports: Report[];
}

/** A leader at the time of a reply. */
interface Sender {
  readonly sid: number;
  readonly stream: string;
  readonly coveredAfter: Zxid;
  readonly lastZxid: Zxid;
  /** Set in replies about the quiet znode: what the ring covered at the first of them. */
  readonly quiet: { readonly followedAfter: Zxid; readonly version: number } | undefined;
  readonly atMs: number;
}

export class MqttSubscribers implements Checker {
  onEvent: (name: CoverageEvent) => void = () => undefined;
  private readonly scene: CheckerContext;
  private readonly agreement: Agreement;
  private readonly broker: SimBroker;
  private readonly subscriptions: readonly Subscription[];
  private readonly filtersByStream = new Map<string, PathFilter>();
  private readonly pages: { sender: Sender; entries: readonly (Change | Znode)[] }[] = [];
  /** The replies to `aclAfter` that demand a reload. */
  private readonly aclReloads: { sender: Sender; path: string; after: Zxid }[] = [];
  /** By subscriber and payload. */
  private readonly errorSenders = new Map<string, Sender[]>();
  /** By overflow buffer, which a restart or a snapshot replaces. */
  private readonly quietFollowedAfter = new WeakMap<object, Zxid>();

  constructor(scene: CheckerContext, agreement: Agreement, broker: SimBroker) {
    this.scene = scene;
    this.agreement = agreement;
    this.broker = broker;
    broker.onReplySent = (topic, payload, sid) => this.onReplySent(topic, payload, sid);
    this.subscriptions = Array.from({ length: scene.plan.subscribers }, (_, i) =>
      this.subscribe(i),
    );
  }

  /** The names of the subscribers that have not reached the leader's last event and ACLs. */
  get lagging(): string[] {
    const { stream, ring, filter } =
      this.broker.historyOf(this.scene.ensemble.leader?.sid ?? 0) ?? {};
    const last = ring?.lastEventUpTo(ring.lastZxid ?? 0) ?? endOf(0);
    const tree = this.scene.ensemble.leader?.peer?.replica.tree;
    const hasVisible = (znodes: TreeFollower['znodes'], root: string): boolean => {
      const nodes = [...(tree?.all() ?? [])].filter(
        (it) => isInSubtree(it.path, root) && filter?.isSelected(it.path) && !isHidden(it),
      );
      return (
        nodes.length === znodes.size &&
        nodes.every((it) => Number(znodes.get(it.path)?.zxid) === it.mzxid)
      );
    };
    const isCurrent = ({ position, znodes }: TreeFollower, path: string): boolean =>
      position !== undefined &&
      position.stream === stream &&
      !isAfter(last, parse(position)) &&
      [...znodes.values()].every(
        (it) => isPublic(tree?.get(it.path)?.acl) !== (it.reason === 'acl'),
      ) &&
      hasVisible(znodes, path);
    return this.subscriptions.flatMap(({ name, path, subscriber, consumer }) => [
      ...(isCurrent(subscriber.follower, path) ? [] : [name]),
      ...(consumer.isIdle && isCurrent(consumer.follower, path) ? [] : [consumer.name]),
    ]);
  }

  finish(): void {
    const history = new MqttHistory(this.agreement.committed);
    this.checkPages(history);
    this.checkAclReloads(history);
    for (const { name, path, reports, subscriber, consumer } of this.subscriptions) {
      this.checkConsumer(consumer, path, history);
      if (reports.length === 0) fail(`${name} reports no state`);
      for (const report of reports) {
        const { position, znodes, changes } = report;
        const published = history.events(this.filterOf(position.stream));
        const events = published.filter((it) => isInSubtree(it.path, path));
        const start = parse(position);
        const count = events.findLastIndex((it) => !isAfter(it, start)) + 1;
        const isCompared = (it: string): boolean => !history.hasChangedVisibility(it);
        const who = `${name} at ${describe(start)}`;
        checkState(who, znodes, events.slice(0, count), history, isCompared);
        for (const [i, it] of changes.entries()) checkChange(name, it, events[count + i], history);
        if (report !== reports.at(-1)) continue;
        const missed = events[count + changes.length];
        if (missed !== undefined) fail(`${name} never reports ${describe(missed)}`);
        const writes = history.lastWrites(this.filterOf(position.stream), path);
        checkEnd(name, subscriber.follower.znodes, writes, history);
        checkEnd(consumer.name, consumer.znodes, writes, history);
      }
    }
  }

  /** Two subscribers follow the tree and the quiet znode from the start. The others join later. */
  private subscribe(index: number): Subscription {
    const { ensemble, plan } = this.scene;
    const prng = ensemble.prng(STREAM.treeSubscribers + index);
    const name = `subscriber-${index + 1}`;
    const path = ['/', QUIET_PATH, '/'][index] ?? prng.pick(PATHS);
    const reports: Report[] = [];
    let needlessReload: string | undefined;
    const subscriber: SimSubscriber = new SimSubscriber({
      ...{ name, path, prng, broker: this.broker, time: ensemble.time },
      startMs: index < 2 ? 0 : prng.below(plan.durationMs),
      onReply: (payload) => {
        const { position, znodes } = subscriber.follower;
        if (position === undefined) return;
        const version = znodes.get(QUIET_PATH)?.version ?? -1;
        const isJustified =
          demandsAclReload(JSON.parse(payload)) ||
          this.errorSenders
            .get(name + payload)
            ?.some((it) => justifiesReload(it, position, version, ensemble.time.nowMs));
        needlessReload = isJustified ? undefined : `at ${position.zxid}, after ${payload}`;
      },
      onState: (znodes, reload) => {
        const position = subscriber.follower.position ?? fail(`${name} has no position`);
        ensemble.log.note(
          0,
          `${name} has ${path} at ${position.zxid} (${reload ?? 'first state'})`,
        );
        if (needlessReload !== undefined) fail(`${name} reloads needlessly ${needlessReload}`);
        if ((reload === undefined) !== (reports.length === 0))
          fail(`${name} reports state ${reports.length + 1} with the reason ${reload}`);
        if (reload !== undefined) this.onEvent(`MQTT reload: ${reload}`);
        reports.push({ position, znodes: new Map(znodes), changes: [] });
        needlessReload = 'without a reply';
      },
      onChange: (change) => (reports.at(-1) ?? fail(`${name} has no state`)).changes.push(change),
    });
    const consumer = new SlowConsumer(subscriber.follower, {
      ...{ path, prng, broker: this.broker, time: ensemble.time },
      name: `consumer-${index + 1}`,
    });
    return { name, path, subscriber, consumer, reports };
  }

  private checkConsumer(consumer: SlowConsumer, path: string, history: MqttHistory): void {
    const { name, events: changes, reloads } = consumer;
    for (const { change, children } of consumer.misfits) {
      if (![change.path, ...children].some((it) => history.hasChangedVisibility(it)))
        fail(`${name} cannot apply ${JSON.stringify(change)}`);
    }
    let gaps = 0;
    let expected: readonly Revision[] = [];
    let last: { stream: string; at: number } | undefined;
    for (const change of changes) {
      const stream = String(fieldOf(change, 'stream'));
      if (stream !== last?.stream)
        expected = history.events(this.filterOf(stream)).filter((it) => isInSubtree(it.path, path));
      const zxid = Number(change.zxid);
      const at = expected.findIndex((it) => it.zxid === zxid && it.index === change.index);
      checkChange(name, change, expected[at], history);
      if (stream === last?.stream && at <= last.at) fail(`${name} goes back to ${change.zxid}`);
      if (last !== undefined && (stream !== last.stream || at > last.at + 1)) gaps += 1;
      last = { stream, at };
    }
    if (gaps > reloads) fail(`${name} has ${gaps} gaps, but only ${reloads} reloads`);
  }

  private onReplySent(topic: string, payload: string, sid: number): void {
    const { ensemble } = this.scene;
    const { stream, ring } = this.broker.historyOf(sid) ?? fail(`board ${sid} must not reply`);
    const tree = ensemble.board(sid).peer?.replica.tree;
    const [lastZxid, coveredAfter] = [tree?.lastZxid ?? 0, ring.coveredAfter ?? 0];
    const { error, events, znodes, request } = JSON.parse(payload);
    let quiet: Sender['quiet'];
    if (request?.path === QUIET_PATH) {
      const followedAfter = this.quietFollowedAfter.get(ring.overflow) ?? coveredAfter;
      this.quietFollowedAfter.set(ring.overflow, followedAfter);
      quiet = { followedAfter, version: tree?.get(QUIET_PATH)?.version ?? -1 };
      if (events?.length > 0 && !ring.hasChangesAfter(parse(request.after), '/'))
        this.onEvent('MQTT quiet subtree outlasts a busy one');
    }
    const sender = { sid, stream, lastZxid, coveredAfter, quiet, atMs: ensemble.time.nowMs };
    if (!this.filtersByStream.has(stream))
      this.filtersByStream.set(stream, new PathFilter(this.broker.settingsOf(sid).selection));
    if (error === undefined) this.pages.push({ sender, entries: events ?? znodes });
    else {
      const name = topic.slice(topic.lastIndexOf('/') + 1);
      ensemble.log.note(sid, `replies ${error} to ${name}`);
      const key = name + payload;
      this.errorSenders.set(key, [...(this.errorSenders.get(key) ?? []), sender]);
    }
    if (demandsAclReload({ error, request }))
      this.aclReloads.push({ sender, path: request.path, after: Number(request.aclAfter) });
    if (events?.length > 0) this.onEvent('MQTT events replayed');
    if (error === 'expired') this.onEvent('MQTT load interrupted by a new leader');
    if (sid !== ensemble.leader?.sid) this.onEvent('MQTT reply of a deposed leader');
  }

  private checkPages(history: MqttHistory): void {
    for (const { sender, entries } of this.pages) {
      const { sid, stream, lastZxid } = sender;
      for (const entry of entries) {
        const { path, zxid, data } = entry;
        if (!this.filterOf(stream).isSelected(path))
          fail(`board ${sid} sends the excluded ${path}`);
        const first = 'event' in entry ? Number(zxid) : lastZxid;
        if (!history.wasVisible(path, first, first)) fail(`board ${sid} sends the hidden ${path}`);
        if (data === undefined) continue;
        const isPrivate = history.wasPrivate(path, first, lastZxid);
        if (isPrivate ? data === null : entry.reason !== 'acl') continue;
        const action = isPrivate ? 'sends the private' : 'omits the public';
        fail(`board ${sid} at ${formatZxid(lastZxid)} ${action} data of ${path} from ${zxid}`);
      }
    }
  }

  private checkAclReloads({ visibilityChanges }: MqttHistory): void {
    for (const { sender, path, after } of this.aclReloads) {
      const hasReason =
        after < sender.coveredAfter ||
        visibilityChanges.some((it) => it.zxid > after && isInSubtree(it.path, path));
      if (!hasReason) fail(`board ${sender.sid} needlessly demands a reload of ${path}`);
    }
  }

  private filterOf(stream: string): PathFilter {
    return this.filtersByStream.get(stream) ?? fail('a state is from an unknown stream');
  }
}

function demandsAclReload(reply: { error?: string; request?: { aclAfter?: string } }): boolean {
  return reply.error === 'otherStream' && reply.request?.aclAfter !== undefined;
}

function justifiesReload(
  sender: Sender,
  position: Position,
  version: number,
  nowMs: number,
): boolean {
  if (sender.stream !== position.stream) return true;
  if (sender.lastZxid < Number(position.zxid)) return nowMs - sender.atMs >= ROLLBACK_MS;
  const { quiet, coveredAfter } = sender;
  const isQuiet = quiet !== undefined && quiet.version - version <= QUIET_CHANGES_MAX;
  return isAfter(endOf(isQuiet ? quiet.followedAfter : coveredAfter), parse(position));
}

function checkState(
  who: string,
  znodes: ReadonlyMap<string, Znode>,
  events: readonly Revision[],
  history: MqttHistory,
  isCompared = (_path: string): boolean => true,
): void {
  const expected = new Map<string, Revision>();
  for (const event of events) {
    if (event.kind === 'deleted') expected.delete(event.path);
    else expected.set(event.path, event);
  }
  for (const path of znodes.keys())
    if (!expected.has(path) && isCompared(path)) fail(`${who} has the extra ${path}`);
  for (const [path, revision] of expected)
    if (isCompared(path))
      checkZnode(who, znodes.get(path) ?? fail(`${who} lacks ${path}`), revision, history);
}

function checkEnd(...args: Parameters<typeof checkState>): void {
  const [name, znodes, events, history] = args;
  checkState(`${name} at the end`, znodes, events, history);
  for (const { path, reason } of znodes.values()) {
    const isPrivate = history.wasPrivate(path, Number.MAX_VALUE, Number.MAX_VALUE);
    if (isPrivate !== (reason === 'acl'))
      fail(`${name} ${isPrivate ? 'keeps the private' : 'lacks the public'} data of ${path}`);
  }
}

function checkChange(
  who: string,
  change: Change,
  next: Revision | undefined,
  history: MqttHistory,
): void {
  const { event, path, zxid, index } = change;
  if (next?.zxid !== Number(zxid) || next.index !== index)
    fail(`${who} reports ${zxid}/${index} instead of ${next ? describe(next) : 'nothing'}`);
  if (next.kind !== event || next.path !== path)
    fail(`${who} reports ${event} ${path} as ${describe(next)}`);
  if (event !== 'deleted') checkZnode(who, change, next, history);
}

/** An ACL change has no event, so data stays omitted for a while after it has become public. */
function checkZnode(who: string, znode: Znode, revision: Revision, history: MqttHistory): void {
  const { path, zxid, version, data } = revision;
  const isDataCorrect =
    znode.reason === 'acl'
      ? history.wasPrivate(path, zxid, Number.POSITIVE_INFINITY)
      : znode.data === data;
  if (isDataCorrect && Number(znode.zxid) === zxid && znode.version === version) return;
  fail(`${who} has ${JSON.stringify(znode)} instead of the result of ${describe(revision)}`);
}

function parse({ zxid, index }: Position): ChainPosition {
  return index === undefined ? endOf(Number(zxid)) : { zxid: Number(zxid), index };
}

function describe({ zxid, index }: ChainPosition): string {
  return Number.isFinite(index) ? `${formatZxid(zxid)}/${index}` : formatZxid(zxid);
}

function fail(text: string): never {
  throw new Violation(RULE, text);
}
