/**
 * Live updates for all open web UI tabs. While there are subscribers, it polls the change history
 * once a second, so the cost of a write does not depend on the number of tabs. It must never send
 * znode data, or a path that the current ACLs hide from the subscriber.
 */
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { formatZxid } from '../../../core/zxid.ts';
import type { EventStream } from '../../http/event-stream.ts';
import type { BoardsResponse, LiveBranch, LiveMessage, LiveZnode } from './api-types.ts';
import type { WebUiDependencies } from './dependencies.ts';
import type { RecordedChange } from './history/change-log.ts';
import { WEB_UI_LIMITS } from './limits.ts';
import type { AccessChecker } from './queries/access-checker.ts';
import { buildBoardsResponse } from './queries/boards.ts';
import { ChangeHistory, changeIdOf, withoutSelfRegistrations } from './queries/history.ts';

const CHANGED_PATHS_CHARS_MAX = 8192;

type Message = { -readonly [Name in keyof LiveMessage]: LiveMessage[Name] };

interface Subscription {
  readonly stream: EventStream;
  readonly access: AccessChecker;
  readonly isLoggedIn: boolean;
  /** Null to receive only board state and events. */
  readonly path: string | null;
  /** Znodes whose list of children is on screen. */
  readonly branches: readonly string[];
}

interface Subscriber extends Subscription {
  /** Serial number of the first change after the subscription. */
  readonly since: number;
  sentBoardsFingerprint: string;
  sentEventSerial: number;
  sentZnodeJson: string;
  sentBranchesJson: string;
}

export class LiveStreams {
  private readonly deps: WebUiDependencies;
  private readonly subscribers = new Set<Subscriber>();
  private timer: NodeJS.Timeout | undefined;
  private sinceSerial = 0;

  constructor(deps: WebUiDependencies) {
    this.deps = deps;
  }

  add(subscription: Subscription): void {
    const since = this.deps.changes.end;
    const subscriber = {
      ...subscription,
      since,
      sentBoardsFingerprint: '',
      sentEventSerial: -1,
      sentZnodeJson: '',
      sentBranchesJson: '{}',
    };
    if (this.subscribers.size === 0) {
      this.sinceSerial = since;
      this.timer = setInterval(() => this.tick(), WEB_UI_LIMITS.liveIntervalMs).unref();
    }
    this.subscribers.add(subscriber);
    subscriber.stream.onClose(() => {
      this.subscribers.delete(subscriber);
      if (this.subscribers.size === 0) clearInterval(this.timer);
    });
    this.sendUpdates([subscriber], 0);
  }

  private tick(): void {
    this.sendUpdates(this.subscribers, this.sinceSerial);
    this.sinceSerial = this.deps.changes.end;
  }

  private sendUpdates(subscribers: Iterable<Subscriber>, sinceSerial: number): void {
    const { runtime, health, changes, events } = this.deps;
    const { tree } = runtime.replica;
    const boardsByLogin = new Map<boolean, BoardsResponse>();
    const samples = this.deps.samples.newest(1);
    const history = new ChangeHistory(tree, changes, sinceSerial);
    const latest = latestOfEachPath(history.changes);
    // There is a gap if changes were evicted from the history since the last tick. The first
    // message to a new subscriber reads all retained changes, so it never reports one.
    const isTick = subscribers === this.subscribers;
    const hasGap = isTick && history.changes.length < changes.end - sinceSerial;
    for (const subscriber of subscribers) {
      const { access, path, isLoggedIn } = subscriber;
      const boards =
        boardsByLogin.get(isLoggedIn) ?? buildBoardsResponse(this.deps, health.verdict(isLoggedIn));
      boardsByLogin.set(isLoggedIn, boards);
      const fingerprint = fingerprintBoards(boards, samples.serial);
      const message: Message = {};
      if (subscriber.sentBoardsFingerprint !== fingerprint) message.boards = boards;
      if (subscriber.sentEventSerial !== events.serial) message.events = events.serial;
      if (message.boards !== undefined) message.samples = samples;
      subscriber.sentBoardsFingerprint = fingerprint;
      subscriber.sentEventSerial = events.serial;
      if (path !== null && boards.tree !== 'closed') {
        const znode = readLiveZnode(tree, access, path);
        const json = JSON.stringify(znode);
        if (subscriber.sentZnodeJson !== json) message.znode = znode;
        subscriber.sentZnodeJson = json;
        const visible = withoutSelfRegistrations(history.filterVisible(access, path, latest), path);
        addChangedPaths(message, visible, subscriber.since);
        if (hasGap) message.hasGap = true;
        addBranches(message, tree, subscriber);
      }
      if (Object.keys(message).length > 0) subscriber.stream.send('news', message);
    }
  }
}

/** Omits readings such as temperature, so that they are sent only with each new sample. */
function fingerprintBoards(view: BoardsResponse, sampleSerial: number): string {
  const { leaderSid, mayFail, tree, boards } = view;
  const states = boards.map((board) => {
    const { sid, role, health, reason, isSpare, failoverRisk, dataProblem, stats } = board;
    const problems = [failoverRisk, dataProblem, board.catchUp];
    return [sid, role, health, reason, isSpare, ...problems, stats?.mqtt?.state];
  });
  return JSON.stringify([sampleSerial, leaderSid, mayFail, tree, states, view.health]);
}

function latestOfEachPath(changes: readonly RecordedChange[]): RecordedChange[] {
  const latest = new Map<string, RecordedChange>();
  for (const change of changes) if (!latest.has(change.path)) latest.set(change.path, change);
  return [...latest.values()];
}

function readLiveZnode(tree: DataTree, access: AccessChecker, path: string): LiveZnode {
  const node = tree.get(path);
  if (node === undefined) return 'missing';
  if (!access.canRead(node.acl)) return 'forbidden';
  return { mzxid: formatZxid(node.mzxid), pzxid: formatZxid(node.pzxid), aversion: node.aversion };
}

function addBranches(message: Message, tree: DataTree, subscriber: Subscriber): void {
  const read = (path: string): LiveBranch => {
    const node = tree.get(path);
    if (node === undefined) return 'missing';
    if (!subscriber.access.canRead(node.acl)) return 'forbidden';
    return { pzxid: formatZxid(node.pzxid), descendants: node.descendants };
  };
  const branches = Object.fromEntries(subscriber.branches.map((path) => [path, read(path)]));
  const json = JSON.stringify(branches);
  if (subscriber.sentBranchesJson !== json) message.branches = branches;
  subscriber.sentBranchesJson = json;
}

function addChangedPaths(message: Message, changes: Iterable<RecordedChange>, since: number): void {
  const paths: string[] = [];
  let chars = 0;
  for (const change of changes) {
    message.newest ??= changeIdOf(change);
    if (change.serial < since) break;
    chars += change.path.length;
    paths.push(change.path);
    if (paths.length === WEB_UI_LIMITS.changedPathsMax || chars > CHANGED_PATHS_CHARS_MAX) break;
  }
  if (paths.length > 0) message.paths = paths;
}
