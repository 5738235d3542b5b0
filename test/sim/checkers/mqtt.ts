/**
 * The MQTT bridge publishes every committed change at least once, across leader changes, and starts
 * a transaction only after all earlier ones are completely published. Only an announced resync may
 * skip events, or the evicted events that precede it. In the end the broker's retained state and
 * values match the selected part of the tree. mqtt-gaps.ts checks what subscribers can tell from
 * the events, and mqtt-locks.ts the lock topics.
 *
 * Data is published only if its znode is world-readable, both at the commit and in the sender's
 * tree. In the end the broker retains the data of exactly those znodes. No topic names a znode
 * that was hidden all along, by its own ACL and its parent's.
 */
import type { AclList } from '../../../node/core/tree/acl/acl.ts';
import { formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { PathFilter } from '../../../node/server/mqtt/path-filter.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { STREAM } from '../ensemble.ts';
import type { SimBroker } from '../world/sim-broker.ts';
import type { Checker, CheckerContext } from './checker.ts';
import { GapChecker } from './mqtt-gaps.ts';
import { isHidden, isPublic, MqttHistory } from './mqtt-history.ts';
import { checkLockTopics, findLockLeak, LOCK } from './mqtt-locks.ts';
import type { Results } from './results.ts';

const RULE = 'published';
const EVENT = 'picket/event';
const STATE = 'picket/state';
const VALUE = 'picket/value';
const ZNODE_TOPIC = /^picket\/(?:event|state|value|lock)(\/.+)$/;

interface Message {
  readonly topic: string;
  readonly payload: string;
  readonly by: number;
}

/** A message with the data of a znode. */
interface DataMessage {
  readonly path: string;
  /** The transaction that wrote the data. */
  readonly zxid: Zxid;
  readonly isEvent: boolean;
  readonly by: number;
  /** The sender's last zxid and the path's ACL when it sent the message. */
  readonly lastZxid: Zxid;
  readonly acl: AclList | undefined;
}

/** The changes of a transaction that are not published yet. */
interface PendingTransaction {
  readonly zxid: Zxid;
  readonly left: string[];
  isStarted: boolean;
}

export class MqttChecker implements Checker {
  /** How often a new leader resumed in the middle of a transaction. */
  interrupted = 0;
  resyncs = 0;
  lockReports = 0;
  readonly gaps: GapChecker | undefined;
  /** Values that were sent while their path had a private znode. */
  private readonly suspectValues: { path: string; lastZxid: Zxid }[] = [];
  private lockLeak: Violation | undefined;
  private readonly scene: Pick<CheckerContext, 'ensemble' | 'plan'>;
  private readonly results: Pick<Results, 'changes' | 'committed'>;
  private readonly events: Message[] = [];
  /** The payloads of events that had left the sender's ring. */
  private readonly evicted = new Set<string>();
  private readonly dataMessages: DataMessage[] = [];
  /** Each znode must have been visible at some time from `first` to `last`. */
  private readonly names: { topic: string; path: string; first: Zxid; last: Zxid }[] = [];

  constructor(
    scene: Pick<CheckerContext, 'ensemble' | 'plan'>,
    results: Pick<Results, 'changes' | 'committed'>,
  ) {
    this.scene = scene;
    this.results = results;
    const { broker, time } = scene.ensemble;
    if (broker === null) return;
    const gaps = new GapChecker(broker);
    this.gaps = gaps;
    const record = (isRefused: boolean) => (topic: string, payload: string, senderSid: number) => {
      if (topic.startsWith(EVENT)) this.events.push({ topic, payload, by: senderSid });
      gaps.onArrived(topic, payload, time.nowMs, isRefused);
    };
    broker.onPublished = record(false);
    broker.onRefused = record(true);
    broker.onSent = (topic, payload, senderSid) => {
      gaps.onSent(topic, payload, senderSid);
      const tree = scene.ensemble.boards.find(({ sid }) => sid === senderSid)?.peer?.replica.tree;
      if (tree !== undefined) this.recordName(topic, payload, tree.lastZxid);
      if (topic.startsWith(LOCK) && tree !== undefined) {
        this.lockReports += 1;
        this.lockLeak ??= findLockLeak(payload, tree, broker.settingsOf(senderSid));
      }
      if (topic.startsWith(VALUE)) {
        const path = topic.slice(VALUE.length) || '/';
        if (payload !== '' && tree !== undefined && !isPublic(tree.get(path)?.acl))
          this.suspectValues.push({ path, lastZxid: tree.lastZxid });
        return;
      }
      const { path, zxid, data, event } = JSON.parse(payload || '{}');
      if (event !== undefined && Number(zxid) <= (broker.ringOf(senderSid)?.coveredAfter ?? 0))
        this.evicted.add(payload);
      if (typeof data !== 'string' || tree === undefined) return;
      const sender = { by: senderSid, lastZxid: tree.lastZxid, acl: tree.get(path)?.acl };
      this.dataMessages.push({ path, zxid: Number(zxid), isEvent: event !== undefined, ...sender });
    };
  }

  finish(): void {
    const { ensemble, plan } = this.scene;
    const { broker } = ensemble;
    if (broker === null) return;
    const history = new MqttHistory(this.results.committed);
    for (const { topic, path, first, last } of this.names) {
      if (history.wasVisible(path, first, last)) continue;
      throw new Violation(RULE, `${topic} is published although the znode is hidden`);
    }
    if (plan.broker !== 'reconfigured') {
      this.checkEvents(new PathFilter(broker.settingsOf(1).selection), history);
    }
    this.checkDataMessages(history);
    this.checkState(broker);
    this.gaps?.finish(history, ensemble.prng(STREAM.subscribers));
  }

  private recordName(topic: string, payload: string, lastZxid: Zxid): void {
    const path = ZNODE_TOPIC.exec(topic)?.[1];
    if (path === undefined) return;
    const hasFields = payload !== '' && !topic.startsWith(VALUE);
    const { zxid, holders, event } = JSON.parse(hasFields ? payload : '{}');
    // A message can wait in the outbox, so it may be as old as what it reports.
    const first = Number(zxid ?? holders?.[0]?.token ?? 0);
    this.names.push({ topic, path, first, last: event ? first : lastZxid });
  }

  private checkEvents(filter: PathFilter, history: MqttHistory): void {
    const groups = groupByTransaction(
      this.results.changes.filter(
        ({ path, zxid }) => filter.isSelected(path) && history.wasVisible(path, zxid, zxid),
      ),
    );
    const indexByZxid = new Map(groups.map(({ zxid }, index) => [zxid, index]));
    let next = 0;
    let previousSender = -1;
    for (const { payload, by: senderSid } of this.events) {
      const { event, path, zxid: text } = JSON.parse(payload);
      const zxid = Number(text);
      if (event === 'resync') {
        this.resyncs += 1;
        while ((groups[next]?.zxid ?? Number.POSITIVE_INFINITY) <= zxid) next += 1;
        continue;
      }
      const groupIndex = indexByZxid.get(zxid);
      const group = groups[next];
      const action = `${event} ${path} of ${formatZxid(zxid)}`;
      if (groupIndex === undefined) throw new Violation(RULE, `${action} was never committed`);
      if (groupIndex < next || group === undefined) continue;
      if (groupIndex > next && this.evicted.has(payload)) continue;
      if (groupIndex > next) {
        const missing = `${group.left[0]} of ${formatZxid(group.zxid)}`;
        throw new Violation(RULE, `board ${senderSid} publishes ${action} before ${missing}`);
      }
      if (previousSender !== senderSid && group.isStarted) this.interrupted += 1;
      previousSender = senderSid;
      group.isStarted = true;
      const index = group.left.indexOf(`${event} ${path}`);
      if (index !== -1) group.left.splice(index, 1);
      if (group.left.length === 0) next += 1;
    }
    const rest = groups[next];
    if (rest === undefined) return;
    const text = `${rest.left[0]} of ${formatZxid(rest.zxid)} is not published`;
    throw new Violation(RULE, `${text}, nor anything after it`);
  }

  private checkDataMessages(history: MqttHistory): void {
    if (this.lockLeak !== undefined) throw this.lockLeak;
    for (const { path, lastZxid } of this.suspectValues) {
      if (!history.wasPrivate(path, lastZxid, lastZxid)) continue;
      throw new Violation(RULE, `${VALUE}${path} is published although the znode is private`);
    }
    const changesByPath = new Map<string, Results['changes'][number][]>();
    for (const change of this.results.changes) {
      if (!changesByPath.has(change.path)) changesByPath.set(change.path, []);
      changesByPath.get(change.path)?.push(change);
    }
    for (const { path, zxid, isEvent, by: senderSid, lastZxid, acl } of this.dataMessages) {
      const changes = changesByPath.get(path) ?? [];
      const action = `board ${senderSid} publishes the data of ${path} from ${formatZxid(zxid)}`;
      // Only events need a public ACL at the commit. Retained state is also published later, when
      // an ACL change makes the znode world-readable.
      if (isEvent && !changes.some((it) => it.zxid === zxid && isPublic(it.acl))) {
        throw new Violation(RULE, `${action}, which was private at the commit`);
      }
      const deletion = changes.find((it) => it.type === 'deleted' && it.zxid > zxid);
      if (!isPublic(deletion !== undefined && deletion.zxid <= lastZxid ? deletion.acl : acl)) {
        throw new Violation(RULE, `${action}, which is private by ${formatZxid(lastZxid)}`);
      }
    }
  }

  private checkState(broker: SimBroker): void {
    const { retained } = broker;
    const { leader } = this.scene.ensemble;
    const tree = leader?.peer?.replica.tree;
    if (tree === undefined) return;
    const settings = broker.settingsOf(leader?.sid ?? 0);
    checkLockTopics(retained, tree, settings);
    const { selection, publishesValues } = settings;
    const filter = new PathFilter(selection);
    const topics = new Set(
      [...retained.keys()].filter((topic) => topic.startsWith(STATE) || topic.startsWith(VALUE)),
    );
    for (const node of tree.all()) {
      const { path, mzxid, acl, data } = node;
      if (!filter.isSelected(path) || isHidden(node)) continue;
      const suffix = path === '/' ? '' : path;
      const value =
        publishesValues && isPublic(acl) ? Buffer.from(data ?? []).toString('latin1') : '';
      topics.delete(VALUE + suffix);
      if ((retained.get(VALUE + suffix) ?? '') !== value) {
        throw new Violation(RULE, `the value that the broker retains for ${path} is wrong`);
      }
      const topic = STATE + suffix;
      const { zxid, reason } = JSON.parse(retained.get(topic) ?? '{}');
      topics.delete(topic);
      if ((reason === 'acl') === isPublic(acl)) {
        const how = isPublic(acl) ? 'public, without' : 'private, with';
        throw new Violation(RULE, `the broker retains ${path}, which is ${how} its data`);
      }
      // The root is not published until a client sets its data.
      if (Number(zxid) === mzxid || (path === '/' && mzxid === 0)) continue;
      const text = `${zxid} of ${path}, which was changed by ${formatZxid(mzxid)}`;
      throw new Violation(RULE, `the broker retains ${text}`);
    }
    for (const topic of topics)
      throw new Violation(
        RULE,
        `the broker retains ${topic}, which is deleted, hidden or excluded`,
      );
  }
}

function groupByTransaction(changes: Results['changes']): PendingTransaction[] {
  const groups: PendingTransaction[] = [];
  for (const { type, path, zxid } of changes) {
    const description = `${type} ${path}`;
    const last = groups.at(-1);
    if (last?.zxid === zxid) last.left.push(description);
    else groups.push({ zxid, left: [description], isStarted: false });
  }
  return groups;
}
