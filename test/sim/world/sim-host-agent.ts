/**
 * The host agent of a simulated board. It uses the product's hang detection, dying gasp logic and
 * supervisor link; only their inputs and actions are simulated.
 */

import { HangDetector } from '../../../firmware-host/host/hang-detector.ts';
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
const EXIT_MS_MAX = 5;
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
  readonly sendDyingGasp: (incarnation: Incarnation, reason: string) => void;
  /** Called before this board's server is killed. */
  readonly onKill: (reason: string) => void;
}

export class SimHostAgent {
  /** The host agent's own process. */
  private readonly agentMachine: SimMachine;
  private readonly options: SimHostAgentOptions;
  private readonly crystal: Crystal;
  private clock: SimClock;
  private hangDetector = new HangDetector();
  private incarnationTracker = new IncarnationTracker();
  /** The number of the watched server process, or 0. */
  private monitoredProcess = 0;
  /** Identifies the active slowdown fault. */
  private slowdown: symbol | null = null;

  constructor(options: SimHostAgentOptions) {
    const { time, address } = options.board.host;
    this.options = options;
    this.agentMachine = new SimMachine(time, address);
    this.crystal = new Crystal(time, 1);
    this.clock = new SimClock(this.agentMachine, this.crystal, 0);
  }

  start(): void {
    const { board, ports, log } = this.options;
    if (this.agentMachine.isRunning || !board.host.isOn) return;
    log.note(board.sid, 'starts its host agent');
    this.agentMachine.startProcess();
    this.clock = new SimClock(this.agentMachine, this.crystal, 0);
    this.hangDetector = new HangDetector();
    this.incarnationTracker = new IncarnationTracker();
    this.monitoredProcess = 0;
    this.poll();
    this.ping();
    if (ports === null) return;
    const link = new SupervisorLink({
      path: 'the simulated supervisor',
      sid: board.sid,
      timers: this.clock,
      log: log.of(board.sid),
      ports,
      onPowerLoss: (sid) => this.onPowerLoss(sid),
      onState: () => undefined,
    });
    link.start();
  }

  end(): void {
    this.agentMachine.endProcess();
  }

  /** Heals all faults. */
  heal(): void {
    this.slowdown = null;
    this.agentMachine.thaw();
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
        this.agentMachine.freeze();
        return () => this.agentMachine.thaw();
      case 'hangs with its peer':
        this.agentMachine.freeze();
        board.freeze();
        return () => this.thawBoth();
      case 'is slow':
        return this.slowDown();
    }
  }

  /** Runs a read after the timers that are due, as Node.js does when a process resumes. */
  read(action: () => void): void {
    const { agentMachine } = this;
    agentMachine.run(agentMachine.processNumber, () => agentMachine.schedule(0, action));
  }

  /** Receives the state that the server pushes whenever it changes. */
  refresh(): void {
    if (this.monitoredProcess === this.options.board.host.processNumber) this.receiveState();
  }

  private thawBoth(): void {
    const { board, prng } = this.options;
    const thaws = [() => this.agentMachine.thaw(), () => board.thaw()];
    if (prng.oneIn(2)) thaws.reverse();
    const { time } = this.agentMachine;
    for (const [index, thaw] of thaws.entries()) {
      time.at(time.nowMs + index * prng.below(SLOW_MS_MAX), thaw);
    }
  }

  private slowDown(): () => void {
    const { prng } = this.options;
    const { time } = this.agentMachine;
    const slowdown = Symbol('slow');
    this.slowdown = slowdown;
    const step = (): void => {
      if (this.slowdown !== slowdown) return;
      if (this.agentMachine.frozen) this.agentMachine.thaw();
      else this.agentMachine.freeze();
      time.at(time.nowMs + prng.below(SLOW_MS_MAX), step);
    };
    step();
    return () => {
      if (this.slowdown === slowdown) this.slowdown = null;
      this.agentMachine.thaw();
    };
  }

  private poll(): void {
    const { host } = this.options.board;
    const state = host.stateOf(this.monitoredProcess);
    if (state === null) this.checkForExit();
    else {
      const reason = this.hangDetector.poll(this.clock.nowMs(), state);
      if (reason !== null) this.kill(reason);
    }
    this.clock.after(this.hangDetector.pollIntervalMs, () => this.poll());
  }

  private kill(reason: string): void {
    const { board, prng, onKill } = this.options;
    onKill(reason);
    board.kill();
    this.clock.after(prng.below(EXIT_MS_MAX), () => this.checkForExit());
    const { time } = this.agentMachine;
    const killed = board.host.processNumber;
    time.at(time.nowMs + EXIT_MS_MAX + prng.pick(RESTARTS_MS), () => {
      if (board.host.isOn && board.host.processNumber === killed) board.start();
    });
  }

  /** Handles the exit of the watched process, if any, and watches its successor. */
  private checkForExit(): void {
    const { board, sendDyingGasp } = this.options;
    if (board.host.stateOf(this.monitoredProcess) !== null) return;
    const incarnation = this.incarnationTracker.handleProcessExit(`${this.monitoredProcess}`);
    if (incarnation !== null) sendDyingGasp(incarnation, 'its process has exited');
    this.hangDetector.suspend();
    this.monitoredProcess = board.isRunning ? board.host.processNumber : 0;
    if (this.monitoredProcess !== 0) this.receiveState();
  }

  private onPowerLoss(sid: number): void {
    const incarnation = this.incarnationTracker.handlePowerLoss(this.clock.nowMs(), sid);
    if (incarnation !== null) this.options.sendDyingGasp(incarnation, 'its board lost power');
  }

  private ping(): void {
    this.clock.after(PING_MS, () => this.ping());
    if (this.monitoredProcess === 0) return;
    this.hangDetector.recordPing(this.clock.nowMs());
    this.receiveState();
  }

  /** Simulates the server sending its state, which it does as soon as its process can run. */
  private receiveState(): void {
    const { board, prng } = this.options;
    const { host, sid } = board;
    const { agentMachine, monitoredProcess } = this;
    const reader = agentMachine.processNumber;
    const respond = (): void => {
      if (board.peer === null) return;
      const runs = board.peer.boards.incarnations;
      const view = board.peer.boards.view();
      const names = { sid, runs: new Map(runs) };
      const hasLeader = view.leaderSid !== null;
      agentMachine.run(reader, () => {
        agentMachine.schedule(prng.below(LOCAL_MS_MAX * 16) / 16, () => {
          this.incarnationTracker.record(this.clock.nowMs(), `${monitoredProcess}`, names);
          if (this.monitoredProcess === monitoredProcess)
            this.hangDetector.recordMessage(hasLeader);
        });
      });
    };
    const { time } = host;
    time.at(time.nowMs + prng.below(LOCAL_MS_MAX * 16) / 16, () =>
      host.run(monitoredProcess, respond),
    );
  }
}
