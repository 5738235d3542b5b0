/**
 * `npm run suite -- bench-unplug`: measures the write outage when a board fails, with a host agent
 * on each board and a supervisor that monitors their power. The failure kinds alternate within one
 * run, so that they are comparable.
 */
import { parseArgs } from 'node:util';
import { computeGap } from '../../../bench/failover-gap.ts';
import { awaitWrites, startWriters, WRITES_AFTER } from '../../../bench/failover-round.ts';
import { medianOf } from '../../../bench/results.ts';
import { until } from '../../../helpers/system/processes.ts';
import { SupervisedBoards } from './boards.ts';
import { namespacesSkipReason, rerunInNamespaces } from './namespaces.ts';

const HELP = `usage: npm run suite -- bench-unplug [--rounds N]
Times are milliseconds without an acknowledged write at the other boards; "before" is the longest
gap just before the failure: the machine's baseline.`;
const CLIENT_PORT = 2181;
const WAIT_MS = 60_000;
const LOAD = { writersPerServer: 4, dataBytes: 100 };

interface FailureKind {
  readonly name: string;
  readonly targetsLeader: boolean;
  readonly inject: (cluster: SupervisedBoards, sid: number) => void;
  readonly repair: (cluster: SupervisedBoards, sid: number) => Promise<void>;
}

/** A server that exits is restarted automatically. */
async function noRepair(): Promise<void> {}

const FAILURES: readonly FailureKind[] = [
  {
    name: "the leader's server is killed",
    targetsLeader: true,
    inject: (cluster, sid) => cluster.board(sid).signalServer('SIGKILL'),
    repair: noRepair,
  },
  {
    name: "the leader's board is unplugged",
    targetsLeader: true,
    inject: (cluster, sid) => cluster.unplug(sid),
    repair: (cluster, sid) => cluster.plug(sid),
  },
  {
    name: "the leader's server is stopped",
    targetsLeader: true,
    inject: (cluster, sid) => cluster.board(sid).signalServer('SIGSTOP'),
    repair: noRepair,
  },
  {
    name: "a follower's board is unplugged",
    targetsLeader: false,
    inject: (cluster, sid) => cluster.unplug(sid),
    repair: (cluster, sid) => cluster.plug(sid),
  },
];

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

async function measureGap(cluster: SupervisedBoards, failure: FailureKind) {
  const leader = await cluster.awaitEnsemble();
  const follower = cluster.boards.find(({ sid }) => sid !== leader)?.sid ?? 0;
  const sid = failure.targetsLeader ? leader : follower;
  const others = cluster.boards.filter((board) => board.sid !== sid);
  const servers = others.map(({ address: host }) => ({ host, port: CLIENT_PORT }));
  const connectString = servers.map(({ host, port }) => `${host}:${port}`).join(',');
  const writers = await startWriters(connectString, servers, LOAD);
  const fromMs = performance.now();
  failure.inject(cluster, sid);
  if (failure.targetsLeader) {
    await until('another leader', WAIT_MS, async () => {
      const modes = await Promise.all(others.map((board) => board.mode()));
      return modes.includes('leader');
    });
  }
  await awaitWrites(writers, failure.targetsLeader ? WRITES_AFTER : 10 * WRITES_AFTER);
  for (const writer of writers) writer.stop();
  await failure.repair(cluster, sid);
  return computeGap(writers, fromMs);
}

async function measure(rounds: number): Promise<void> {
  const cluster = await SupervisedBoards.start({ isServerExternal: true });
  const results = FAILURES.map((failure) => ({
    end: failure,
    gaps: [] as ReturnType<typeof computeGap>[],
  }));
  for (let round = 1; round <= rounds; round += 1) {
    for (const { end: failure, gaps } of results) {
      const gap = await measureGap(cluster, failure);
      gaps.push(gap);
      print(`${round}/${rounds} ${failure.name}: ${gap.anyMs.toFixed(1)} ms`);
    }
  }
  await cluster.stop();
  print(`\n${'ms without a write'.padEnd(34)}  median     min     max  before  errors`);
  for (const { end: failure, gaps } of results) {
    const anyMs = gaps.map((gap) => gap.anyMs).sort((a, b) => a - b);
    const beforeMs = gaps.map((gap) => gap.beforeMs).sort((a, b) => a - b);
    const times = [medianOf(anyMs), anyMs[0], anyMs.at(-1), medianOf(beforeMs)];
    const columns = times.map((ms) => (ms ?? Number.NaN).toFixed(1).padStart(8)).join('');
    const errors = gaps.reduce((sum, gap) => sum + gap.errors, 0);
    print(`${failure.name.padEnd(34)}${columns}${String(errors).padStart(8)}`);
  }
}

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '20' },
    help: { type: 'boolean', default: false },
  },
});
const missingReason = namespacesSkipReason();
if (values.help) print(HELP);
else if (missingReason !== undefined) {
  print(`missing requirement: ${missingReason}`);
  process.exitCode = 1;
} else {
  const code = await rerunInNamespaces(import.meta.filename, process.argv.slice(2));
  if (code === null) await measure(Number(values.rounds));
  process.exit(code ?? 0);
}
