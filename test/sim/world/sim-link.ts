/** One machine's slow link. As on Wi-Fi, a packet that finds others waiting leaves with them. */
import type { Prng } from '../../../node/core/prng.ts';
import type { Timeline } from '../../helpers/sim/virtual-time.ts';
import type { SimMachine } from './sim-machine.ts';

/** With a median of 45 ms, round trips have a median of 140 ms and a p99 of 1.4 s. */
const SIGMA = 1.2;
const DELAY_MAX_MS = 2800;
const STEPS = 2 ** 24;

export class SimLink {
  medianMs = 0;
  /** A constant one-way delay, as on the uplink of a distant site. */
  distanceMs = 0;
  /** These are at the same site, so they reach the machine without this link. */
  readonly localHosts = new Set<SimMachine | undefined>();
  /** For each connection. */
  bytesPerMs = Number.POSITIVE_INFINITY;
  private readonly time: Timeline;
  private readonly prng: Prng;
  /** The periods in which packets wait, oldest first. */
  private readonly waits = { in: [] as [number, number][], out: [] as [number, number][] };

  constructor(time: Timeline, prng: Prng) {
    this.time = time;
    this.prng = prng;
  }

  pause(forMs: number): void {
    const { nowMs } = this.time;
    for (const waits of Object.values(this.waits)) waits.unshift([nowMs, nowMs + forMs]);
  }

  /** When a packet that reaches this link at `atMs` has passed it. */
  pass(direction: 'in' | 'out', reachedMs: number): number {
    const atMs = reachedMs + this.distanceMs;
    const waits = this.waits[direction].filter(([, toMs]) => toMs > this.time.nowMs);
    this.waits[direction] = waits;
    const wait = waits.find(([fromMs, toMs]) => fromMs <= atMs && atMs < toMs);
    if (wait !== undefined || this.medianMs === 0) return wait?.[1] ?? atMs;
    const uniform = (): number => (1 + this.prng.below(STEPS)) / STEPS;
    const normal = Math.sqrt(-2 * Math.log(uniform())) * Math.cos(2 * Math.PI * uniform());
    const toMs = atMs + Math.min(DELAY_MAX_MS, Math.ceil(this.medianMs * Math.exp(SIGMA * normal)));
    waits.push([atMs, toMs]);
    return toMs;
  }
}
