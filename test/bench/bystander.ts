/**
 * Measures how much other clients' load delays an unrelated client. A worker thread reads and
 * writes one small znode, one request at a time on each of two connections.
 */
import { once } from 'node:events';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { OpCode } from '../../node/core/request/op-code.ts';
import type { Request } from '../../node/core/request/requests.ts';
import { LightClient } from './light-client.ts';

export interface MaxLatencies {
  readonly readMs: number;
  readonly writeMs: number;
}

export class Bystander {
  private readonly worker: Worker;

  /** The znode must exist. */
  static async start(port: number, path: string): Promise<Bystander> {
    const worker = new Worker(new URL(import.meta.url), { workerData: { port, path } });
    await once(worker, 'message');
    return new Bystander(worker);
  }

  private constructor(worker: Worker) {
    this.worker = worker;
    // Ignore worker errors: they mean that the server has stopped, which the caller reports.
    worker.on('error', () => undefined);
  }

  /** The longest waits since the previous call. */
  async waits(): Promise<MaxLatencies> {
    this.worker.postMessage('waits');
    const [waits] = (await once(this.worker, 'message')) as [MaxLatencies];
    return waits;
  }

  async stop(): Promise<void> {
    await this.worker.terminate();
  }
}

/** Delay between requests: short enough to detect a pause, long enough to add no load. */
const INTERVAL_MS = 1;

class RequestLoop {
  private longestMs = 0;
  private sinceMs = 0;
  private readonly client: LightClient;
  private readonly request: Request;

  constructor(client: LightClient, request: Request) {
    this.client = client;
    this.request = request;
  }

  async run(): Promise<never> {
    for (;;) {
      this.sinceMs = performance.now();
      await this.client.call(this.request);
      this.longestMs = Math.max(this.longestMs, performance.now() - this.sinceMs);
      this.sinceMs = Number.POSITIVE_INFINITY;
      await new Promise((resolve) => setTimeout(resolve, INTERVAL_MS));
    }
  }

  /** Includes the request in flight. */
  take(): number {
    const ms = Math.max(this.longestMs, performance.now() - this.sinceMs);
    this.longestMs = 0;
    return ms;
  }
}

async function main({ port, path }: { port: number; path: string }): Promise<void> {
  const data = new Uint8Array(10);
  const [reader, writer] = [
    new RequestLoop(await LightClient.open(port), { type: OpCode.exists, path, watch: false }),
    new RequestLoop(await LightClient.open(port), {
      type: OpCode.setData,
      path,
      data,
      version: -1,
    }),
  ];
  parentPort?.on('message', () => {
    parentPort?.postMessage({
      readMs: reader.take(),
      writeMs: writer.take(),
    } satisfies MaxLatencies);
  });
  parentPort?.postMessage('ready');
  await Promise.all([reader.run(), writer.run()]);
}

if (!isMainThread) await main(workerData);
