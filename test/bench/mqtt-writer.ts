/** The load of `bench-mqtt`: one session at the leader that sets 1,000 znodes in turn. */

import { ZooKeeperClient } from '../../node/client/session/zookeeper-client.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import { LatencyHistogram } from '../../node/tools/cli/bench/latency-histogram.ts';
import { roundRobin } from '../../node/tools/cli/bench/load-client.ts';
import { LoadSession, requestFrame } from '../../node/tools/cli/bench/load-session.ts';

export const PATHS = Array.from({ length: 1000 }, (_, i) => `/bench/sensor-${i}`);
export const DATA = Buffer.from('x'.repeat(100));
const FRAMES = PATHS.map((path) =>
  requestFrame({ type: OpCode.setData, path, data: DATA, version: -1 }),
);

export class Writer {
  /** When each write was sent and answered. The bridge publishes one event for each, in order. */
  readonly sentAtMs: number[] = [];
  readonly answeredAtMs: number[] = [];
  private readonly session: LoadSession;

  /** Creates the znodes first. */
  static async open(port: number): Promise<Writer> {
    const client = new ZooKeeperClient({ connectString: `127.0.0.1:${port}` });
    await client.connect();
    await Promise.all(['/bench', ...PATHS].map((path) => client.create(path, DATA)));
    await client.close();
    return await new Promise((resolve) => {
      const writer: Writer = new Writer(port, () => resolve(writer));
    });
  }

  private constructor(port: number, ready: () => void) {
    const replies = (count: number, _tag: number, error: string | null): void => {
      if (error !== null) throw new Error(`a write failed: ${error}`);
      const nowMs = monotonicMs();
      for (let i = 0; i < count; i += 1) this.answeredAtMs.push(nowMs);
    };
    const lost = (reason: Error): never => {
      throw reason;
    };
    const events = { ready, replies, lost, event() {}, batchDone() {} };
    this.session = new LoadSession({ host: '127.0.0.1', port }, events);
  }

  get sent(): number {
    return this.sentAtMs.length;
  }

  /** Sends writes until there are `total`. */
  sendUpTo(total: number): void {
    const nowMs = monotonicMs();
    while (this.sent < total) {
      this.session.send(roundRobin(FRAMES, this.sent), 0);
      this.sentAtMs.push(nowMs);
    }
    this.session.flush();
  }

  close(): Promise<void> {
    return this.session.close();
  }
}

/** The system's monotonic clock, which all threads share. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** The times from `startMs` to `endMs`, over the writes from number `first` on. */
export function durations(
  first: number,
  startMs: number[],
  endMs: readonly number[],
): LatencyHistogram {
  const histogram = new LatencyHistogram();
  for (let i = first; i < endMs.length; i += 1) histogram.add((endMs[i] ?? 0) - (startMs[i] ?? 0));
  return histogram;
}
