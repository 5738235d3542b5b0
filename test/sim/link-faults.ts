/**
 * Faults that close no connection: network outages that leave connections silent, leaders that
 * freeze in a chosen phase, blocked ports and duplicate servers. Each sets a
 * deadline for checkers/recovery.ts.
 */
import { CAP_MS } from '../../node/core/zab/adaptive-timeout.ts';
import type { Timeline } from '../helpers/sim/virtual-time.ts';
import type { SimBoard } from './world/sim-board.ts';
import type { SimLog } from './world/sim-log.ts';
import type { PortBlock, SimNetwork } from './world/sim-network.ts';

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
  /**
   * One board is cut off from the others for `forMs`. Its connections to them then stay open but
   * never deliver data again, while new ones work.
   */
  | { readonly kind: 'routerRestart'; readonly target: number | 'leader' }
  /** The next leader's follower freezes during synchronization, while the third voter restarts. */
  | { readonly kind: 'freezeFollower' }
  /** Nobody can dial a voter's quorum port for `forMs`, and the leader changes. */
  | {
      readonly kind: 'blockPort';
      readonly target: number | 'leader';
      readonly how: PortBlock;
      readonly trigger: 'restart' | 'transfer';
    }
  /**
   * A copy of a voter's SD card runs at another address for `forMs`; the original may be killed.
   */
  | { readonly kind: 'clone'; readonly target: number | 'leader'; readonly killsOriginal: boolean };

export interface Deadline {
  readonly atMs: number;
  readonly description: string;
  /** The sid that some server must report as a duplicate. */
  readonly conflictSid?: number;
  /** This board, which may be an observer, must have a working link to the leader. */
  readonly reconnected?: SimBoard;
  /** This board must not have lost its role meanwhile. */
  readonly undisturbed?: { readonly board: SimBoard; readonly sinceMs: number };
}

const FREEZE_LIMIT_MS = 2000;
const OUTAGE_LIMIT_MS = 3000;
const BRIEF_OUTAGE_LIMIT_MS = CAP_MS + 2000;
/** An outage of this length may swallow an observer's first probe of its leader. */
const NOTICED_OUTAGE_MS = 500;
/** If the configured address does not respond, a copy must first wait for a probe. */
const CLONE_LIMIT_MS = 4000;
export const BLOCKED_PORT_LIMIT_MS = 10_000;
const POLL_MS = 0.25;
const PHASE_WAIT_MS = 1000;
export const QUORUM_PORT = 2888;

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
  private isStopped = false;

  constructor(ensemble: FaultableEnsemble) {
    this.ensemble = ensemble;
  }

  /** Returns false if the fault has no target. The fault heals by itself. */
  begin(fault: LinkFault, forMs: number): boolean {
    const { leader } = this.ensemble;
    if (leader === undefined || leader.host.frozen) return false;
    switch (fault.kind) {
      case 'freezeLeader':
        this.triggerInPhase(leader, fault, (board) => this.freeze(board, fault.phase, forMs));
        return true;
      case 'outage':
        this.triggerInPhase(leader, fault, () => this.outage(fault.silences, forMs));
        return true;
      case 'routerRestart':
        this.restartRouter(
          fault.target === 'leader' ? leader : this.ensemble.board(fault.target),
          forMs,
        );
        return true;
      case 'freezeFollower':
        this.freezeFollower(leader, forMs);
        return true;
      case 'blockPort':
        this.blockPort(leader, fault, forMs);
        return true;
      case 'clone': {
        const original = fault.target === 'leader' ? leader : this.ensemble.board(fault.target);
        this.clone(original, fault.killsOriginal, forMs);
        return true;
      }
    }
  }

  end(): void {
    this.isStopped = true;
    for (const undo of this.undos) undo();
    this.undos.clear();
  }

  /** Triggers a leader change, and calls `inject` with the next leader. */
  private triggerInPhase(
    leader: SimBoard,
    { phase, afterMs }: { readonly phase: Phase; readonly afterMs: number },
    inject: (board: SimBoard) => void,
  ): void {
    if (phase === 'transfer') leader.transferLeadership();
    else if (phase !== 'broadcast') {
      leader.kill();
      leader.start();
    }
    const find = (): SimBoard | undefined =>
      this.ensemble.boards.findLast((board) => isLeaderIn(phase, board, leader));
    this.waitForBoard(find, (board) => this.schedule(afterMs, () => inject(board)));
  }

  private freeze(board: SimBoard, phase: Phase, forMs: number): void {
    board.freeze();
    this.addDeadline(FREEZE_LIMIT_MS, { description: `server ${board.sid} froze in ${phase}` });
    this.undoAfter(forMs, () => board.thaw());
  }

  private outage(silences: 'all' | 'quorum', forMs: number): void {
    const { boards, network, log } = this.ensemble;
    const setAllLinks = (action: 'cut' | 'heal'): void => {
      for (const { host } of boards) {
        for (const other of boards) if (other.host !== host) network[action](host, other.host);
      }
    };
    log.note(0, `the network is down, and silences ${silences} connections`);
    setAllLinks('cut');
    const hosts = boards.map(({ host }) => host);
    network.silence(hosts, silences === 'all' ? null : QUORUM_PORT);
    this.undoAfter(forMs, () => {
      log.note(0, 'the network is back');
      setAllLinks('heal');
      // A brief outage is a false alarm, and the other silent connections get the raised timeout.
      const limitMs = forMs < CAP_MS ? BRIEF_OUTAGE_LIMIT_MS : OUTAGE_LIMIT_MS;
      this.addDeadline(limitMs, {
        description: `an outage of ${forMs} ms ended`,
      });
    });
  }

  private restartRouter(board: SimBoard, forMs: number): void {
    const { boards, network, log } = this.ensemble;
    const others = boards.filter((it) => it !== board).map(({ host }) => host);
    const setLinks = (action: 'cut' | 'heal'): void => {
      for (const other of others) {
        network[action](board.host, other);
        network[action](other, board.host);
      }
    };
    log.note(board.sid, 'its router restarts, and forgets all connections');
    setLinks('cut');
    for (const other of others) network.silence([board.host, other], null);
    this.undoAfter(forMs, () => {
      log.note(board.sid, 'its router is back');
      setLinks('heal');
      // An observer that has noticed the outage gives TCP as long again to retransmit.
      const isPatient = board.config.isObserver && forMs > NOTICED_OUTAGE_MS;
      const patienceMs = isPatient ? Math.min(forMs, 3000) + 1000 : 0;
      this.addDeadline(BRIEF_OUTAGE_LIMIT_MS + patienceMs, {
        description: `the router of server ${board.sid} was down for ${forMs} ms`,
        reconnected: board,
      });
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
    this.waitForBoard(find, (follower) => {
      follower.freeze();
      this.addDeadline(FREEZE_LIMIT_MS, {
        description: `follower ${follower.sid} froze in synchronization`,
      });
      this.undoAfter(forMs, () => follower.thaw());
    });
  }

  private blockPort(
    leader: SimBoard,
    { target, how, trigger }: Extract<LinkFault, { kind: 'blockPort' }>,
    forMs: number,
  ): void {
    const { sid, host } = target === 'leader' ? leader : this.ensemble.board(target);
    const description = `the quorum port of server ${sid} was blocked (${how})`;
    this.ensemble.log.note(0, description);
    this.undoAfter(forMs, this.ensemble.network.blockPort(host, QUORUM_PORT, how));
    this.addDeadline(BLOCKED_PORT_LIMIT_MS, { description });
    if (trigger === 'transfer') leader.transferLeadership();
    else {
      leader.kill();
      leader.start();
    }
  }

  private clone(original: SimBoard, killsOriginal: boolean, forMs: number): void {
    const { sid } = original;
    const copy = original.copyTo(`10.0.2.${sid}`);
    copy.start();
    if (killsOriginal) {
      original.kill();
      // Force an election. By then the copy follows and has the latest history, so it could win.
      this.schedule(CLONE_LIMIT_MS / 2, () => {
        const { leader } = this.ensemble;
        leader?.kill();
        leader?.start();
      });
    }
    const sinceMs = this.ensemble.time.nowMs;
    this.addDeadline(CLONE_LIMIT_MS, {
      description: `a copy of server ${sid} started`,
      conflictSid: sid,
      ...(killsOriginal ? {} : { undisturbed: { board: original, sinceMs } }),
    });
    this.undoAfter(forMs, () => {
      copy.cutPower();
      original.start();
    });
  }

  private addDeadline(withinMs: number, deadline: Omit<Deadline, 'atMs'>): void {
    // The limits are for the shortest heartbeat timeout, which earlier faults may have raised.
    const isRaised = this.ensemble.boards.some(
      ({ peer, config }) =>
        peer && peer.peer.heartbeatTimeout.timeoutMs > config.heartbeats.limitMs,
    );
    if (this.isStopped || isRaised) return;
    const atMs = this.ensemble.time.nowMs + withinMs;
    this.deadlines.push({
      ...deadline,
      atMs,
      description: `${withinMs} ms after ${deadline.description}`,
    });
  }

  private waitForBoard(
    find: () => SimBoard | undefined,
    action: (board: SimBoard) => void,
    remainingMs = PHASE_WAIT_MS,
  ): void {
    const board = find();
    if (board !== undefined) action(board);
    else if (remainingMs > 0)
      this.schedule(POLL_MS, () => this.waitForBoard(find, action, remainingMs - POLL_MS));
  }

  private undoAfter(delayMs: number, undo: () => void): void {
    this.undos.add(undo);
    this.schedule(delayMs, () => {
      this.undos.delete(undo);
      undo();
    });
  }

  private schedule(delayMs: number, action: () => void): void {
    const { time } = this.ensemble;
    time.at(time.nowMs + delayMs, () => {
      if (!this.isStopped) action();
    });
  }
}

/** Whether the board leads in that phase or, in an election, is about to win it. */
function isLeaderIn(phase: Phase, board: SimBoard, formerLeader: SimBoard): boolean {
  const zab = board.peer?.peer;
  if (zab === undefined || board.config.isObserver) return false;
  const { leading } = zab;
  switch (phase) {
    case 'election':
      return board !== formerLeader && zab.leaderSid === -1;
    case 'discovery':
      return leading !== null && !leading.isServing;
    case 'synchronization':
      return leading?.isServing === false && [...leading.learners].some((it) => it.isForwarding);
    case 'broadcast':
      return board === formerLeader;
    case 'transfer':
      return board !== formerLeader && leading !== null;
  }
}
