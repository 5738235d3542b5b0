/**
 * `npm run demo`: three simulated boards, each with a server and a host agent, and the supervisor's
 * firmware on a simulated chip. The leader loses power while clients write; afterwards the user can
 * unplug boards interactively.
 */
import readline from 'node:readline/promises';
import { computeGap } from '../../../bench/failover-gap.ts';
import { awaitWrites, startWriters, WRITES_AFTER } from '../../../bench/failover-round.ts';
import type { FailoverWriter } from '../../../bench/failover-writer.ts';
import { runPicket } from '../../../helpers/commands/run-picket.ts';
import { until } from '../../../helpers/system/processes.ts';
import { type SupervisedBoard, SupervisedBoards } from './boards.ts';
import { namespacesSkipReason, rerunInNamespaces } from './namespaces.ts';

const CLIENT_PORT = 2181;
const WAIT_MS = 60_000;
const LOAD = { writersPerServer: 2, dataBytes: 100 };
/** The message type with which the supervisor reports a power loss. */
const POWER_LOSS = 17;

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

async function printStatus(cluster: SupervisedBoards): Promise<void> {
  const servers = cluster.boards.filter(({ isPlugged }) => isPlugged);
  const hosts = servers.map(({ address }) => `${address}:${CLIENT_PORT}`).join(',');
  const { output } = await runPicket(['status', '--server', hosts]);
  print(`\n$ picket status\n${output}`);
}

async function startLoad(boards: readonly SupervisedBoard[]): Promise<readonly FailoverWriter[]> {
  const servers = boards.map(({ address: host }) => ({ host, port: CLIENT_PORT }));
  const connectString = servers.map(({ host, port }) => `${host}:${port}`).join(',');
  return await startWriters(connectString, servers, LOAD);
}

/** Unplugs the leader's board while clients write, and prints the result. */
async function unplugLeader(cluster: SupervisedBoards): Promise<void> {
  const leader = await cluster.awaitEnsemble();
  const others = cluster.boards.filter(({ sid }) => sid !== leader);
  const writers = await startLoad(others);
  print(`Clients write to the other boards. Now the leader, board ${leader}, loses power.`);
  const fromMs = performance.now();
  cluster.supervisor.on('said', ({ items: [, kind, , count, board] }) => {
    if (kind !== POWER_LOSS || count !== 0 || board !== leader) return;
    print(
      `The supervisor reports that board ${board} lost power. A host agent sends its dying gasp.`,
    );
  });
  cluster.unplug(leader);
  await until('another leader', WAIT_MS, async () => {
    return (await Promise.all(others.map((board) => board.mode()))).includes('leader');
  });
  await awaitWrites(writers, WRITES_AFTER);
  for (const writer of writers) writer.stop();
  const { anyMs, errors } = computeGap(writers, fromMs);
  print(`Clients could not write for ${anyMs.toFixed(0)} ms, and saw ${errors} errors.`);
  await printStatus(cluster);
  print(`Board ${leader} has power again.`);
  await cluster.plug(leader);
  await cluster.awaitEnsemble();
  await printStatus(cluster);
}

async function runInteractive(cluster: SupervisedBoards): Promise<void> {
  const sids = cluster.boards.map(({ sid }) => sid).join(', ');
  print(`Your turn. ${sids}: unplug that board, or plug it back in. s: status. q: quit.`);
  const input = readline.createInterface({ input: process.stdin, output: process.stdout });
  input.setPrompt('> ');
  input.prompt();
  for await (const line of input) {
    const board = cluster.boards.find(({ sid }) => `${sid}` === line.trim());
    if (line.trim() === 'q') break;
    if (board?.isPlugged === true) {
      cluster.unplug(board.sid);
      print(`board ${board.sid} has no power`);
    } else if (board !== undefined) {
      await cluster.plug(board.sid);
      print(`board ${board.sid} has power, and its host agent is starting the server`);
    } else if (line.trim() === 's') await printStatus(cluster);
    else print(`${sids}, s or q`);
    input.prompt();
  }
  input.close();
}

async function runDemo(): Promise<void> {
  print('Starting three boards, each with a host agent and a server, and one supervisor ...');
  const cluster = await SupervisedBoards.start();
  await printStatus(cluster);
  await unplugLeader(cluster);
  if (process.stdin.isTTY) await runInteractive(cluster);
  await cluster.stop();
}

const missingReason = namespacesSkipReason();
if (missingReason !== undefined) {
  print(`Missing requirement: ${missingReason}`);
  process.exitCode = 1;
} else {
  const code = await rerunInNamespaces(import.meta.filename, []);
  if (code === null) await runDemo();
  process.exit(code ?? 0);
}
