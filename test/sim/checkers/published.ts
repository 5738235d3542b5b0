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
import type { Checker, Scene } from './checker.ts';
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
interface Disclosure {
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
interface Group {
  readonly zxid: Zxid;
  readonly left: string[];
  isBegun: boolean;
}

export class Published implements Checker {
  /** How often a new leader resumed in the middle of a transaction. */
  interrupted = 0;
  resyncs = 0;
  private readonly scene: Pick<Scene, 'ensemble'>;
  private readonly results: Pick<Results, 'changes'>;
  private readonly events: Message[] = [];
  private readonly disclosures: Disclosure[] = [];

  constructor(scene: Pick<Scene, 'ensemble'>, results: Pick<Results, 'changes'>) {
    this.scene = scene;
    this.results = results;
    const { broker } = scene.ensemble;
    if (broker === null) return;
    broker.onPublished = (topic, payload, by) => {
      if (topic.startsWith(EVENT)) this.events.push({ topic, payload, by });
    };
    broker.onSent = (_topic, payload, by) => {
      const { path, zxid, data, event } = JSON.parse(payload || '{}');
      const tree = scene.ensemble.boards.find(({ sid }) => sid === by)?.peer?.replica.tree;
      if (typeof data !== 'string' || tree === undefined) return;
      const sender = { by, lastZxid: tree.lastZxid, acl: tree.get(path)?.acl };
      this.disclosures.push({ path, zxid: Number(zxid), isEvent: event !== undefined, ...sender });
    };
  }

  finished(): void {
    const { broker } = this.scene.ensemble;
    if (broker === null) return;
    this.checkEvents();
    this.checkDisclosures();
    this.checkState(broker.retained);
  }

  private checkEvents(): void {
    const groups = groupsOf(this.results.changes);
    const places = new Map(groups.map(({ zxid }, index) => [zxid, index]));
    let next = 0;
    let before = -1;
    for (const { payload, by } of this.events) {
      const { event, path, zxid: text } = JSON.parse(payload);
      const zxid = Number(text);
      if (event === 'resync') {
        this.resyncs += 1;
        while ((groups[next]?.zxid ?? Number.POSITIVE_INFINITY) <= zxid) next += 1;
        continue;
      }
      const place = places.get(zxid);
      const group = groups[next];
      const what = `${event} ${path} of ${formatZxid(zxid)}`;
      if (place === undefined) throw new Violation(RULE, `${what} was never committed`);
      if (place < next || group === undefined) continue;
      if (place > next) {
        const missing = `${group.left[0]} of ${formatZxid(group.zxid)}`;
        throw new Violation(RULE, `board ${by} publishes ${what} before ${missing}`);
      }
      if (before !== by && group.isBegun) this.interrupted += 1;
      before = by;
      group.isBegun = true;
      const index = group.left.indexOf(`${event} ${path}`);
      if (index !== -1) group.left.splice(index, 1);
      if (group.left.length === 0) next += 1;
    }
    const rest = groups[next];
    if (rest === undefined) return;
    const text = `${rest.left[0]} of ${formatZxid(rest.zxid)} is not published`;
    throw new Violation(RULE, `${text}, nor anything after it`);
  }

  private checkDisclosures(): void {
    const changesOf = new Map<string, Results['changes'][number][]>();
    for (const change of this.results.changes) {
      if (!changesOf.has(change.path)) changesOf.set(change.path, []);
      changesOf.get(change.path)?.push(change);
    }
    for (const { path, zxid, isEvent, by, lastZxid, acl } of this.disclosures) {
      const changes = changesOf.get(path) ?? [];
      const what = `board ${by} publishes the data of ${path} from ${formatZxid(zxid)}`;
      // Only events are checked: state is also published when an ACL is opened.
      if (isEvent && !changes.some((it) => it.zxid === zxid && isPublic(it.acl))) {
        throw new Violation(RULE, `${what}, which was private at the commit`);
      }
      const end = changes.find((it) => it.type === 'deleted' && it.zxid > zxid);
      if (!isPublic(end !== undefined && end.zxid <= lastZxid ? end.acl : acl)) {
        throw new Violation(RULE, `${what}, which is private by ${formatZxid(lastZxid)}`);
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

function groupsOf(changes: Results['changes']): Group[] {
  const groups: Group[] = [];
  for (const { type, path, zxid } of changes) {
    if (path.startsWith('/zookeeper')) continue;
    const what = `${type} ${path}`;
    const last = groups.at(-1);
    if (last?.zxid === zxid) last.left.push(what);
    else groups.push({ zxid, left: [what], isBegun: false });
  }
  return groups;
}
