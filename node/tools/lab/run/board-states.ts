/**
 * Tracks the state of each board. Roles come from polling `srvr`, which every ZooKeeper server
 * supports. Power and process state come from the lab's own events.
 */
import { sendFourLetterWord } from '../../../client/session/four-letter-word.ts';
import { parseSrvr } from '../../../client/session/srvr-response.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { epochOf, type Zxid } from '../../../core/zxid.ts';
import { exitCodeTable } from '../../../server/runtime/exit-codes.ts';
import type { Board, BoardEvent } from '../boards/boards.ts';
import type { BoardState, RunEvent } from '../record.ts';
import type { Recorder } from './recorder.ts';
import type { RunClock } from './run-clock.ts';

const POLL_MS = 100;
const RESPONSE_TIMEOUT_MS = 1500;
/** A board may be back for this long before a poll shows it. */
export const RETURN_LAG_MS = RESPONSE_TIMEOUT_MS + POLL_MS;
/** One failed poll is no outage: a live server also drops connections when it loses its leader. */
export const OUTAGE_MS_MIN = 500;

/** A board's last response. */
interface Contact {
  readonly requestedMs: number;
  readonly state: BoardState;
  /** Whether the board observed when it last served. */
  readonly isObserver: boolean;
}

interface BoardStatus {
  readonly state: BoardState;
  readonly event: RunEvent & { epoch?: number };
  /** When the last successful poll was sent. */
  requestedMs: number;
  zxid: Zxid | undefined;
  /** When the last poll failed. */
  missedMs?: number;
}

export class BoardStates {
  /** Boards that are being unplugged. The exit of their servers is not recorded separately. */
  unplugging: readonly number[] = [];
  private readonly statuses = new Map<number, BoardStatus>();
  private readonly contacts = new Map<number, Contact>();
  private readonly firstMissMs = new Map<number, number>();
  private readonly clock: RunClock;
  private readonly recorder: Recorder;
  private isFrozen = false;

  constructor(clock: RunClock, recorder: Recorder) {
    this.clock = clock;
    this.recorder = recorder;
  }

  stateOf(sid: number): BoardState {
    return this.statuses.get(sid)?.state ?? 'stopped';
  }

  /** Whether the board was serving at its last poll, and that poll was not before `sinceMs`. */
  isServing(sid: number, sinceMs = 0): boolean {
    const status = this.statuses.get(sid);
    return status?.zxid !== undefined && status.requestedMs >= sinceMs;
  }

  /** Whether the board claims to lead an earlier epoch than the leader, as after a freeze. */
  isDeposed(sid: number): boolean {
    const { state, zxid = 0 } = this.statuses.get(sid) ?? {};
    return state === 'leading' && this.hasLeaderAfter(sid, zxid);
  }

  lastContact(sid: number): Contact | undefined {
    return this.contacts.get(sid);
  }

  /** Whether the board's server has exited, or has failed polls for long enough to be sure. */
  isGone(sid: number): boolean {
    const { state, event, missedMs = 0 } = this.statuses.get(sid) ?? {};
    return state === 'stopped' || (event !== undefined && missedMs - event.atMs >= OUTAGE_MS_MIN);
  }

  /** The current leader. If two boards both claim to be the leader, returns the newer one. */
  leader(sinceMs = 0): number | undefined {
    const leaders = [...this.statuses].filter(
      ([sid, { state }]) => state === 'leading' && this.isServing(sid, sinceMs),
    );
    // Sort by epoch first: by time alone, a deposed leader that resumes after a freeze would win.
    const epoch = ({ zxid = 0 }: BoardStatus): number => epochOf(zxid);
    leaders.sort(([, a], [, b]) => epoch(b) - epoch(a) || b.event.atMs - a.event.atMs);
    return leaders[0]?.[0];
  }

  /** The current leader's epoch, once it has been seen to commit. */
  leaderEpoch(sinceMs: number): number | undefined {
    const leader = this.leader(sinceMs);
    return leader === undefined ? undefined : this.statuses.get(leader)?.event.epoch;
  }

  /** The highest zxid that any serving board has applied. */
  lastZxid(): Zxid {
    return Math.max(0, ...[...this.statuses.values()].map(({ zxid = 0 }) => zxid));
  }

  async poll({ sid, client }: Board): Promise<void> {
    const { signal } = this.clock;
    while (!this.isFrozen && !signal.aborted) {
      const [requestedMs, previous] = [this.clock.nowMs(), this.statuses.get(sid)];
      if (previous?.state !== 'off' && previous?.state !== 'stopped') {
        const response = await sendFourLetterWord('srvr', {
          ...client,
          timeoutMs: RESPONSE_TIMEOUT_MS,
          signal,
        });
        if (this.statuses.get(sid) === previous) this.handleResponse(sid, response, requestedMs);
      }
      await this.clock.sleep(POLL_MS);
    }
  }

  /** Stops recording state changes, so that the final kill of the servers is not recorded. */
  freeze(): void {
    this.isFrozen = true;
  }

  onPowerChange(sid: number, isOn: boolean, atMs: number): void {
    if (!isOn) this.setState(sid, 'off', atMs);
    else if (this.stateOf(sid) === 'off') this.setState(sid, 'silent', atMs, 'starting');
  }

  onBoardEvent(event: BoardEvent): void {
    const atMs = this.clock.toRunTime(event.atMs);
    if (event.type === 'started') this.setState(event.sid, 'silent', atMs, 'starting');
    else if (this.stateOf(event.sid) !== 'off' && !this.unplugging.includes(event.sid)) {
      this.setState(
        event.sid,
        'stopped',
        atMs,
        event.isRequested ? undefined : exitText(event.how),
      );
    }
  }

  private handleResponse(sid: number, response: string, requestedMs: number): void {
    const nowMs = this.clock.nowMs();
    if (response === '') {
      // A poll that fails while the lab is stalled proves nothing, until a later one fails too.
      const firstMissMs = this.firstMissMs.get(sid) ?? requestedMs;
      this.firstMissMs.set(sid, firstMissMs);
      if (this.clock.stalledMs(requestedMs, nowMs) > 0) return;
      this.setState(sid, 'silent', firstMissMs);
      const status = this.statuses.get(sid);
      if (status?.state === 'silent') status.missedMs = nowMs;
      return;
    }
    this.firstMissMs.delete(sid);
    const { role, zxid } = parseSrvr(response);
    const wasObserver = this.contacts.get(sid)?.isObserver ?? false;
    const isObserver = isServingRole(role) ? role === 'observing' : wasObserver;
    this.contacts.set(sid, { requestedMs, state: role ?? 'looking', isObserver });
    const knownEpoch = this.statuses.get(sid)?.event.epoch;
    const isReelected = knownEpoch !== undefined && knownEpoch !== epochOf(zxid);
    if (isReelected && !this.isFrozen) this.statuses.delete(sid);
    const isDeposed = role === 'leading' && this.hasLeaderAfter(sid, zxid);
    this.setState(sid, role ?? 'looking', nowMs, isDeposed ? 'deposed' : undefined);
    const status = this.statuses.get(sid);
    if (status === undefined || !isServingRole(role) || this.isFrozen) return;
    // Until its first commit, a new leader reports a zxid from the previous epoch, so record its
    // epoch only once the zxid has advanced.
    const hasCommitted =
      status.zxid !== undefined && zxid > status.zxid && epochOf(zxid) === epochOf(status.zxid);
    if (role === 'leading' && hasCommitted) status.event.epoch = epochOf(zxid);
    status.requestedMs = requestedMs;
    status.zxid = zxid;
  }

  private hasLeaderAfter(sid: number, zxid: Zxid): boolean {
    return [...this.statuses].some(
      ([other, it]) =>
        other !== sid && it.state === 'leading' && epochOf(it.zxid ?? 0) > epochOf(zxid),
    );
  }

  private setState(board: number, state: BoardState, atMs: number, detail?: string): void {
    const previous = this.statuses.get(board);
    if (this.isFrozen || previous?.state === state) return;
    const event = this.recorder.add(
      { type: 'board', board, state, ...(detail === undefined ? {} : { detail }) },
      Math.max(atMs, previous?.event.atMs ?? 0),
    );
    this.statuses.set(board, { state, event, requestedMs: 0, zxid: undefined });
  }
}

export function exitText(exitStatus: number | string): string {
  if (typeof exitStatus === 'string') return `signal ${exitStatus}`;
  const meaning = exitCodeTable.find(({ code }) => code === exitStatus)?.meaning;
  return `exit code ${exitStatus}${meaning === undefined ? '' : `: ${meaning}`}`;
}
