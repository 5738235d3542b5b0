/**
 * Measures the write pause on the surviving boards when the leader's cable is pulled, with default
 * settings. Each writer keeps one write in flight and records its longest wait.
 */
import { computeGap } from '../../../bench/failover-gap.ts';
import { awaitWrites, startWriters, WRITES_AFTER } from '../../../bench/failover-round.ts';
import { medianOf } from '../../../bench/results.ts';
import { until } from '../../../helpers/system/processes.ts';
import { findLeader } from './lab-nemesis.ts';
import type { LabRun } from './lab-run.ts';

const WAIT_MS = 60_000;
const LOAD = { writersPerServer: 1, dataBytes: 1 };

export async function measureGaps(run: LabRun, rounds: number): Promise<string> {
  await run.begin();
  const gapsMs: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const leader = await until('all servers to serve under one leader', WAIT_MS, async () => {
      const reports = await Promise.all(run.boards.map((board) => board.report()));
      return reports.every((report) => report !== undefined) && (await findLeader(run.boards));
    });
    const survivors = run.boards.filter((board) => board !== leader);
    const servers = survivors.map(({ local }) => local.client);
    const connectString = servers.map(({ host, port }) => `${host}:${port}`).join(',');
    const writers = await startWriters(connectString, servers, LOAD);
    try {
      const fromMs = performance.now();
      const cableFault = await run.lab.inject({ kind: 'cable', sids: [leader.sid] });
      await awaitWrites(writers, WRITES_AFTER);
      gapsMs.push(...writers.map((writer) => computeGap([writer], fromMs).worstMs));
      await cableFault.undo();
    } finally {
      for (const writer of writers) writer.stop();
    }
  }
  gapsMs.sort((a, b) => a - b);
  const gapsText = gapsMs.map((ms) => ms.toFixed(0)).join(' ');
  const medianMs = (medianOf(gapsMs) ?? 0).toFixed(0);
  return `waits after the leader's cable was pulled, median ${medianMs} ms, all: ${gapsText}`;
}
