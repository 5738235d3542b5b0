/**
 * Derives the events "went offline", "stopped", "is degraded" and "recovered" for each server. The
 * leader's view is the main source. It is missing without a quorum or under a ZooKeeper leader, and
 * can miss a quick restart, so this server's own election connections fill the gaps.
 */
import type { BoardView } from '../../../core/boards/board-report.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import type { Cancel, Timers } from '../../../core/clock.ts';

/** How long a live server may take to reconnect after losing its election connection. */
const RECONNECT_GRACE_MS = 2000;

/** A server that is found offline this soon after the loss of the leader may have caused it. */
const CAUSE_WINDOW_MS = 30_000;

export type ServerState = 'online' | 'offline' | 'stopped' | 'degraded';

export interface StateChange {
  readonly sid: number;
  readonly state: ServerState;
  readonly previous: ServerState | undefined;
  readonly reason: string;
  readonly timeMs: number;
  /** Only the leader reports the server as offline, so it may just be slow to join that leader. */
  readonly isLeaderReportOnly: boolean;
}

interface TrackedServer {
  board: BoardView;
  /** Undefined until the server has been seen. */
  state: ServerState | undefined;
  /**
   * Its last two incarnation ids. The leader may report the older one after a vote has shown the
   * newer one, and that must not count as another restart.
   */
  incarnations: readonly string[];
  /** When this server lost its leader, or last heard from it. Null after a sign of life. */
  silentSinceMs: number | null;
  /** Set from the loss of its election connection until its next vote. */
  lostLink: { readonly atMs: number; readonly cancel: Cancel; isConfirmed: boolean } | null;
}

export class ServerTracker {
  private readonly servers = new Map<number, TrackedServer>();
  private readonly wallMs: () => number;
  private readonly timers: Pick<Timers, 'after'>;
  private readonly onChange: (change: StateChange) => void;

  constructor(
    wallMs: () => number,
    timers: Pick<Timers, 'after'>,
    onChange: (change: StateChange) => void,
  ) {
    this.wallMs = wallMs;
    this.timers = timers;
    this.onChange = onChange;
  }

  /** `incarnations` has the id of each server's latest incarnation, as known to the leader. */
  onBoards(boards: readonly BoardView[], incarnations?: ReadonlyMap<number, string>): void {
    for (const [sid, { lostLink }] of this.servers) {
      if (boards.some((board) => board.sid === sid)) continue;
      lostLink?.cancel();
      this.servers.delete(sid);
    }
    for (const board of boards) {
      const server = this.servers.get(board.sid) ?? {
        board,
        state: undefined,
        incarnations: [],
        silentSinceMs: null,
        lostLink: null,
      };
      this.servers.set(board.sid, server);
      // A serving server has no reason to reopen a lost election connection. Restart its grace
      // period now that it has stopped serving.
      if (
        server.lostLink?.isConfirmed &&
        isServingRole(server.board.role) &&
        !isServingRole(board.role)
      )
        this.awaitReconnect(server);
      server.board = board;
      this.checkIncarnation(server, incarnations?.get(board.sid));
      this.update(server);
      if (isServingRole(board.role)) server.silentSinceMs = null;
    }
  }

  onVote(sid: number, incarnation: string | undefined): void {
    const server = this.servers.get(sid);
    if (server === undefined) return;
    this.checkIncarnation(server, incarnation);
    server.lostLink?.cancel();
    server.lostLink = null;
    server.silentSinceMs = null;
    // A vote counts as recovery only if no leader reports on this server (`isSpare` is null).
    // Otherwise the server must join that leader first.
    if (server.state === 'offline' && server.board.isSpare === null) this.set(server, 'online');
  }

  /** A failure is confirmed only after the election that it causes, so it must be backdated. */
  onLeaderLost(ownSid: number | null, leaderSid: number, silenceMs: number): void {
    for (const [sid, server] of this.servers) {
      const isSilent = server.silentSinceMs !== null && this.isRecent(server.silentSinceMs);
      if (isSilent || sid === ownSid) continue;
      server.silentSinceMs = this.wallMs() - 1 - (sid === leaderSid ? silenceMs : 0);
    }
  }

  onLinkDown(sid: number): void {
    const server = this.servers.get(sid);
    if (server?.lostLink === null) this.awaitReconnect(server);
  }

  private awaitReconnect(server: TrackedServer): void {
    const cancel = this.timers.after(RECONNECT_GRACE_MS, () => {
      lostLink.isConfirmed = true;
      this.update(server);
    });
    const lostLink = { atMs: this.wallMs(), cancel, isConfirmed: false };
    server.lostLink = lostLink;
  }

  /** A new incarnation proves that the previous one ended, even if no outage was noticed. */
  private checkIncarnation(server: TrackedServer, incarnation: string | undefined): void {
    if (incarnation === undefined || server.incarnations.includes(incarnation)) return;
    const wasRunning = server.state !== 'offline' && server.state !== 'stopped';
    if (wasRunning && server.incarnations.length > 0) this.set(server, 'offline');
    server.incarnations = [...server.incarnations.slice(-1), incarnation];
  }

  private update(server: TrackedServer): void {
    const { board, state, lostLink } = server;
    const { role, health, reason, sinceMs } = board;
    if (health === 'failed') this.set(server, 'stopped', { reason });
    else if (health === 'degraded') this.set(server, 'degraded', { reason });
    else if (lostLink?.isConfirmed && !isServingRole(board.role)) {
      if (state !== 'stopped') this.set(server, 'offline', { timeMs: lostLink.atMs });
    } else if (role === 'offline') {
      if (state !== undefined)
        this.set(server, 'offline', { isLeaderReportOnly: lostLink === null });
      // This tracker has never seen the server. With `sinceMs`, it failed before tracking began.
      // Without, it is probably still starting, so report nothing.
      else if (sinceMs !== null) this.set(server, 'offline', { timeMs: sinceMs });
    } else if (
      health !== null ||
      ((state ?? 'offline') === 'offline' && isServingRole(board.role))
    ) {
      // ZooKeeper servers do not report their health, so they count as healthy once they serve.
      this.set(server, 'online');
    }
  }

  private set(server: TrackedServer, state: ServerState, details: Partial<StateChange> = {}): void {
    const { state: previous, board, lostLink } = server;
    server.state = state;
    if (state === (previous ?? 'online')) return;
    // If the election connection was just lost, that is a more exact failure time than the report.
    const usesLinkLossTime = state === 'offline' && lostLink?.isConfirmed === false;
    const timeMs = usesLinkLossTime ? lostLink.atMs : this.wallMs();
    const defaults = { reason: '', timeMs, isLeaderReportOnly: false };
    const change = { sid: board.sid, state, previous, ...defaults, ...details };
    const { silentSinceMs: sinceMs } = server;
    const isDown = state === 'offline' || state === 'stopped';
    if (isDown && sinceMs !== null && this.isRecent(sinceMs))
      change.timeMs = Math.min(change.timeMs, sinceMs);
    server.silentSinceMs = null;
    this.onChange(change);
  }

  private isRecent(timeMs: number): boolean {
    return this.wallMs() - timeMs < CAUSE_WINDOW_MS;
  }
}
