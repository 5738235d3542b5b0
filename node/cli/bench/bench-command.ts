/**
 * `picket bench`: measures how fast a cluster is. Puts load on a running ensemble, Picket's or
 * ZooKeeper's, and prints how many operations a second it took and how long each lasted. It works
 * below a znode of its own, which it removes at the end, also after Ctrl-C.
 */

import { formatHostPort, type HostPort, parseConnectString } from '../../client/connect-string.ts';
import { printableLines } from '../../core/printable.ts';
import { systemTimers } from '../../net/system-clock.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { ownCommand } from '../invocation.ts';
import { answeringServers } from './answering-servers.ts';
import { HEADING, jsonOf, lineOf, type Measured, remarkOn } from './bench-report.ts';
import { BenchTree } from './bench-tree.ts';
import { prepare, WORKLOADS, type Work, type Workload } from './workloads.ts';

const PROGRESS_MS = 250;
const WARMUP_MS_MAX = 1000;
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

export interface BenchOptions {
  readonly server: string;
  readonly connections: number;
  readonly outstanding: number;
  readonly size: number;
  readonly duration: number;
  /** Requests a second; without it, as many as the servers take. */
  readonly rate?: number;
  readonly json: boolean;
}

/** Resolves to the exit code. `names` chooses among the workloads; none means all. */
export async function runBench(names: readonly string[], options: BenchOptions): Promise<number> {
  const unknown = names.find((name) => !isWorkload(name));
  if (unknown !== undefined) {
    say(`there is no load '${unknown}'; choose among ${Object.keys(WORKLOADS).join(', ')}`);
    return ExitCode.invalidInvocation;
  }
  let hosts: readonly HostPort[];
  try {
    ({ hosts } = parseConnectString(options.server));
  } catch (error) {
    say(messageOf(error));
    return ExitCode.invalidInvocation;
  }
  const workloads = (names.length === 0 ? Object.keys(WORKLOADS) : names).filter(isWorkload);
  const stopping = new AbortController();
  const stop = (): void => stopping.abort();
  for (const signal of SIGNALS) process.once(signal, stop);
  try {
    return await measureAll(workloads, hosts, options, stopping.signal);
  } catch (error) {
    say(messageOf(error));
    return ExitCode.unexpected;
  } finally {
    for (const signal of SIGNALS) process.off(signal, stop);
  }
}

async function measureAll(
  workloads: readonly Workload[],
  hosts: readonly HostPort[],
  options: BenchOptions,
  stopping: AbortSignal,
): Promise<number> {
  const { servers, problems } = await answeringServers(hosts);
  for (const problem of problems) say(`without ${problem}`);
  if (servers.length === 0) throw new Error(`no server of ${options.server} takes a session`);
  const work = workOf(options, servers);
  const print = options.json
    ? () => undefined
    : (line: string) => process.stdout.write(`${line}\n`);
  const names = servers.map(formatHostPort);
  const rate = work.rate === null ? 'as many requests as there can be' : `${work.rate} requests/s`;
  print(
    `${names.join(', ')}: ${work.connections} connections, up to ${work.outstanding} requests ` +
      `outstanding on each, ${work.dataBytes} bytes of data, ${rate}\n\n${HEADING}`,
  );
  const all: Measured[] = [];
  const tree = await BenchTree.make(options.server);
  try {
    for (const workload of workloads) {
      if (stopping.aborted) break;
      const measured = await measure({ ...work, workload }, tree, stopping);
      all.push(measured);
      print(lineOf(measured));
    }
  } finally {
    await tree.remove().catch((error: Error) => {
      const remove = `${ownCommand()} cli -server ${names.join(',')} deleteall ${tree.root}`;
      say(`${error.message}; to remove what is left of the load: ${remove}`);
    });
  }
  for (const remark of all.map(remarkOn)) if (remark !== null) say(remark);
  if (options.json) process.stdout.write(`${jsonOf(names, work, all)}\n`);
  if (stopping.aborted) return ExitCode.ok;
  return all.some(({ result }) => result.latency.count === 0) ? ExitCode.unexpected : ExitCode.ok;
}

async function measure(work: Work, tree: BenchTree, stopping: AbortSignal): Promise<Measured> {
  const driver = await prepare(work, tree, systemTimers);
  const stop = (): void => driver.stop();
  stopping.addEventListener('abort', stop);
  const progress = process.stderr.isTTY
    ? setInterval(() => showProgress(`${work.workload}: ${driver.operations}`), PROGRESS_MS)
    : undefined;
  const before = performance.eventLoopUtilization();
  try {
    const result = await driver.run();
    const generatorBusy = performance.eventLoopUtilization(before).utilization;
    return { workload: work.workload, result, generatorBusy };
  } finally {
    clearInterval(progress);
    if (progress !== undefined) showProgress('');
    stopping.removeEventListener('abort', stop);
  }
}

function workOf(options: BenchOptions, servers: readonly HostPort[]): Omit<Work, 'workload'> {
  const { connections, outstanding, size, duration, rate } = options;
  const durationMs = duration * 1000;
  return {
    servers,
    connections,
    outstanding,
    dataBytes: size,
    durationMs,
    warmupMs: Math.min(WARMUP_MS_MAX, durationMs / 5),
    rate: rate ?? null,
  };
}

function isWorkload(name: string): name is Workload {
  return Object.hasOwn(WORKLOADS, name);
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function say(text: string): void {
  process.stderr.write(`picket bench: ${printableLines(text)}\n`);
}

/** Shows a line that the next one overwrites. */
function showProgress(text: string): void {
  process.stderr.write(`\r\u001b[K${text}`);
}
