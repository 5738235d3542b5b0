/**
 * A machine of the simulation as the network and the clock see it: it has power or not, and it runs
 * one process at a time, which can be frozen. Whatever happens to a process reaches it through
 * `run`, so a frozen process gets it all, in order, when it goes on, and a dead one never.
 */
import type { Timeline } from '../../helpers/sim/virtual-time.ts';

export class SimHost {
  readonly address: string;
  readonly time: Timeline;
  isOn = true;
  /** Counts processes: what was meant for one does not reach the next. */
  private process = 0;
  private isAlive = false;
  private isFrozen = false;
  private isBusy = false;
  private frozenAtMs = 0;
  private held: { readonly process: number; readonly action: () => void }[] = [];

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

  /** The number of the process that runs, or ran last. */
  get processNumber(): number {
    return this.process;
  }

  startProcess(): void {
    this.process += 1;
    this.isAlive = true;
    this.isFrozen = false;
    this.held = [];
  }

  endProcess(): void {
    this.isAlive = false;
    this.isFrozen = false;
    this.held = [];
  }

  /** By SIGSTOP, or busy with something that takes all its time. */
  freeze(isBusy = false): void {
    if (!this.isAlive) return;
    if (!this.isFrozen) this.frozenAtMs = this.time.nowMs;
    this.isBusy = isBusy;
    this.isFrozen = true;
  }

  /** As `/proc/PID/stat` has it: sleeping, running or stopped. Null when the process is gone. */
  stateOf(process: number): 'S' | 'R' | 'T' | null {
    if (!this.isAlive || process !== this.process) return null;
    if (!this.isFrozen) return 'S';
    return this.isBusy ? 'R' : 'T';
  }

  /** For how long the process has done nothing that others see. */
  get heldUpMs(): number {
    return this.isFrozen ? this.time.nowMs - this.frozenAtMs : 0;
  }

  thaw(): void {
    if (!this.isFrozen) return;
    this.isFrozen = false;
    const { held } = this;
    this.held = [];
    for (const { process, action } of held) this.run(process, action);
  }

  /** Runs the action in that process: now, when it is thawed, or never if it is gone. */
  run(process: number, action: () => void): void {
    if (!this.isAlive || process !== this.process) return;
    if (this.isFrozen) this.held.push({ process, action });
    else action();
  }

  /** Runs the action in the process of now after `delayMs` of simulated time. */
  later(delayMs: number, action: () => void): void {
    const { process, time } = this;
    time.at(time.nowMs + delayMs, () => this.run(process, action));
  }
}
