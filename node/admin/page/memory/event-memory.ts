/**
 * The last faults, elections and warnings that this peer has seen. Warnings have a list of their
 * own, because any client can cause them and would otherwise push the faults out.
 *
 * Everybody who reaches the page reads these. So of a log line only the message is kept, and
 * a message that names a znode has to give it as the fact `path`, which is cut out here.
 */
import type { BoardView, EnsembleView } from '../../../core/boards/board-report.ts';
import type { Log } from '../../../core/log-sink.ts';
import type { FaultMemory } from '../../../runtime/board/fault-memory.ts';
import type { PeerEvent } from '../answers.ts';
import { PAGE_LIMITS } from '../limits.ts';

const TEXT_CHARS_MAX = 400;
const OFFLINE = 'went offline';
/** A new leader counts a board as offline until it has joined, which takes less than this. */
const JOINING_MS = 3000;

export class EventMemory {
  /** Counts up with each event. */
  serial = 0;
  private readonly wallMs: () => number;
  private readonly ofBoards: PeerEvent[] = [];
  private readonly warnings: PeerEvent[] = [];
  private leaderSid: number | null = null;
  /** What was last wrong with each board that has been heard of; empty for nothing. */
  private readonly troubles = new Map<number, string>();

  constructor(wallMs: () => number = Date.now) {
    this.wallMs = wallMs;
  }

  newestFirst(): PeerEvent[] {
    return [...this.warnings, ...this.ofBoards].reverse().sort((a, b) => b.timeMs - a.timeMs);
  }

  /** A log that writes to `log`, and whose warnings and errors are remembered here. */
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

  /** Notes this start, and the fault that ended an earlier run. */
  started(faults: FaultMemory | undefined): void {
    const fault = faults?.read() ?? null;
    if (faults !== undefined && fault !== null) {
      const agoMs = Math.round((faults.upSeconds() - fault.atSeconds) * 1000);
      this.note('fault', `This server stopped: ${fault.reason}`, agoMs);
    }
    this.note('recovery', 'This server started');
  }

  /** Takes each new picture of the ensemble, and notes what differs from the last. */
  boards({ boards, leaderSid }: EnsembleView): void {
    for (const board of boards) this.board(board);
    if (leaderSid === this.leaderSid) return;
    const lost = `Server ${this.leaderSid} no longer leads; an election began`;
    this.note('election', leaderSid === null ? lost : `Server ${leaderSid} was elected leader`);
    this.leaderSid = leaderSid;
  }

  private board(board: BoardView): void {
    const { sid, role, health, reason } = board;
    const before = this.troubles.get(sid);
    const trouble = troubleOf(board, before);
    // A board that was never heard of has not failed: it starts a little later than this one.
    if (trouble === null || (before === undefined && role === 'offline' && health === null)) return;
    this.troubles.set(sid, trouble);
    if (trouble === (before ?? '')) return;
    if (before === OFFLINE && this.takeBackOffline(sid) && trouble === '') return;
    if (trouble === '') this.note('recovery', `Server ${sid} is well again`);
    else this.note('fault', `Server ${sid} ${trouble}${reason === '' ? '' : `: ${reason}`}`);
  }

  /** Removes the note that a board went offline, if it was only late for a new leader. */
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

/** Empty for a sound board; null where nothing is known, as during an election. */
function troubleOf({ role, health }: BoardView, before = OFFLINE): string | null {
  if (health === 'failed') return 'stopped';
  if (health === 'degraded') return 'began to fail';
  if (role === 'offline') return OFFLINE;
  // A server of Apache ZooKeeper tells no health, so it counts as well when it is there.
  const hasCome = before === OFFLINE && (role === 'following' || role === 'observing');
  return health !== null || hasCome ? '' : null;
}
