/**
 * Measures the write pause on the surviving boards when the leader's cable is pulled, with default
 * settings. Each writer keeps one write in flight and records its longest wait.
 */
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { until } from '../../../helpers/system/processes.ts';
import type { SimClient } from '../../../sim/world/sim-client.ts';
import type { LabBoard } from './lab-board.ts';
import { findLeader } from './lab-nemesis.ts';
import type { LabRun } from './lab-run.ts';

const WAIT_MS = 60_000;
/** The number of writes per writer that confirms a working ensemble. */
const WRITES = 200;

export async function measureGaps(run: LabRun, rounds: number): Promise<string> {
  await run.begin();
  const gapsMs: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const leader = await until('all servers to serve under one leader', WAIT_MS, async () => {
      const reports = await Promise.all(run.boards.map((board) => board.report()));
      return reports.every((report) => report !== undefined) && (await findLeader(run.boards));
    });
    const survivors = run.boards.filter((board) => board !== leader);
    const writers = survivors.map((board, index) => new GapWriter(run, 10 * round + index, board));
    await awaitWrites(writers);
    for (const writer of writers) writer.longestMs = 0;
    const cableFault = await run.lab.inject({ kind: 'cable', sids: [leader.sid] });
    await awaitWrites(writers);
    await cableFault.undo();
    for (const writer of writers) {
      gapsMs.push(writer.longestMs);
      writer.client.stop();
    }
  }
  gapsMs.sort((a, b) => a - b);
  const median = gapsMs[Math.floor(gapsMs.length / 2)] ?? 0;
  const gapsText = gapsMs.map((ms) => ms.toFixed(0)).join(' ');
  const medianMs = median.toFixed(0);
  return `waits after the leader's cable was pulled, median ${medianMs} ms, all: ${gapsText}`;
}

async function awaitWrites(writers: readonly GapWriter[]): Promise<void> {
  const targetCounts = writers.map((writer) => writer.acknowledged + WRITES);
  await until('writes', WAIT_MS, () =>
    writers.every(({ acknowledged }, index) => acknowledged >= (targetCounts[index] ?? 0)),
  );
}

class GapWriter {
  readonly client: SimClient;
  acknowledged = 0;
  longestMs = 0;
  private readonly run: LabRun;
  private lastMs: number;

  constructor(run: LabRun, index: number, board: LabBoard) {
    this.run = run;
    this.lastMs = run.time.nowMs;
    this.client = run.client(index, [board], (client) => this.next(client));
    this.client.start();
  }

  private next(client: SimClient): void {
    if (client.pending > 0) return;
    const { nowMs } = this.run.time;
    this.longestMs = Math.max(this.longestMs, nowMs - this.lastMs);
    this.lastMs = nowMs;
    this.acknowledged += 1;
    client.request({ type: OpCode.setData, path: '/', data: Buffer.from('x'), version: -1 });
  }
}
