/**
 * `npm run suite -- bench-library [--rounds N --seconds S]`: the bundled library beside
 * node-zookeeper-client and Curator, on one server. The clients take turns, so that a change in the
 * machine's load affects both. Prints the table of docs/reference/benchmarks.md.
 */
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { createClient } from 'node-zookeeper-client';
import { importLibrary } from '../helpers/clients/package-exports.ts';
import { softwareMissing } from '../helpers/interop/software.ts';
import { PicketEnsemble, REPO_DIR } from '../helpers/servers/picket.ts';
import { run } from '../helpers/system/processes.ts';
import { CONTENDERS, LockClients } from './lock-clients.ts';
import { cpuSeconds } from './process-usage.ts';
import { useScratchDirectory } from './scratch.ts';
import { formatRounds } from './table.ts';

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '5' }, seconds: { type: 'string', default: '2' } },
});
const ROUNDS = Number(values.rounds);
const ROUND_MS = Math.ceil(1000 * Number(values.seconds));
if (!Number.isInteger(ROUNDS) || ROUNDS < 1 || !(ROUND_MS > 0)) {
  throw new Error('--rounds must be a positive integer, and --seconds a positive number');
}
const OUTSTANDING = 256;
const PATH = '/bench';
const DATA = Buffer.alloc(100, 'x');

/** Runs one round, and resolves to its figure and the client's CPU time per operation. */
type Round = () => Promise<{ figure: number; cpuMicros: number }>;
/** Starts one operation. A callback, so that node-zookeeper-client pays for no promise. */
type Operation = (done: (error?: unknown) => void) => void;

function throughput(work: () => Promise<number>, pid = process.pid): Round {
  return async () => {
    const [startMs, startCpu] = [performance.now(), cpuSeconds([pid])];
    const count = await work();
    const figure = (1000 * count) / (performance.now() - startMs);
    return { figure, cpuMicros: (1e6 * (cpuSeconds([pid]) - startCpu)) / count };
  };
}

/** Keeps `OUTSTANDING` operations in flight for one round. */
function pipelined(operation: Operation): Round {
  return throughput(async () => {
    const endMs = performance.now() + ROUND_MS;
    let count = 0;
    const repeat = () =>
      new Promise<void>((resolve, reject) => {
        const done = (error?: unknown): void => {
          count += 1;
          if (error) reject(error);
          else if (performance.now() < endMs) operation(done);
          else resolve();
        };
        operation(done);
      });
    await Promise.all(Array.from({ length: OUTSTANDING }, repeat));
    return count;
  });
}

function promised(call: () => Promise<unknown>): Operation {
  return (done) => void call().then(() => done(), done);
}

function importTime(name: string): Round {
  const program = `
    const [startMs, startCpu] = [performance.now(), process.cpuUsage()];
    await import('${name}');
    const [figure, { user, system }] = [performance.now() - startMs, process.cpuUsage(startCpu)];
    console.log(JSON.stringify({ figure, cpuMicros: user + system }));`;
  const args = ['--input-type=module', '-e', program];
  return async () => JSON.parse(await run(process.execPath, args, { cwd: REPO_DIR }));
}

const cpuLines: string[] = [];

async function compare(name: string, ours: Round, theirs: Round): Promise<void> {
  const results: Record<'ours' | 'theirs', Awaited<ReturnType<Round>>>[] = [];
  for (let round = 0; round <= ROUNDS; round += 1) {
    results.push({ ours: await ours(), theirs: await theirs() });
  }
  // The first round is the warm-up.
  const measured = results.slice(1);
  const cell = (pick: (round: (typeof measured)[number]) => number): string =>
    formatRounds(measured.map(pick), ROUNDS);
  const cells = [
    cell((it) => it.ours.figure),
    cell((it) => it.theirs.figure),
    cell((it) => it.ours.figure / it.theirs.figure),
  ];
  process.stdout.write(`| ${[name, ...cells].join(' | ')} |\n`);
  const cpu = [cell((it) => it.ours.cpuMicros), cell((it) => it.theirs.cpuMicros)];
  cpuLines.push(`  ${name}: ${cpu.join(' and ')}\n`);
}

const missing = softwareMissing(['curator']);
if (missing !== undefined) throw new Error(missing);
useScratchDirectory();
const { connect } = await importLibrary();
const ensemble = await PicketEnsemble.start(1, { tickTimeMs: 2000, nodeFlags: [] });
const servers = ensemble.connectString;
const zk = await connect(servers);
const other = createClient(servers);
try {
  other.connect();
  await once(other, 'connected');
  await zk.create(PATH, DATA);
  process.stdout.write('| Measurement | `picket-zk` | Other client | Ratio |\n|---|--:|--:|--:|\n');
  await compare(
    'Reads per second, compared with node-zookeeper-client',
    pipelined(promised(() => zk.get(PATH))),
    pipelined((done) => other.getData(PATH, undefined, done)),
  );
  await compare(
    'Writes per second, compared with node-zookeeper-client',
    pipelined(promised(() => zk.set(PATH, DATA))),
    pipelined((done) => other.setData(PATH, DATA, -1, done)),
  );
  const [library, curator] = [
    await LockClients.library(servers, REPO_DIR),
    await LockClients.curator(servers),
  ];
  await compare(
    'Lock handovers per second, compared with Curator',
    throughput(() => library.run(CONTENDERS, ROUND_MS), library.pid),
    throughput(() => curator.run(CONTENDERS, ROUND_MS), curator.pid),
  );
  await Promise.all([library.stop(), curator.stop()]);
  await compare(
    'Import time in ms, compared with node-zookeeper-client',
    importTime('picket-zk'),
    importTime('node-zookeeper-client'),
  );
  process.stdout.write(`\nThe clients' CPU time per operation, in µs:\n${cpuLines.join('')}`);
} finally {
  other.close();
  await zk.close();
  await ensemble.stop();
}
