/**
 * The serial cable between the supervisor and one host agent. Bytes take time to transmit, and may
 * be garbled, truncated, lost, or delivered long after they were sent, when the cable is plugged in
 * again.
 */
import type { Port, PortSource } from '../../../firmware-host/serial/serial-line.ts';
import type { Prng } from '../../../node/core/prng.ts';
import type { Timeline } from '../../helpers/sim/virtual-time.ts';

export const CABLE_FAULTS = ['garbage', 'half frames', 'silence', 'pulled out'] as const;
export type CableFault = (typeof CABLE_FAULTS)[number];

/** 115200 baud, ten bits per byte. */
const BYTE_MS = 10 / 115.2;
const GARBAGE_BYTES_MAX = 40;
/** Number of chunks that an adapter buffers while unplugged. */
const BUFFERED_CHUNKS_MAX = 20;

export interface CableEnds {
  readonly time: Timeline;
  readonly prng: Prng;
  /** Runs `action` when the host agent's current process next reads. */
  readonly read: (action: () => void) => void;
  /** Delivers bytes to the supervisor. */
  readonly deliver: (bytes: Uint8Array) => void;
}

export class SerialCable {
  private readonly ends: CableEnds;
  private readonly faults: CableFault[] = [];
  private port: { readonly events: Parameters<PortSource['open']>[2] } | null = null;
  private buffered: Uint8Array[] = [];
  private freeAtMs = 0;

  constructor(ends: CableEnds) {
    this.ends = ends;
  }

  /** The host agent's serial device, which exists while the cable is plugged in. */
  get ports(): PortSource {
    const { prng, read } = this.ends;
    return {
      random: () => prng.next() / 2 ** 32,
      open: async (_path, _baudRate, events): Promise<Port> => {
        if (this.isUnplugged) throw new Error('no such device');
        const port = { events };
        this.port = port;
        const { buffered } = this;
        this.buffered = [];
        // Some adapters deliver their stale buffer.
        if (prng.oneIn(2)) for (const bytes of buffered) read(() => events.onData(bytes));
        return {
          send: (bytes) => this.port === port && this.toSupervisor(bytes),
          close: async () => {
            if (this.port === port) this.port = null;
          },
        };
      },
    };
  }

  /** Returns the function that heals the fault. */
  begin(fault: CableFault): () => void {
    this.faults.push(fault);
    if (fault === 'pulled out') {
      const { port } = this;
      this.port = null;
      if (port !== null) this.ends.read(() => port.events.onClose('pulled out'));
    }
    return () => {
      this.faults.splice(this.faults.indexOf(fault), 1);
    };
  }

  heal(): void {
    this.faults.length = 0;
  }

  toHost(bytes: Uint8Array): void {
    const { time, read } = this.ends;
    if (this.isUnplugged) {
      this.buffered.push(bytes);
      if (this.buffered.length > BUFFERED_CHUNKS_MAX) this.buffered.shift();
      return;
    }
    const received = this.applyFaults(bytes);
    this.freeAtMs = Math.max(time.nowMs, this.freeAtMs) + received.length * BYTE_MS;
    time.at(this.freeAtMs, () => {
      const { port } = this;
      if (port !== null) read(() => port.events.onData(received));
    });
  }

  private toSupervisor(bytes: Uint8Array): boolean {
    const { time, deliver } = this.ends;
    const received = this.applyFaults(bytes);
    time.at(time.nowMs + received.length * BYTE_MS, () => deliver(received));
    return true;
  }

  private get isUnplugged(): boolean {
    return this.faults.includes('pulled out');
  }

  /** Applies the active faults to `bytes`. */
  private applyFaults(bytes: Uint8Array): Uint8Array {
    const { prng } = this.ends;
    if (this.faults.includes('silence')) return new Uint8Array(0);
    let received = bytes;
    if (this.faults.includes('half frames') && prng.oneIn(2)) {
      received = received.subarray(0, prng.below(received.length));
    }
    if (!this.faults.includes('garbage')) return received;
    const noise = prng.bytes(prng.below(GARBAGE_BYTES_MAX));
    const garbled = Uint8Array.from([...noise, ...received]);
    if (prng.oneIn(2)) garbled[prng.below(garbled.length)] = prng.below(256);
    return garbled;
  }
}
