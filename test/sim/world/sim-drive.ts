/**
 * A simulated board's disk: a SimDisk with latency. Operations run one at a time. The disk can
 * stall, fill up, fail, or lose data in a failed flush.
 */
import type { Prng } from '../../../node/core/prng.ts';
import { SimDisk } from '../../helpers/storage/sim-disk.ts';
import type { SimMachine } from './sim-machine.ts';

export interface DriveSettings {
  /** Maximum latency of an operation. */
  readonly latencyMaxMs: number;
  readonly capacityBytes: number;
}

export class SimDrive {
  readonly disk: SimDisk;
  /** How often corruption was injected. */
  damages = 0;
  bytesPerMs = Number.POSITIVE_INFINITY;
  /** Asked before each operation. From the first yes until the power cut, none takes effect. */
  losesPowerAt: ((operation: string) => boolean) | null = null;
  /** Called before each operation of a server that takes effect. */
  onOperation: ((operation: string) => void) | null = null;
  private isLosingPower = false;
  private readonly host: SimMachine;
  private readonly prng: Prng;
  private readonly settings: DriveSettings;
  /** No operation completes before this time. */
  private stalledUntilMs = 0;
  private busyUntilMs = 0;

  constructor(host: SimMachine, prng: Prng, settings: DriveSettings) {
    this.host = host;
    this.prng = prng;
    this.settings = settings;
    this.disk = new SimDisk({
      capacityBytes: settings.capacityBytes,
      onSubmit: (writtenBytes) => this.onSubmit(writtenBytes),
    });
    this.disk.onOperation = (operation) => this.beforeOperation(operation);
  }

  createEmptyFile(directory: string, name: string): void {
    const { disk } = this;
    if (disk.listSync(directory).includes(name)) return;
    disk.makeDirectorySync(directory);
    disk.openSync(`${directory}/${name}`, 'create');
    disk.syncDirectorySync(directory);
  }

  stall(forMs: number): void {
    this.stalledUntilMs = this.host.time.nowMs + forMs;
  }

  /** Fails the operation that follows the next `count`. */
  failAfter(count: number, code: string): void {
    this.disk.failAt(this.disk.operations + 1 + count, { type: 'error', code });
  }

  fill(isFull: boolean): void {
    this.disk.isFull = isFull;
  }

  /**
   * Fails the next flush. Its unwritten pages then stay cached and marked clean, or are dropped.
   */
  failFlush(how: 'pages kept' | 'pages dropped'): void {
    this.disk.flushFault = how;
  }

  /** Heals all faults. With `keepsDamage`, corruption is left for the server to repair. */
  heal(keepsDamage = false): void {
    if (!keepsDamage) this.disk.undoCorruption();
    this.losesPowerAt = null;
    this.disk.clearFaults();
    this.stalledUntilMs = 0;
  }

  /** The process has exited; its writes remain in the page cache. */
  processEnded(): void {
    this.disk.kill();
    this.busyUntilMs = 0;
  }

  powerLost(): void {
    this.disk.powerCut(this.prng);
    this.isLosingPower = false;
    this.busyUntilMs = 0;
    this.stalledUntilMs = 0;
  }

  /** Synchronous code cannot be interrupted, so its remaining operations fail instead. */
  private beforeOperation(operation: string): void {
    if (!this.host.isRunning) return;
    if (this.losesPowerAt?.(operation) === true) {
      this.losesPowerAt = null;
      this.isLosingPower = true;
    }
    if (this.isLosingPower) this.failAfter(0, 'EIO');
    else this.onOperation?.(operation);
  }

  private onSubmit(writtenBytes: number): void {
    const { nowMs } = this.host.time;
    const latencyMs =
      this.prng.below(this.settings.latencyMaxMs * 16) / 16 + writtenBytes / this.bytesPerMs;
    this.busyUntilMs = Math.max(nowMs, this.busyUntilMs, this.stalledUntilMs) + latencyMs;
    // Freezing a process also freezes its I/O threads.
    this.host.schedule(this.busyUntilMs - nowMs, () => this.complete());
  }

  private complete(): void {
    const waitMs = this.stalledUntilMs - this.host.time.nowMs;
    // A stall also delays operations that are already in flight.
    if (waitMs > 0) this.host.schedule(waitMs, () => this.complete());
    else this.disk.runNext();
  }
}
