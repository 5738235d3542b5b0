/**
 * Live updates for all open web UI tabs. Polls the change history once a second, so the cost of a
 * write does not depend on the number of tabs. Idle while there are no subscribers.
 * Must never send znode data, or a path that the current ACLs hide from the subscriber.
 */
import type { DataTree } from '../../core/tree/data-tree.ts';
import { formatZxid } from '../../core/zxid.ts';
import type { EventStream } from '../../http/event-stream.ts';
import type { Boards, Live, LiveZnode } from './answers.ts';
import { PAGE_LIMITS } from './limits.ts';
import { boardsOf } from './looking/boards.ts';
import { History, idOf, withoutRoutine } from './looking/history.ts';
import type { Rights } from './looking/rights.ts';
import type { RecordedChange } from './memory/change-memory.ts';
import type { PageParts } from './page-parts.ts';

/** Interval for readings such as temperature. Role and health changes go out on the next tick. */
const FIGURES_EVERY_MS = 5000;
const MARKS_CHARS_MAX = 8192;

type Message = { -readonly [Name in keyof Live]: Live[Name] };

interface Reader {
  readonly stream: EventStream;
  readonly rights: Rights;
  /** Null to receive only board state and events. */
  readonly path: string | null;
  /** Serial number of the first change after the subscription. */
  readonly since: number;
  toldBoards: string;
  toldEvents: number;
  toldZnode: string;
}

export class LiveStreams {
  private readonly parts: PageParts;
  private readonly readers = new Set<Reader>();
  private timer: NodeJS.Timeout | undefined;
  private since = 0;

  constructor(parts: PageParts) {
    this.parts = parts;
  }

  add(stream: EventStream, rights: Rights, path: string | null): void {
    const since = this.parts.changes.end;
    const reader = { stream, rights, path, since, toldBoards: '', toldEvents: -1, toldZnode: '' };
    if (this.readers.size === 0) {
      this.since = since;
      this.timer = setInterval(() => this.tick(), PAGE_LIMITS.liveEveryMs).unref();
    }
    this.readers.add(reader);
    stream.onClose(() => {
      this.readers.delete(reader);
      if (this.readers.size === 0) clearInterval(this.timer);
    });
    this.tell([reader], 0);
  }

  private tick(): void {
    this.tell(this.readers, this.since);
    this.since = this.parts.changes.end;
  }

  private tell(readers: Iterable<Reader>, since: number): void {
    const { runtime, view, changes, events } = this.parts;
    const { tree } = runtime.replica;
    const boards = boardsOf(runtime, view());
    const state = stateOf(boards);
    const history = new History(tree, changes, since);
    const latest = latestOfEachPath(history.changes);
    for (const reader of readers) {
      const { rights, path } = reader;
      const message: Message = {};
      if (reader.toldBoards !== state) message.boards = boards;
      if (reader.toldEvents !== events.serial) message.events = events.serial;
      reader.toldBoards = state;
      reader.toldEvents = events.serial;
      if (path !== null && boards.tree !== 'closed') {
        const znode = liveZnodeOf(tree, rights, path);
        const told = JSON.stringify(znode);
        if (reader.toldZnode !== told) message.znode = znode;
        reader.toldZnode = told;
        addMarks(
          message,
          withoutRoutine(history.visible(rights, path, latest), path),
          reader.since,
        );
      }
      if (Object.keys(message).length > 0) reader.stream.send('news', message);
    }
  }
}

/** A fingerprint that changes whenever the board state must be resent. */
function stateOf({ timeMs, leaderSid, mayFail, tree, boards }: Boards): string {
  const states = boards.map(({ role, health, reason }) => [role, health, reason]);
  return JSON.stringify([Math.floor(timeMs / FIGURES_EVERY_MS), leaderSid, mayFail, tree, states]);
}

function latestOfEachPath(changes: readonly RecordedChange[]): RecordedChange[] {
  const latest = new Map<string, RecordedChange>();
  for (const change of changes) if (!latest.has(change.path)) latest.set(change.path, change);
  return [...latest.values()];
}

function liveZnodeOf(tree: DataTree, rights: Rights, path: string): LiveZnode {
  const node = tree.get(path);
  if (node === undefined) return 'missing';
  if (!rights.mayRead(node.acl)) return 'forbidden';
  return { mzxid: formatZxid(node.mzxid), pzxid: formatZxid(node.pzxid), aversion: node.aversion };
}

function addMarks(message: Message, changes: Iterable<RecordedChange>, since: number): void {
  const paths: string[] = [];
  let chars = 0;
  for (const change of changes) {
    message.newest ??= idOf(change);
    if (change.serial < since) break;
    chars += change.path.length;
    if (paths.push(change.path) === PAGE_LIMITS.marksMax || chars > MARKS_CHARS_MAX) break;
  }
  if (paths.length > 0) message.paths = paths;
}
