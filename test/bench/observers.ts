/**
 * `npm run suite -- bench-observers`: how read throughput grows with observers. Each server is
 * limited to a tenth of a core, so that the servers are the bottleneck and not this machine.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { STABLE_LEADER } from '../helpers/servers/picket.ts';
import { cgroupsMissing, withCpuLimit } from './cgroup.ts';
import { log, parsePositive, parseRounds, print, runMain } from './command-line.ts';
import { replaceBlock, rewritePage } from './docs-page.ts';
import { PicketBuild } from './picket-build.ts';
import { describeMachine, medianOf, PICKET_KIND } from './results.ts';
import { useScratchDirectory } from './scratch.ts';
import { type RunningServers, SERVERS, withServers } from './server-kind.ts';
import { describeRounds, formatNumber, formatRounds, toMarkdown } from './table.ts';
import { runChecked, withDriver } from './tests.ts';
import { picketKind } from './zookeeper-kinds.ts';

const HELP = `usage: npm run suite -- bench-observers [options]
  --rounds N   (default 5)
  --seconds N  measurement time (default 3)
  --node FILE  Picket's Node.js (default: the packaged one)
  --docs       update the table in the manual`;

const OBSERVER_COUNTS = [0, 2, 6];
const CORES = 0.1;
const CLIENTS_PER_SERVER = 6;
const OUTSTANDING = 16;
/** Between the start of the CPU limit and the start of the measurement. */
const SETTLE_MS = 1000;

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      rounds: { type: 'string', default: '5' },
      seconds: { type: 'string', default: '3' },
      node: { type: 'string' },
      docs: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return print(HELP);
  const [rounds, seconds] = [parseRounds(values.rounds), parsePositive('seconds', values.seconds)];
  const skipReason = cgroupsMissing();
  if (skipReason !== undefined) throw new Error(skipReason);

  useScratchDirectory();
  const build = await PicketBuild.current(values.node);
  // Nine servers that warm up on a small machine must not take each other for dead.
  const kind = picketKind(PICKET_KIND, build, STABLE_LEADER);
  const times = { warmupMs: kind.warmupSeconds * 1000, durationMs: seconds * 1000 };
  const samples = new Map(OBSERVER_COUNTS.map((observers) => [observers, [] as number[]]));
  for (let round = 1; round <= rounds; round += 1) {
    for (const [observers, rates] of samples) {
      await withServers([() => kind.launch({ observers })], async ([servers]) => {
        if (servers !== undefined) rates.push(await measureReads(servers, times));
      });
      log(`round ${round}, ${observers} observers: ${formatNumber(rates.at(-1) ?? 0)} reads/s`);
    }
  }

  const base = medianOf(samples.get(0) ?? []) ?? Number.NaN;
  const rows = [...samples].map(([observers, rates]) => {
    const ratio = formatNumber((medianOf(rates) ?? Number.NaN) / base);
    return [`${observers}`, `${SERVERS + observers}`, formatRounds(rates, rounds), ratio];
  });
  const report = [
    'Observers serve reads without voting. Each server, voter or observer, has a tenth of a core ' +
      `and ${CLIENTS_PER_SERVER} clients with ${OUTSTANDING} outstanding reads each.`,
    toMarkdown([['Observers', 'Servers', 'Reads per second', 'Ratio'], ...rows]),
    `${describeRounds(rounds)} of ${seconds} s, after ${kind.warmupSeconds} s without the limit, ` +
      `with Picket ${build.version} on one machine: ${describeMachine(build.nodeVersion)}.`,
  ].join('\n\n');
  print(`\n${report}`);
  if (!values.docs) return;
  const section = `## Scaling reads with observers\n\n${report}`;
  rewritePage((page) => replaceBlock(page, 'npm run suite -- bench-observers --docs', section));
}

/**
 * The warm-up and the measurement share their connections. After new ones, V8's background threads
 * take up to a third of the CPU limit, and their share varies between runs.
 */
async function measureReads(
  servers: RunningServers,
  { warmupMs, durationMs }: { readonly warmupMs: number; readonly durationMs: number },
): Promise<number> {
  const { pids } = servers;
  const connections = CLIENTS_PER_SERVER * pids.length;
  const work = { workload: 'read', connections, outstanding: OUTSTANDING, rate: null } as const;
  const context = { servers, durationMs, warmupMs: warmupMs + SETTLE_MS };
  const result = await withDriver(context, work, async (driver) => {
    const run = runChecked(driver);
    await Promise.race([run, delay(warmupMs)]);
    return withCpuLimit(pids, CORES, () => run);
  });
  return result?.perSecond ?? Number.NaN;
}

await runMain(main);
