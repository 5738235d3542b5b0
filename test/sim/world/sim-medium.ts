/**
 * The disk of a simulated board: the disk that forgets, with time. Operations take turns and take
 * a while; a stalled disk takes longer, a full one and a failing one answer with an error, and a
 * lying one says that it has flushed.
 */
import type { Prng } from '../../../node/core/prng.ts';
import { SimDisk } from '../../helpers/storage/sim-disk.ts';
import type { SimHost } from './host.ts';

export interface MediumTemper {
  /** An operation takes from 0 to this, ms. */
  readonly latencyMaxMs: number;
  readonly capacityBytes: number;
}

export class SimMedium {
  readonly disk: SimDisk;
  private readonly host: SimHost;
  private readonly prng: Prng;
  private readonly temper: MediumTemper;
  /** Until then nothing is answered. */
  private stalledUntilMs = 0;
  private busyUntilMs = 0;

  constructor(host: SimHost, prng: Prng, temper: MediumTemper) {
    this.host = host;
    this.prng = prng;
    this.temper = temper;
    this.disk = new SimDisk({
      capacityBytes: temper.capacityBytes,
      onSubmit: () => this.submitted(),
    });
  }

  stall(forMs: number): void {
    this.stalledUntilMs = this.host.time.nowMs + forMs;
  }

  /** The operation after the next `count` ones fails. */
  failAfter(count: number, code: string): void {
    this.disk.failAt(this.disk.operations + 1 + count, { type: 'error', code });
  }

  /** Whether nothing more fits. */
  fill(isFull: boolean): void {
    this.disk.isFull = isFull;
  }

  /** The next flush fails; its pages look clean afterwards, or are gone. */
  failFlush(how: 'pages kept' | 'pages dropped'): void {
    this.disk.flushFault = how;
  }

  /** From here on it does what it is told. */
  calm(): void {
    this.disk.clearFaults();
    this.stalledUntilMs = 0;
  }

  /** The process is gone; what it has written is not. */
  processEnded(): void {
    this.disk.kill();
    this.busyUntilMs = 0;
  }

  powerLost(): void {
    this.disk.powerCut(this.prng);
    this.busyUntilMs = 0;
    this.stalledUntilMs = 0;
  }

  private submitted(): void {
    const { nowMs } = this.host.time;
    const latencyMs = this.prng.below(this.temper.latencyMaxMs * 16) / 16;
    this.busyUntilMs = Math.max(nowMs, this.busyUntilMs, this.stalledUntilMs) + latencyMs;
    // A frozen process has its disk threads frozen with it.
    this.host.later(this.busyUntilMs - nowMs, () => this.complete());
  }

  private complete(): void {
    const waitMs = this.stalledUntilMs - this.host.time.nowMs;
    // A stall that began meanwhile holds what was under way, too.
    if (waitMs > 0) this.host.later(waitMs, () => this.complete());
    else this.disk.runNext();
  }
}
