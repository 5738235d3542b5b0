/**
 * The host agent of a simulated board. It uses the product's hang detection, dying gasp logic and
 * supervisor link; only their inputs and actions are simulated.
 */

import { HANG_POLL_MS, HangDetector } from '../../../firmware-host/host/hang-detector.ts';
import {
  type Incarnation,
  IncarnationTracker,
} from '../../../firmware-host/host/incarnation-tracker.ts';
import type { PortSource } from '../../../firmware-host/serial/serial-line.ts';
import { SupervisorLink } from '../../../firmware-host/serial/supervisor-link.ts';
import type { Prng } from '../../../node/core/prng.ts';
import type { SimBoard } from './sim-board.ts';
import { Crystal, SimClock } from './sim-clock.ts';
import type { SimLog } from './sim-log.ts';
import { SimMachine } from './sim-machine.ts';

export const HOST_AGENT_FAULTS = [
  'dies',
  'starts again',
  'hangs',
  'is slow',
  'hangs with its peer',
] as const;
export type HostAgentFault = (typeof HOST_AGENT_FAULTS)[number];

const PING_MS = 1000;
/** Maximum latency between two processes on one board. */
const LOCAL_MS_MAX = 1;
/** Maximum time for a killed process to exit. */
const DYING_MS_MAX = 5;
/** Delays before the host agent restarts its server. */
const RESTARTS_MS = [0, 10, 300, 1000] as const;
const SLOW_MS_MAX = 500;

export interface SimHostAgentOptions {
  readonly board: SimBoard;
  readonly prng: Prng;
  readonly log: SimLog;
  /** Null if the board is not connected to the supervisor. */
  readonly ports: PortSource | null;
  /** Sends a dying gasp for the incarnation to all other servers. */
  readonly announce: (run: Incarnation, reason: string) => void;
  /** Called before this board's server is killed. */
  readonly onKill: (reason: string) => void;
}

export class SimHostAgent {
  /** The host agent's own process. */
  private readonly own: SimMachine;
  private readonly options: SimHostAgentOptions;
  private readonly crystal: Crystal;
  private clock: SimClock;
  private judge = new HangDetector();
  private gasps = new IncarnationTracker();
  /** The number of the watched server process, or 0. */
  private watched = 0;
  /** Identifies the active slowdown fault. */
  private slowness: symbol | null = null;

  constructor(options: SimHostAgentOptions) {
    const { time, address } = options.board.host;
    this.options = options;
    this.own = new SimMachine(time, address);
    this.crystal = new Crystal(time, 1);
    this.clock = new SimClock(this.own, this.crystal, 0);
  }

  start(): void {
    const { board, ports, log } = this.options;
    if (this.own.isRunning || !board.host.isOn) return;
    log.note(board.sid, 'starts its host agent');
    this.own.startProcess();
    this.clock = new SimClock(this.own, this.crystal, 0);
    this.judge = new HangDetector();
    this.gasps = new IncarnationTracker();
    this.watched = 0;
    this.poll();
    this.ping();
    if (ports === null) return;
    const link = new SupervisorLink({
      path: 'the simulated supervisor',
      sid: board.sid,
      timers: this.clock,
      log: log.of(board.sid),
      ports,
      onPowerLoss: (fallen) => this.fell(fallen),
      onState: () => undefined,
    });
    link.start();
  }

  end(): void {
    this.own.endProcess();
  }

  /** Heals all faults. */
  heal(): void {
    this.slowness = null;
    this.own.thaw();
    this.start();
  }

  /** Returns the function that heals the fault. */
  begin(fault: HostAgentFault): () => void {
    const { board } = this.options;
    switch (fault) {
      case 'dies':
        this.end();
        return () => this.start();
      case 'starts again':
        this.end();
        this.start();
        return () => undefined;
      case 'hangs':
        this.own.freeze();
        return () => this.own.thaw();
      case 'hangs with its peer':
        this.own.freeze();
        board.freeze();
        return () => this.thawBoth();
      case 'is slow':
        return this.slowDown();
    }
  }

  /** Reads after the due timers have run, as Node.js does when a process resumes. */
  read(action: () => void): void {
    const { own } = this;
    own.run(own.processNumber, () => own.later(0, action));
  }

  /** The server pushes its state when it changes. */
  refresh(): void {
    if (this.watched === this.options.board.host.processNumber) this.receiveState();
  }

  private thawBoth(): void {
    const { board, prng } = this.options;
    const thaws = [() => this.own.thaw(), () => board.thaw()];
    if (prng.oneIn(2)) thaws.reverse();
    const { time } = this.own;
    for (const [index, thaw] of thaws.entries()) {
      time.at(time.nowMs + index * prng.below(SLOW_MS_MAX), thaw);
    }
  }

  private slowDown(): () => void {
    const { prng } = this.options;
    const { time } = this.own;
    const slowness = Symbol('slow');
    this.slowness = slowness;
    const step = (): void => {
      if (this.slowness !== slowness) return;
      if (this.own.frozen) this.own.thaw();
      else this.own.freeze();
      time.at(time.nowMs + prng.below(SLOW_MS_MAX), step);
    };
    step();
    return () => {
      if (this.slowness === slowness) this.slowness = null;
      this.own.thaw();
    };
  }

  private poll(): void {
    const { host } = this.options.board;
    const state = host.stateOf(this.watched);
    if (state === null) this.gone();
    else {
      const reason = this.judge.poll(this.clock.nowMs(), state);
      if (reason !== null) this.kill(reason);
    }
    this.clock.after(HANG_POLL_MS, () => this.poll());
  }

  private kill(reason: string): void {
    const { board, prng, onKill } = this.options;
    onKill(reason);
    board.kill();
    this.clock.after(prng.below(DYING_MS_MAX), () => this.gone());
    const { time } = this.own;
    const killed = board.host.processNumber;
    time.at(time.nowMs + DYING_MS_MAX + prng.pick(RESTARTS_MS), () => {
      if (board.host.isOn && board.host.processNumber === killed) board.start();
    });
  }

  /** Handles the exit of the watched process, if any, and watches its successor. */
  private gone(): void {
    const { board, announce } = this.options;
    if (board.host.stateOf(this.watched) !== null) return;
    const run = this.gasps.processExited(`${this.watched}`);
    if (run !== null) announce(run, 'its process has exited');
    this.judge.suspend();
    this.watched = board.isRunning ? board.host.processNumber : 0;
    if (this.watched !== 0) this.receiveState();
  }

  private fell(sid: number): void {
    const run = this.gasps.powerLost(this.clock.nowMs(), sid);
    if (run !== null) this.options.announce(run, 'its board lost power');
  }

  private ping(): void {
    this.clock.after(PING_MS, () => this.ping());
    if (this.watched === 0) return;
    this.judge.pingSent(this.clock.nowMs());
    this.receiveState();
  }

  /** The server sends its state as soon as it is scheduled. */
  private receiveState(): void {
    const { board, prng } = this.options;
    const { host, sid } = board;
    const { own, watched } = this;
    const reader = own.processNumber;
    const answer = (): void => {
      if (board.peer === null) return;
      const runs = board.peer.boards.incarnations;
      const view = board.peer.boards.view();
      const names = { sid, runs: new Map(runs) };
      const hasLeader = view.leaderSid !== null;
      own.run(reader, () => {
        own.later(prng.below(LOCAL_MS_MAX * 16) / 16, () => {
          this.gasps.record(this.clock.nowMs(), `${watched}`, names);
          if (this.watched === watched) this.judge.messageReceived(hasLeader);
        });
      });
    };
    const { time } = host;
    time.at(time.nowMs + prng.below(LOCAL_MS_MAX * 16) / 16, () => host.run(watched, answer));
  }
}
