/**
 * The recent faults, elections and warnings seen by this server. Warnings have a separate list,
 * because any client can trigger them and could otherwise evict the faults.
 * Anyone with access to the web UI can read these. Therefore only the message of a log line is
 * kept, and a message that names a znode must also pass it as the `path` field so it can be
 * redacted.
 */
import type { BoardView, EnsembleView } from '../../../core/boards/board-report.ts';
import type { Log } from '../../../core/log-sink.ts';
import type { FaultMemory } from '../../../runtime/board/fault-memory.ts';
import type { PeerEvent } from '../answers.ts';
import { PAGE_LIMITS } from '../limits.ts';

const TEXT_CHARS_MAX = 400;
const OFFLINE = 'went offline';
/** A new leader reports a board as offline until it joins, which takes less than this. */
const JOINING_MS = 3000;

export class EventMemory {
  /** Incremented on each event. */
  serial = 0;
  private readonly wallMs: () => number;
  private readonly ofBoards: PeerEvent[] = [];
  private readonly warnings: PeerEvent[] = [];
  private leaderSid: number | null = null;
  /** The last problem of each board seen so far; empty if healthy. */
  private readonly troubles = new Map<number, string>();

  constructor(wallMs: () => number = Date.now) {
    this.wallMs = wallMs;
  }

  newestFirst(): PeerEvent[] {
    return [...this.warnings, ...this.ofBoards].reverse().sort((a, b) => b.timeMs - a.timeMs);
  }

  /** Wraps `log` so that its warnings and errors are also recorded here. */
  hearing(log: Log): Log {
    const heard = (level: 'warn' | 'error'): Log['warn'] => {
      return (message, facts) => {
        log[level](message, facts);
        const { path } = facts ?? {};
        const text =
          typeof path === 'string' && path.length > 1
            ? message.replaceAll(path, 'a znode')
            : message;
        this.warned(text.slice(0, TEXT_CHARS_MAX));
      };
    };
    return {
      debug: (message, facts) => log.debug(message, facts),
      info: (message, facts) => log.info(message, facts),
      warn: heard('warn'),
      error: heard('error'),
    };
  }

  /** Records this start, and the fault that halted the previous incarnation, if any. */
  started(faults: FaultMemory | undefined): void {
    const fault = faults?.read() ?? null;
    if (faults !== undefined && fault !== null) {
      const agoMs = Math.round((faults.upSeconds() - fault.atSeconds) * 1000);
      this.note('fault', `This server stopped: ${fault.reason}`, agoMs);
    }
    this.note('recovery', 'This server started');
  }

  /** Compares a new ensemble view with the previous one and records the differences. */
  boards({ boards, leaderSid }: EnsembleView): void {
    for (const board of boards) this.board(board);
    if (leaderSid === this.leaderSid) return;
    const lost = `Server ${this.leaderSid} is no longer the leader; election started`;
    this.note('election', leaderSid === null ? lost : `Server ${leaderSid} was elected leader`);
    this.leaderSid = leaderSid;
  }

  private board(board: BoardView): void {
    const { sid, role, health, reason } = board;
    const before = this.troubles.get(sid);
    const trouble = troubleOf(board, before);
    // A board that was never seen has not failed: it is probably still starting.
    if (trouble === null || (before === undefined && role === 'offline' && health === null)) return;
    this.troubles.set(sid, trouble);
    if (trouble === (before ?? '')) return;
    if (before === OFFLINE && this.takeBackOffline(sid) && trouble === '') return;
    if (trouble === '') this.note('recovery', `Server ${sid} recovered`);
    else this.note('fault', `Server ${sid} ${trouble}${reason === '' ? '' : `: ${reason}`}`);
  }

  /** Retracts an offline event if the board was only slow to join a new leader. */
  private takeBackOffline(sid: number): boolean {
    const { ofBoards } = this;
    const index = ofBoards.findLastIndex(({ text }) => text === `Server ${sid} ${OFFLINE}`);
    const election = ofBoards.findLast(({ kind }) => kind === 'election');
    const isRecent = (event?: PeerEvent): boolean =>
      event !== undefined && this.wallMs() - event.timeMs < JOINING_MS;
    if (!isRecent(ofBoards[index]) || !isRecent(election)) return false;
    ofBoards.splice(index, 1);
    this.serial += 1;
    return true;
  }

  private note(kind: PeerEvent['kind'], text: string, agoMs = 0): void {
    const timeMs = this.wallMs() - agoMs;
    this.add(this.ofBoards, { timeMs, kind, text: text.slice(0, TEXT_CHARS_MAX), count: 1 });
  }

  private warned(text: string): void {
    const index = this.warnings.findIndex((warning) => warning.text === text);
    const [same] = index === -1 ? [] : this.warnings.splice(index, 1);
    const count = (same?.count ?? 0) + 1;
    this.add(this.warnings, { timeMs: this.wallMs(), kind: 'warning', text, count });
  }

  private add(list: PeerEvent[], event: PeerEvent): void {
    if (list.push(event) > PAGE_LIMITS.eventsMax) list.shift();
    this.serial += 1;
  }
}

/** Empty for a healthy board; null if the state is unknown, as during an election. */
function troubleOf({ role, health }: BoardView, before = OFFLINE): string | null {
  if (health === 'failed') return 'stopped';
  if (health === 'degraded') return 'is degraded';
  if (role === 'offline') return OFFLINE;
  // Apache ZooKeeper servers do not report health, so they count as healthy once connected.
  const hasCome = before === OFFLINE && (role === 'following' || role === 'observing');
  return health !== null || hasCome ? '' : null;
}
