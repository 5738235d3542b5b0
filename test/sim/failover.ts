/**
 * Stops one leader after another in an otherwise fault-free simulation, and measures the write
 * outage on the other boards. In virtual time the outage consists only of messages, flushes and
 * timers, so any wait for a timer stands out.
 */
import { OpCode } from '../../node/core/request/op-code.ts';
import { ClientHistory } from '../../node/tools/lab/clients/history.ts';
import { SimEnsemble } from './ensemble.ts';
import { generatePlan } from './plan.ts';
import type { SimBoard } from './world/sim-board.ts';
import { SimClient } from './world/sim-client.ts';

export type StopKind = 'kill' | 'stop' | 'transfer' | 'failStop' | 'freeze';

export interface FailoverGap {
  readonly end: StopKind;
  /** The longest wait of any writer. */
  readonly waitedMs: number;
  /** Connections that writers lost. */
  readonly losses: number;
  readonly trace: readonly string[];
}

const LIMIT_MS = 120_000;
/** Writes per writer that count as progress. */
const WRITES = 20;
const TRACE_LINES = 400;

class Writer {
  readonly client: SimClient;
  count = 0;
  waitedMs = 0;
  private lastMs: number;

  constructor(ensemble: SimEnsemble, board: SimBoard, index: number, history: ClientHistory) {
    const { time, network } = ensemble;
    this.lastMs = time.nowMs;
    this.client = new SimClient({
      name: `writer ${index}`,
      address: `10.0.1.${index}`,
      time,
      network,
      prng: ensemble.clientPrng(index),
      servers: [board.host.address],
      timeoutMs: 30_000,
      history,
      onIdle: (client) => this.next(client, time.nowMs),
    });
    this.client.start();
  }

  /** Counts waits from now on. */
  reset(): void {
    this.waitedMs = 0;
  }

  private next(client: SimClient, nowMs: number): void {
    if (client.pending > 0) return;
    this.waitedMs = Math.max(this.waitedMs, nowMs - this.lastMs);
    this.lastMs = nowMs;
    this.count += 1;
    client.request({ type: OpCode.setData, path: '/', data: Buffer.from('x'), version: -1 });
  }
}

/** Runs one failover for each of `stopKinds`, in the same ensemble. */
export async function measureFailovers(
  seed: number,
  stopKinds: readonly StopKind[],
  settings: { readonly participants: number; readonly diskLatencyMaxMs: number },
): Promise<FailoverGap[]> {
  const plan = {
    ...generatePlan(seed),
    ...settings,
    observers: 0,
    tickTimeMs: 2000,
    delayMaxMs: 1,
    lateOneIn: 0,
    segmentBytes: 1_048_576,
    faults: [],
  };
  const ensemble = new SimEnsemble({
    plan,
    linesMax: TRACE_LINES,
    echo: null,
    onStarted: () => undefined,
    onHalted: () => undefined,
    hooks: () => ({}),
  });
  for (const board of ensemble.boards) board.start();
  const gaps: FailoverGap[] = [];
  for (const stopKind of stopKinds)
    gaps.push(await measureFailover(ensemble, stopKind, gaps.length));
  return gaps;
}

async function measureFailover(
  ensemble: SimEnsemble,
  stopKind: StopKind,
  round: number,
): Promise<FailoverGap> {
  const { boards, log } = ensemble;
  await runUntil(ensemble, () => boards.every(({ isServing }) => isServing));
  const { leader } = ensemble;
  if (leader === undefined) throw new Error('all boards are serving, but there is no leader');
  const history = new ClientHistory();
  const survivors = boards.filter((board) => board !== leader);
  const writers = survivors.map(
    (board, i) => new Writer(ensemble, board, 10 * (round + 1) + i, history),
  );
  const awaitWrites = async (): Promise<void> => {
    const targetCounts = writers.map(({ count }) => count + WRITES);
    await runUntil(ensemble, () =>
      writers.every(({ count }, i) => count >= (targetCounts[i] ?? 0)),
    );
  };
  await awaitWrites();
  for (const writer of writers) writer.reset();
  if (stopKind === 'transfer') leader.transferLeadership();
  else leader[stopKind]();
  await runUntil(ensemble, () => survivors.some((board) => board.peer?.role === 'leading'));
  await awaitWrites();
  const trace = [...log.lines];
  const waitedMs = Math.max(...writers.map((writer) => writer.waitedMs));
  const losses = history.losses.length;
  for (const { client } of writers) client.stop();
  leader.thaw();
  leader.start();
  return { end: stopKind, waitedMs, losses, trace };
}

async function runUntil({ time }: SimEnsemble, condition: () => boolean): Promise<void> {
  const endMs = time.nowMs + LIMIT_MS;
  while (!condition()) {
    if (time.runNext(endMs)) await null;
    else {
      // A server's start and stop use promises; let them settle.
      await new Promise((resolve) => setImmediate(resolve));
      if (!time.runNext(endMs)) throw new Error(`the condition was not met within ${LIMIT_MS} ms`);
    }
  }
}
