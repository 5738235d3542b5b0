/** Follows what a managed restore prints when boards fail, in network namespaces. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import { awaitStatus, SetupBoard } from '../../helpers/commands/setup-board.ts';
import { LateBoard, namespacesSkipReason } from '../../helpers/net/late-boards.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const skip = namespacesSkipReason() ?? false;
const SETTINGS = [
  'clientPortAddress',
  ...['tickTime=200', 'initLimit=50', 'syncLimit=10', 'maxSessionTimeout=2000'],
];
const SERVING = /Serving the restored/;
const RECOVER = / (recover --manage-services)/;
const CONFIRMATION = '--off 10.99.0.2,10.99.0.3 --yes';

test('with two boards dead, it names the recovery, or the way without data', {
  skip,
}, async (t) => {
  const { a, others, restore } = await formEnsemble(t);
  for (const board of others) await board.net.sh('ip link set eth0 down');
  const waiting = a.start(restore);
  const [, recover] = await waiting.waitFor(RECOVER, 40_000);
  await waiting.stop('SIGINT');
  const text = a.read();
  await a.succeeds(`${recover} ${CONFIRMATION}`);
  await a.succeeds(restore, SERVING);

  await a.server?.stop();
  fs.writeFileSync(a.file, text);
  for (const name of fs.readdirSync(a.path('data')))
    if (name !== 'myid') fs.rmSync(a.path(`data/${name}`), { recursive: true });
  await a.succeeds(await printedBy(a, restore, / (leave --local)/));
  await a.succeeds(restore, /read back and compared/);
  await awaitStatus(a, /^Healthy/);
});

test('with two new cards, it names the recovery', { skip }, async (t) => {
  const { a, others, restore } = await formEnsemble(t);
  for (const board of others) await board.server?.stop();
  await a.succeeds(`${await printedBy(a, restore, RECOVER)} ${CONFIRMATION}`);
  await awaitStatus(a, /^Healthy/);
});

test('after a blackout, it prints the command for the others again', { skip }, async (t) => {
  const { a, others, restore } = await formEnsemble(t);
  for (const board of others) await board.server?.stop();
  const interrupted = a.start(restore, {}, false);
  await interrupted.waitFor(/read back and compared/);
  await interrupted.stop();
  for (const board of [a, ...others]) await board.restart();
  const join = await printedBy(a, restore, / (restore --manage-services --join .* --yes)/);
  await Promise.all(others.map((board) => board.succeeds(join, SERVING)));
  await awaitStatus(a, /^Healthy/);
});

test('of several new cards, only the first takes the backup', { skip }, async (t) => {
  const { a, others, restore } = await formEnsemble(t);
  const [b] = others;
  for (const board of [a, ...others]) {
    await board.server?.stop();
    board.flash(...SETTINGS);
  }
  await a.succeeds(restore);
  await awaitStatus(a, /^Healthy/);
  await b.refuses(restore, ExitCode.rejected, / init on 10.99.0.1/);
  const { join } = await a.invite('init');
  await b.refuses(restore, ExitCode.rejected, / invite on 10.99.0.1/);
  await b.succeeds(join);
});

async function printedBy(board: SetupBoard, restore: string, command: RegExp): Promise<string> {
  const exit = await board.run(`${restore} --wait 5s`);
  assertExit(exit, ExitCode.unreachable, command);
  return command.exec(exit.output)?.[1] ?? assert.fail();
}

async function formEnsemble(t: TestContext) {
  const a = await boot(t, 1);
  const others = [await boot(t, 2, a.net), await boot(t, 3, a.net)] as const;
  const { join, program } = await a.invite('init');
  for (const board of others) {
    await board.succeeds(join);
    await program.waitFor(/has joined/);
  }
  await program.stop('SIGINT');
  const file = path.join(tempDir(), 'tree.backup');
  await a.succeeds(`backup ${file} --allow-same-disk`);
  return { a, others, restore: `restore ${file} --manage-services --yes` };
}

async function boot(t: TestContext, number: number, first?: LateBoard) {
  const net = await LateBoard.create(first);
  t.after(() => net.remove());
  await net.assignAddresses(number);
  const board = Object.assign(new SetupBoard([2181]), { net, address: `10.99.0.${number}` });
  board.flash(...SETTINGS);
  board.launch = (args, options) => net.picket(args, options?.env);
  return board;
}
