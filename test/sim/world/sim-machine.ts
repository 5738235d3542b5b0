/**
 * A simulated machine, as the network and the clock see it. It may be on or off, and runs one
 * process at a time, which can be frozen. All events reach a process through `run`: a frozen
 * process receives them in order when it resumes, and a dead one never does.
 */
import type { Timeline } from '../../helpers/sim/virtual-time.ts';

export class SimMachine {
  readonly address: string;
  /** The address that its peers see, if that is another one. */
  sourceAddress: string | undefined;
  readonly time: Timeline;
  isOn = true;
  /** Numbers the processes, so that events for one do not reach the next. */
  private process = 0;
  private isAlive = false;
  private isFrozen = false;
  private isBusy = false;
  private frozenAtMs = 0;
  private deferred: { readonly process: number; readonly action: () => void }[] = [];

  constructor(time: Timeline, address: string) {
    this.time = time;
    this.address = address;
  }

  get isRunning(): boolean {
    return this.isAlive;
  }

  get frozen(): boolean {
    return this.isFrozen;
  }

  /** The number of the current or last process. */
  get processNumber(): number {
    return this.process;
  }

  startProcess(): void {
    this.process += 1;
    this.isAlive = true;
    this.isFrozen = false;
    this.deferred = [];
  }

  endProcess(): void {
    this.isAlive = false;
    this.isFrozen = false;
    this.deferred = [];
  }

  /** Simulates SIGSTOP, or a busy event loop. */
  freeze(isBusy = false): void {
    if (!this.isAlive) return;
    if (!this.isFrozen) this.frozenAtMs = this.time.nowMs;
    this.isBusy = isBusy;
    this.isFrozen = true;
  }

  /**
   * The state in `/proc/PID/stat`: sleeping, running or stopped. Null if the process has exited.
   */
  stateOf(process: number): 'S' | 'R' | 'T' | null {
    if (!this.isAlive || process !== this.process) return null;
    if (!this.isFrozen) return 'S';
    return this.isBusy ? 'R' : 'T';
  }

  /** How long the process has been unresponsive. */
  get unresponsiveMs(): number {
    return this.isFrozen ? this.time.nowMs - this.frozenAtMs : 0;
  }

  thaw(): void {
    if (!this.isFrozen) return;
    this.isFrozen = false;
    const { deferred } = this;
    this.deferred = [];
    for (const { process, action } of deferred) this.run(process, action);
  }

  /** Runs the action in that process: now, when it is thawed, or never if it has exited. */
  run(process: number, action: () => void): void {
    if (!this.isAlive || process !== this.process) return;
    if (this.isFrozen) this.deferred.push({ process, action });
    else action();
  }

  /** Runs the action in the current process after `delayMs` of simulated time. */
  schedule(delayMs: number, action: () => void): void {
    const { process, time } = this;
    time.at(time.nowMs + delayMs, () => this.run(process, action));
  }
}
