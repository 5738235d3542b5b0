/** A fixture for PeerMetrics on virtual time, with builders for its inputs and outputs. */

import { MetricsRegistry } from '../../../node/common/metrics/metrics.ts';
import { PeerMetrics } from '../../../node/common/metrics/peer-metrics.ts';
import type { Summary } from '../../../node/common/metrics/summary.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output, Role } from '../../../node/core/zab/outputs.ts';
import { VirtualClock } from '../sim/virtual-time.ts';

export function setUp() {
  const metrics = new MetricsRegistry();
  const clock = new VirtualClock(1_000_000);
  const advance = (ms: number): void => clock.time.runFor(ms);
  return { metrics, clock, advance, peerMetrics: new PeerMetrics(metrics, clock) };
}

export function countAndSum({ count, sum }: Summary): [count: number, sum: number] {
  return [count, sum];
}

export function role(name: Role): Output {
  return { type: 'role', role: name, leader: 1, epoch: 1 };
}

export function message(message: Extract<Input, { type: 'message' }>['message']): Input {
  return { type: 'message', link: 1, message };
}

/** The non-zero counters. */
export function nonZeroCounters({ counters }: MetricsRegistry): Record<string, number> {
  return Object.fromEntries(Object.entries(counters).filter(([, value]) => value !== 0));
}
