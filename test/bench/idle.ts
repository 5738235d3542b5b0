/** Measures what servers cost while they have no clients. */
import { setTimeout } from 'node:timers/promises';
import type { FigureId } from './figures.ts';
import { proportionalMb, residentMb, startCpuMeter } from './process-usage.ts';
import { type RunningServers, SERVERS } from './server-kind.ts';

export interface IdleTimes {
  readonly settleSeconds: number;
  readonly seconds: number;
}

/** Servers with host agents yield the figures of a whole board, others those of a server. */
export async function measureIdle(
  { pids, agentPids }: RunningServers,
  { settleSeconds, seconds }: IdleTimes,
  record: (figure: FigureId, value: number) => void,
): Promise<void> {
  const all = [...pids, ...(agentPids ?? [])];
  await setTimeout(settleSeconds * 1000);
  const startMs = performance.now();
  const readCpuMs = startCpuMeter(all);
  await setTimeout(seconds * 1000);
  const cpuMsPerSecond = (readCpuMs() * 1000) / (performance.now() - startMs) / SERVERS;
  if (agentPids === undefined) {
    record('idle-cpu', cpuMsPerSecond);
    record('idle-rss', residentMb(pids));
  } else {
    record('idle-agent-cpu', cpuMsPerSecond);
    record('idle-agent-pss', proportionalMb(all) / SERVERS);
  }
}
