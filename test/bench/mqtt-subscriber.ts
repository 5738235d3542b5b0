/**
 * The subscriber of `bench-mqtt`. It runs in a worker thread and reports through shared memory, so
 * that its messages never delay the writer's event loop.
 */
import { once } from 'node:events';
import type net from 'node:net';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import mqtt from 'mqtt';
import type { BareJob } from './bare-publisher.ts';
import { monotonicMs, PATHS } from './mqtt-writer.ts';

/** `bare` counts the bare client's messages, and `settled` the cursors outside a resync. */
const COUNTERS = { all: 0, bare: 1, resyncs: 2, settled: 3, changes: 4 } as const;
type Counter = keyof typeof COUNTERS;
/** Far more than the writer is ever ahead of the arrivals that it has read. */
const RING_LENGTH = 2 ** 16;

interface Shared {
  readonly url: string;
  readonly counters: Int32Array;
  /** A ring of arrival times, indexed by the counter `changes`. */
  readonly ring: Float64Array;
}

export class Subscriber {
  private readonly shared: Shared;
  private readonly worker: Worker;
  private readonly timesMs: number[] = [];

  static async start(url: string): Promise<Subscriber> {
    const subscriber = new Subscriber(url);
    await once(subscriber.worker, 'message');
    return subscriber;
  }

  private constructor(url: string) {
    const counters = new Int32Array(new SharedArrayBuffer(4 * Object.keys(COUNTERS).length));
    this.shared = { url, counters, ring: new Float64Array(new SharedArrayBuffer(8 * RING_LENGTH)) };
    this.worker = new Worker(import.meta.filename, { workerData: this.shared });
  }

  /** When the event of each write arrived. */
  get arrivedAtMs(): readonly number[] {
    for (const count = this.count('changes'); this.timesMs.length < count; )
      this.timesMs.push(this.shared.ring[this.timesMs.length % RING_LENGTH] ?? 0);
    return this.timesMs;
  }

  count(counter: Counter): number {
    return Atomics.load(this.shared.counters, COUNTERS[counter]);
  }

  /** The bridge's first messages for writes, renamed for the bare client. */
  async readRecorded(): Promise<BareJob['messages']> {
    this.worker.postMessage('recorded');
    return (await once(this.worker, 'message'))[0];
  }

  async stop(): Promise<void> {
    await this.worker.terminate();
  }
}

async function subscribe({ url, counters, ring }: Shared): Promise<void> {
  const recorded: BareJob['messages'][number][] = [];
  const increment = (counter: Counter): number => Atomics.add(counters, COUNTERS[counter], 1);
  let changes = 0;
  const client = await mqtt.connectAsync(url, { protocolVersion: 5, reconnectPeriod: 0 });
  (client.stream as net.Socket).setNoDelay(true);
  client.on('message', (topic, payload) => {
    increment('all');
    const isEvent = topic.startsWith('picket/event/');
    if (topic.startsWith('mqttjs')) increment('bare');
    else if (topic === 'picket/event') increment('resyncs');
    else if (topic === 'picket/cursor' && !payload.includes('"resync"')) increment('settled');
    else if (isEvent && payload.includes('"changed"')) {
      ring[changes++ % RING_LENGTH] = monotonicMs();
      increment('changes');
    }
    if (changes > 0 && recorded.length < 2 * PATHS.length) {
      const renamed = topic.replace('picket', 'mqttjs');
      recorded.push({ topic: renamed, payload: String(payload), retain: !isEvent });
    }
  });
  await client.subscribeAsync('#', { qos: 1 });
  parentPort?.on('message', () => parentPort?.postMessage(recorded));
  parentPort?.postMessage('subscribed');
}

if (!isMainThread) await subscribe(workerData);
