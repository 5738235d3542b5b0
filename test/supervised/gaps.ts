/**
 * `npm run suite -- bench-unplug`: measures the write outage when a board fails, with a host agent
 * on each board and a supervisor that monitors their power. The failure kinds alternate within one
 * run, so that they are comparable.
 */
import { parseArgs } from 'node:util';
import { gapOf } from '../bench/failover-gap.ts';
import { haveWritten, startWriters, WRITES_AFTER } from '../bench/failover-round.ts';
import { medianOf } from '../bench/results.ts';
import { until } from '../helpers/system/processes.ts';
import { SupervisedBoards } from './boards.ts';
import { enter, missing } from './namespaces.ts';

const HELP = `usage: npm run suite -- bench-unplug [--rounds N]
Times are milliseconds without an acknowledged write at the other boards; "before" is the longest
gap just before the failure: the machine's baseline.`;
const CLIENT_PORT = 2181;
const WAIT_MS = 60_000;
const LOAD = { writersPerServer: 4, dataBytes: 100 };

interface FailureKind {
  readonly name: string;
  readonly isOfLeader: boolean;
  readonly happens: (all: SupervisedBoards, sid: number) => void;
  readonly isOver: (all: SupervisedBoards, sid: number) => Promise<void>;
}

/** A server that exits is restarted automatically. */
async function nothing(): Promise<void> {}

const FAILURES: readonly FailureKind[] = [
  {
    name: "the leader's server is killed",
    isOfLeader: true,
    happens: (all, sid) => all.board(sid).signalPeer('SIGKILL'),
    isOver: nothing,
  },
  {
    name: "the leader's board is unplugged",
    isOfLeader: true,
    happens: (all, sid) => all.unplug(sid),
    isOver: (all, sid) => all.plug(sid),
  },
  {
    name: "the leader's server is stopped",
    isOfLeader: true,
    happens: (all, sid) => all.board(sid).signalPeer('SIGSTOP'),
    isOver: nothing,
  },
  {
    name: "a follower's board is unplugged",
    isOfLeader: false,
    happens: (all, sid) => all.unplug(sid),
    isOver: (all, sid) => all.plug(sid),
  },
];

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

async function gapAfter(all: SupervisedBoards, end: FailureKind) {
  const leader = await all.together();
  const follower = all.boards.find(({ sid }) => sid !== leader)?.sid ?? 0;
  const sid = end.isOfLeader ? leader : follower;
  const others = all.boards.filter((board) => board.sid !== sid);
  const servers = others.map(({ address: host }) => ({ host, port: CLIENT_PORT }));
  const connectString = servers.map(({ host, port }) => `${host}:${port}`).join(',');
  const writers = await startWriters(connectString, servers, LOAD);
  const fromMs = performance.now();
  end.happens(all, sid);
  if (end.isOfLeader) {
    await until('another leader', WAIT_MS, async () => {
      const modes = await Promise.all(others.map((board) => board.mode()));
      return modes.includes('leader');
    });
  }
  await haveWritten(writers, end.isOfLeader ? WRITES_AFTER : 10 * WRITES_AFTER);
  for (const writer of writers) writer.stop();
  await end.isOver(all, sid);
  return gapOf(writers, fromMs);
}

async function measure(rounds: number): Promise<void> {
  const all = await SupervisedBoards.start({ hasOwnPeer: true });
  const results = FAILURES.map((end) => ({ end, gaps: [] as ReturnType<typeof gapOf>[] }));
  for (let round = 1; round <= rounds; round += 1) {
    for (const { end, gaps } of results) {
      const gap = await gapAfter(all, end);
      gaps.push(gap);
      print(`${round}/${rounds} ${end.name}: ${gap.anyMs.toFixed(1)} ms`);
    }
  }
  await all.stop();
  print(`\n${'ms without a write'.padEnd(34)}  median     min     max  before  errors`);
  for (const { end, gaps } of results) {
    const anyMs = gaps.map((gap) => gap.anyMs).sort((a, b) => a - b);
    const beforeMs = gaps.map((gap) => gap.beforeMs).sort((a, b) => a - b);
    const times = [medianOf(anyMs), anyMs[0], anyMs.at(-1), medianOf(beforeMs)];
    const shown = times.map((ms) => (ms ?? Number.NaN).toFixed(1).padStart(8)).join('');
    const errors = gaps.reduce((sum, gap) => sum + gap.errors, 0);
    print(`${end.name.padEnd(34)}${shown}${String(errors).padStart(8)}`);
  }
}

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '20' },
    help: { type: 'boolean', default: false },
  },
});
const lack = missing();
if (values.help) print(HELP);
else if (lack !== undefined) {
  print(`missing requirement: ${lack}`);
  process.exitCode = 1;
} else {
  const code = await enter(import.meta.filename, process.argv.slice(2));
  if (code === null) await measure(Number(values.rounds));
  process.exit(code ?? 0);
}
