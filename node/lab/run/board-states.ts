/**
 * Tracks the state of each board. Roles come from polling `srvr`, which every ZooKeeper server
 * supports. Power and process state come from the lab's own events.
 */
import { parseMode, sendFourLetterWord } from '../../client/four-letter-word.ts';
import { epochOf, type Zxid } from '../../core/zxid.ts';
import { exitCodeTable } from '../../runtime/exit-codes.ts';
import type { Board, BoardEvent } from '../boards/boards.ts';
import type { BoardState, RunEvent } from '../record.ts';
import type { Recorder } from './recorder.ts';
import type { RunClock } from './run-clock.ts';

const POLL_MS = 100;
const ANSWER_TIMEOUT_MS = 1500;
const ROLES: ReadonlyMap<string, BoardState> = new Map([
  ['leader', 'leading'],
  ['standalone', 'leading'],
  ['follower', 'following'],
  ['observer', 'observing'],
]);

interface Seen {
  readonly state: BoardState;
  readonly event: RunEvent & { epoch?: number };
  /** When the last successful poll was sent. */
  requestedMs: number;
  zxid: Zxid | undefined;
}

export class BoardStates {
  /** Boards that are being unplugged. The exit of their servers is not recorded separately. */
  unplugging: readonly number[] = [];
  private readonly seen = new Map<number, Seen>();
  private readonly clock: RunClock;
  private readonly recorder: Recorder;
  private isOver = false;

  constructor(clock: RunClock, recorder: Recorder) {
    this.clock = clock;
    this.recorder = recorder;
  }

  stateOf(sid: number): BoardState {
    return this.seen.get(sid)?.state ?? 'stopped';
  }

  /** Whether the board was serving at its last poll, and that poll was not before `sinceMs`. */
  serves(sid: number, sinceMs = 0): boolean {
    const seen = this.seen.get(sid);
    return seen?.zxid !== undefined && seen.requestedMs >= sinceMs;
  }

  /** The current leader. If a deposed leader still reports itself as leader, the newer one. */
  leader(sinceMs = 0): number | undefined {
    const leaders = [...this.seen].filter(
      ([sid, { state }]) => state === 'leading' && this.serves(sid, sinceMs),
    );
    // Sort by epoch first: a frozen leader that resumes is seen last, but has an older epoch.
    const epoch = ({ zxid = 0 }: Seen): number => epochOf(zxid);
    leaders.sort(([, a], [, b]) => epoch(b) - epoch(a) || b.event.atMs - a.event.atMs);
    return leaders[0]?.[0];
  }

  /** The highest zxid that any serving board has applied. */
  lastZxid(): Zxid {
    return Math.max(0, ...[...this.seen.values()].map(({ zxid = 0 }) => zxid));
  }

  async watch({ sid, client }: Board): Promise<void> {
    const { signal } = this.clock;
    while (!this.isOver && !signal.aborted) {
      const [requestedMs, before] = [this.clock.nowMs(), this.seen.get(sid)];
      if (before?.state !== 'off' && before?.state !== 'stopped') {
        const answer = await sendFourLetterWord('srvr', {
          ...client,
          timeoutMs: ANSWER_TIMEOUT_MS,
          signal,
        });
        if (this.seen.get(sid) === before) this.answered(sid, answer, requestedMs);
      }
      await this.clock.pause(POLL_MS);
    }
  }

  /** Stops recording state changes, so that the lab can kill the servers. */
  freeze(): void {
    this.isOver = true;
  }

  switched(sid: number, isOn: boolean, atMs: number): void {
    if (!isOn) this.change(sid, 'off', atMs);
    else if (this.stateOf(sid) === 'off') this.change(sid, 'silent', atMs, 'starting');
  }

  onBoardEvent(event: BoardEvent): void {
    const atMs = this.clock.timeOf(event.atMs);
    if (event.type === 'started') this.change(event.sid, 'silent', atMs, 'starting');
    else if (this.stateOf(event.sid) !== 'off' && !this.unplugging.includes(event.sid)) {
      this.change(event.sid, 'stopped', atMs, event.isRequested ? undefined : exitText(event.how));
    }
  }

  private answered(sid: number, answer: string, requestedMs: number): void {
    const nowMs = this.clock.nowMs();
    if (answer === '') {
      if (this.clock.stalledMs(requestedMs, nowMs) === 0) this.change(sid, 'silent', requestedMs);
      return;
    }
    const role = ROLES.get(parseMode(answer) ?? '');
    const zxid = Number(/^Zxid: (0x[0-9a-f]+)$/m.exec(answer)?.[1] ?? 0);
    const known = this.seen.get(sid)?.event.epoch;
    const isReelected = known !== undefined && known !== epochOf(zxid);
    if (isReelected && !this.isOver) this.seen.delete(sid);
    this.change(sid, role ?? 'looking', nowMs);
    const seen = this.seen.get(sid);
    if (seen === undefined || role === undefined || this.isOver) return;
    // Until its first commit, a new leader reports a zxid from the previous epoch.
    const hasCommitted =
      seen.zxid !== undefined && zxid > seen.zxid && epochOf(zxid) === epochOf(seen.zxid);
    if (role === 'leading' && hasCommitted) seen.event.epoch = epochOf(zxid);
    seen.requestedMs = requestedMs;
    seen.zxid = zxid;
  }

  private change(board: number, state: BoardState, atMs: number, detail?: string): void {
    const before = this.seen.get(board);
    if (this.isOver || before?.state === state) return;
    const event = this.recorder.add(
      { type: 'board', board, state, ...(detail === undefined ? {} : { detail }) },
      Math.max(atMs, before?.event.atMs ?? 0),
    );
    this.seen.set(board, { state, event, requestedMs: 0, zxid: undefined });
  }
}

export function exitText(how: number | string): string {
  if (typeof how === 'string') return `signal ${how}`;
  const meaning = exitCodeTable.find(({ code }) => code === how)?.meaning;
  return `exit code ${how}${meaning === undefined ? '' : `: ${meaning}`}`;
}
