/**
 * `npm run demo`: three simulated boards, each with a server and a host agent, and the supervisor's
 * firmware on a simulated chip. The leader loses power while clients write; afterwards the user can
 * unplug boards interactively.
 */
import path from 'node:path';
import readline from 'node:readline/promises';
import { gapOf } from '../bench/failover-gap.ts';
import { haveWritten, startWriters, WRITES_AFTER } from '../bench/failover-round.ts';
import type { FailoverWriter } from '../bench/failover-writer.ts';
import { REPO_DIR } from '../helpers/servers/picket.ts';
import { Program, until } from '../helpers/system/processes.ts';
import { type SupervisedBoard, SupervisedBoards } from './boards.ts';
import { enter, missing } from './namespaces.ts';

const MAIN = path.join(REPO_DIR, 'dist/node/cli/main.js');
const CLIENT_PORT = 2181;
const WAIT_MS = 60_000;
const LOAD = { writersPerServer: 2, dataBytes: 100 };
/** The kind of the supervisor's message for a power loss. */
const FELL = 17;

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

async function status(all: SupervisedBoards): Promise<void> {
  const servers = all.boards.filter(({ isPlugged }) => isPlugged);
  const hosts = servers.map(({ address }) => `${address}:${CLIENT_PORT}`).join(',');
  const asked = new Program(process.execPath, [MAIN, 'status', '--server', hosts]);
  await asked.ended;
  print(`\n$ picket status\n${asked.output}`);
}

async function writeAt(boards: readonly SupervisedBoard[]): Promise<readonly FailoverWriter[]> {
  const servers = boards.map(({ address: host }) => ({ host, port: CLIENT_PORT }));
  const connectString = servers.map(({ host, port }) => `${host}:${port}`).join(',');
  return await startWriters(connectString, servers, LOAD);
}

/** Unplugs the leader's board while clients write, and prints the result. */
async function loseLeader(all: SupervisedBoards): Promise<void> {
  const leader = await all.together();
  const others = all.boards.filter(({ sid }) => sid !== leader);
  const writers = await writeAt(others);
  print(`Clients write to the other boards. Now the leader, board ${leader}, loses power.`);
  const fromMs = performance.now();
  all.supervisor.on('said', ({ items: [, kind, , count, board] }) => {
    if (kind !== FELL || count !== 0 || board !== leader) return;
    print(
      `The supervisor reports that board ${board} lost power. A host agent sends its dying gasp.`,
    );
  });
  all.unplug(leader);
  await until('another leader', WAIT_MS, async () => {
    return (await Promise.all(others.map((board) => board.mode()))).includes('leader');
  });
  await haveWritten(writers, WRITES_AFTER);
  for (const writer of writers) writer.stop();
  const { anyMs, errors } = gapOf(writers, fromMs);
  print(`Clients could not write for ${anyMs.toFixed(0)} ms, and saw ${errors} errors.`);
  await status(all);
  print(`Board ${leader} has power again.`);
  await all.plug(leader);
  await all.together();
  await status(all);
}

async function play(all: SupervisedBoards): Promise<void> {
  const sids = all.boards.map(({ sid }) => sid).join(', ');
  print(`Your turn. ${sids}: unplug that board, or plug it back in. s: status. q: quit.`);
  const input = readline.createInterface({ input: process.stdin, output: process.stdout });
  input.setPrompt('> ');
  input.prompt();
  for await (const line of input) {
    const board = all.boards.find(({ sid }) => `${sid}` === line.trim());
    if (line.trim() === 'q') break;
    if (board?.isPlugged === true) {
      all.unplug(board.sid);
      print(`board ${board.sid} has no power`);
    } else if (board !== undefined) {
      await all.plug(board.sid);
      print(`board ${board.sid} has power, and its host agent is starting the server`);
    } else if (line.trim() === 's') await status(all);
    else print(`${sids}, s or q`);
    input.prompt();
  }
  input.close();
}

async function show(): Promise<void> {
  print('Starting three boards, each with a host agent and a server, and one supervisor ...');
  const all = await SupervisedBoards.start();
  await status(all);
  await loseLeader(all);
  if (process.stdin.isTTY) await play(all);
  await all.stop();
}

const lack = missing();
if (lack !== undefined) {
  print(`Missing requirement: ${lack}`);
  process.exitCode = 1;
} else {
  const code = await enter(import.meta.filename, []);
  if (code === null) await show();
  process.exit(code ?? 0);
}
