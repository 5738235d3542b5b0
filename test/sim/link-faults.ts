/**
 * Faults that close no connection: network outages that leave connections silent, leaders that
 * freeze in a chosen phase, and duplicate servers. Each sets a deadline for checkers/recovery.ts.
 */
import type { Timeline } from '../helpers/sim/virtual-time.ts';
import type { SimBoard } from './world/sim-board.ts';
import type { SimLog } from './world/sim-log.ts';
import type { SimNetwork } from './world/sim-network.ts';

export const PHASES = [
  'election',
  'discovery',
  'synchronization',
  'broadcast',
  'transfer',
] as const;
export type Phase = (typeof PHASES)[number];

export type LinkFault =
  /** The next leader gets SIGSTOP `afterMs` into the phase, for `forMs`. */
  | { readonly kind: 'freezeLeader'; readonly phase: Phase; readonly afterMs: number }
  /**
   * From `afterMs` into the phase, all boards are partitioned for `forMs`. Existing connections,
   * all or only those of the quorum port, stay open but never deliver data again.
   */
  | {
      readonly kind: 'outage';
      readonly phase: Phase;
      readonly afterMs: number;
      readonly silences: 'all' | 'quorum';
    }
  /** The next leader's follower freezes during synchronization, while the third voter restarts. */
  | { readonly kind: 'freezeFollower' }
  /**
   * A copy of a voter's SD card runs at another address for `forMs`; the original may be killed.
   */
  | { readonly kind: 'clone'; readonly target: number | 'leader'; readonly killsOriginal: boolean };

export interface Deadline {
  readonly atMs: number;
  readonly what: string;
  /** The sid that some server must report as a duplicate. */
  readonly conflictSid?: number;
  /** This board must not have lost its role meanwhile. */
  readonly undisturbed?: { readonly board: SimBoard; readonly sinceMs: number };
}

const FREEZE_LIMIT_MS = 2000;
const OUTAGE_LIMIT_MS = 3000;
/** If the configured address does not respond, a copy must first wait for a probe. */
const CLONE_LIMIT_MS = 4000;
const POLL_MS = 0.25;
const PHASE_WAIT_MS = 1000;
const QUORUM_PORT = 2888;

/** The part of SimEnsemble that fault injectors use. */
export interface FaultableEnsemble {
  readonly time: Timeline;
  readonly log: SimLog;
  readonly network: SimNetwork;
  readonly boards: readonly SimBoard[];
  readonly leader: SimBoard | undefined;
  board(sid: number): SimBoard;
  configure(board: SimBoard, voters: readonly number[]): void;
}

export class LinkFaults {
  readonly deadlines: Deadline[] = [];
  private readonly ensemble: FaultableEnsemble;
  private readonly undos = new Set<() => void>();
  private isOver = false;

  constructor(ensemble: FaultableEnsemble) {
    this.ensemble = ensemble;
  }

  /** Returns false if the fault has no target. The fault heals by itself. */
  begin(fault: LinkFault, forMs: number): boolean {
    const { leader } = this.ensemble;
    if (leader === undefined || leader.host.frozen) return false;
    switch (fault.kind) {
      case 'freezeLeader':
        this.inPhase(leader, fault, (board) => this.freeze(board, fault.phase, forMs));
        return true;
      case 'outage':
        this.inPhase(leader, fault, () => this.outage(fault.silences, forMs));
        return true;
      case 'freezeFollower':
        this.freezeFollower(leader, forMs);
        return true;
      case 'clone': {
        const original = fault.target === 'leader' ? leader : this.ensemble.board(fault.target);
        this.clone(original, fault.killsOriginal, forMs);
        return true;
      }
    }
  }

  end(): void {
    this.isOver = true;
    for (const undo of this.undos) undo();
    this.undos.clear();
  }

  /** Triggers a leader change, and calls `strike` with the next leader. */
  private inPhase(
    leader: SimBoard,
    { phase, afterMs }: { readonly phase: Phase; readonly afterMs: number },
    strike: (board: SimBoard) => void,
  ): void {
    if (phase === 'transfer') leader.handOver();
    else if (phase !== 'broadcast') {
      leader.kill();
      leader.start();
    }
    const find = (): SimBoard | undefined =>
      this.ensemble.boards.findLast((board) => isLeaderIn(phase, board, leader));
    this.when(find, (board) => this.after(afterMs, () => strike(board)));
  }

  private freeze(board: SimBoard, phase: Phase, forMs: number): void {
    board.freeze();
    this.expect(FREEZE_LIMIT_MS, { what: `server ${board.sid} froze in ${phase}` });
    this.undoAfter(forMs, () => board.thaw());
  }

  private outage(silences: 'all' | 'quorum', forMs: number): void {
    const { boards, network, log } = this.ensemble;
    const all = (action: 'cut' | 'heal'): void => {
      for (const { host } of boards) {
        for (const other of boards) if (other.host !== host) network[action](host, other.host);
      }
    };
    log.note(0, `the network is down, and silences ${silences} connections`);
    all('cut');
    const hosts = boards.map(({ host }) => host);
    network.silence(hosts, silences === 'all' ? null : QUORUM_PORT);
    this.undoAfter(forMs, () => {
      log.note(0, 'the network is back');
      all('heal');
      this.expect(OUTAGE_LIMIT_MS, { what: `an outage of ${forMs} ms ended` });
    });
  }

  private freezeFollower(leader: SimBoard, forMs: number): void {
    const { boards } = this.ensemble;
    leader.kill();
    this.undoAfter(PHASE_WAIT_MS / 2, () => leader.start());
    const find = (): SimBoard | undefined => {
      const next = boards.find((board) => isLeaderIn('synchronization', board, leader));
      return boards.find(
        ({ sid, peer, config }) =>
          sid !== next?.sid && !config.isObserver && peer?.peer.leaderSid === (next?.sid ?? NaN),
      );
    };
    this.when(find, (follower) => {
      follower.freeze();
      this.expect(FREEZE_LIMIT_MS, { what: `follower ${follower.sid} froze in synchronization` });
      this.undoAfter(forMs, () => follower.thaw());
    });
  }

  private clone(original: SimBoard, killsOriginal: boolean, forMs: number): void {
    const { sid } = original;
    const copy = original.copyTo(`10.0.2.${sid}`);
    copy.start();
    if (killsOriginal) {
      original.kill();
      // By then the copy follows and has the latest history, so it could win an election.
      this.after(CLONE_LIMIT_MS / 2, () => {
        const { leader } = this.ensemble;
        leader?.kill();
        leader?.start();
      });
    }
    const sinceMs = this.ensemble.time.nowMs;
    this.expect(CLONE_LIMIT_MS, {
      what: `a copy of server ${sid} started`,
      conflictSid: sid,
      ...(killsOriginal ? {} : { undisturbed: { board: original, sinceMs } }),
    });
    this.undoAfter(forMs, () => {
      copy.cutPower();
      original.start();
    });
  }

  private expect(withinMs: number, deadline: Omit<Deadline, 'atMs'>): void {
    if (this.isOver) return;
    const atMs = this.ensemble.time.nowMs + withinMs;
    this.deadlines.push({ ...deadline, atMs, what: `${withinMs} ms after ${deadline.what}` });
  }

  private when(
    find: () => SimBoard | undefined,
    action: (board: SimBoard) => void,
    leftMs = PHASE_WAIT_MS,
  ): void {
    const board = find();
    if (board !== undefined) action(board);
    else if (leftMs > 0) this.after(POLL_MS, () => this.when(find, action, leftMs - POLL_MS));
  }

  private undoAfter(delayMs: number, undo: () => void): void {
    this.undos.add(undo);
    this.after(delayMs, () => {
      this.undos.delete(undo);
      undo();
    });
  }

  private after(delayMs: number, action: () => void): void {
    const { time } = this.ensemble;
    time.at(time.nowMs + delayMs, () => {
      if (!this.isOver) action();
    });
  }
}

/** Whether the board leads in that phase or, in an election, is about to win it. */
function isLeaderIn(phase: Phase, board: SimBoard, former: SimBoard): boolean {
  const zab = board.peer?.peer;
  if (zab === undefined || board.config.isObserver) return false;
  const { leading } = zab;
  switch (phase) {
    case 'election':
      return board !== former && zab.leaderSid === -1;
    case 'discovery':
      return leading !== null && !leading.isServing;
    case 'synchronization':
      return leading?.isServing === false && [...leading.learners].some((it) => it.isForwarding);
    case 'broadcast':
      return board === former;
    case 'transfer':
      return board !== former && leading !== null;
  }
}
