/** A real clock and network for the simulator's clients. */
import net from 'node:net';
import type { Timeline } from '../../../helpers/sim/virtual-time.ts';
import type { ClientNetwork } from '../../../sim/world/sim-client.ts';

export class RealTime implements Timeline {
  isStopped = false;
  private readonly startedAtMs = performance.now();

  get nowMs(): number {
    return performance.now() - this.startedAtMs;
  }

  at(atMs: number, run: () => void): void {
    setTimeout(() => this.isStopped || run(), Math.max(0, atMs - this.nowMs)).unref();
  }
}

/** A server is identified by its loopback port. */
export const realNetwork: ClientNetwork = {
  add: () => undefined,
  of: () => ({
    connect: ({ host }) => net.connect({ host: '127.0.0.1', port: Number(host), noDelay: true }),
  }),
};
