/**
 * The MQTT bridge publishes every committed change at least once, across leader changes, and starts
 * a transaction only after all earlier ones are completely published. Only an announced resync may
 * skip events. In the end the broker's retained state matches the tree.
 *
 * Data is published only if its znode is world-readable, both at the commit and in the sender's
 * tree. In the end the broker retains the data of exactly those znodes.
 */
import type { AclList } from '../../../node/core/tree/acl/acl.ts';
import { formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { AclBit, isAllowed } from '../../../node/lab/checkers/access-model.ts';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import { ANONYMOUS } from '../../../node/lab/clients/identity.ts';
import type { Checker, CheckerContext } from './checker.ts';
import type { Results } from './results.ts';

const RULE = 'published';
const EVENT = 'picket/event';
const STATE = 'picket/state';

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
  private readonly scene: Pick<CheckerContext, 'ensemble'>;
  private readonly results: Pick<Results, 'changes'>;
  private readonly events: Message[] = [];
  private readonly dataMessages: DataMessage[] = [];

  constructor(scene: Pick<CheckerContext, 'ensemble'>, results: Pick<Results, 'changes'>) {
    this.scene = scene;
    this.results = results;
    const { broker } = scene.ensemble;
    if (broker === null) return;
    broker.onPublished = (topic, payload, senderSid) => {
      if (topic.startsWith(EVENT)) this.events.push({ topic, payload, by: senderSid });
    };
    broker.onSent = (_topic, payload, senderSid) => {
      const { path, zxid, data, event } = JSON.parse(payload || '{}');
      const tree = scene.ensemble.boards.find(({ sid }) => sid === senderSid)?.peer?.replica.tree;
      if (typeof data !== 'string' || tree === undefined) return;
      const sender = { by: senderSid, lastZxid: tree.lastZxid, acl: tree.get(path)?.acl };
      this.dataMessages.push({ path, zxid: Number(zxid), isEvent: event !== undefined, ...sender });
    };
  }

  finish(): void {
    const { broker } = this.scene.ensemble;
    if (broker === null) return;
    this.checkEvents();
    this.checkDataMessages();
    this.checkState(broker.retained);
  }

  private checkEvents(): void {
    const groups = groupByTransaction(this.results.changes);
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

  private checkDataMessages(): void {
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

  private checkState(retained: ReadonlyMap<string, string>): void {
    const { leader } = this.scene.ensemble;
    const tree = leader?.peer?.replica.tree;
    if (tree === undefined) return;
    const topics = new Set([...retained.keys()].filter((topic) => topic.startsWith(STATE)));
    for (const { path, mzxid, acl } of tree.all()) {
      if (path.startsWith('/zookeeper')) continue;
      const topic = path === '/' ? STATE : STATE + path;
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
      throw new Violation(RULE, `the broker retains ${topic}, which was deleted`);
  }
}

function isPublic(acl: AclList | undefined): boolean {
  return acl === undefined || isAllowed(acl, AclBit.read, ANONYMOUS);
}

function groupByTransaction(changes: Results['changes']): PendingTransaction[] {
  const groups: PendingTransaction[] = [];
  for (const { type, path, zxid } of changes) {
    if (path.startsWith('/zookeeper')) continue;
    const description = `${type} ${path}`;
    const last = groups.at(-1);
    if (last?.zxid === zxid) last.left.push(description);
    else groups.push({ zxid, left: [description], isStarted: false });
  }
  return groups;
}
