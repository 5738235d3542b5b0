/**
 * On an ensemble from `picket init`, `status`, `doctor` and the web UI show the same problem, and
 * the commands that `status` prints make it go away.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { afterEach, test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import type { Finding, Verdict } from '../../../node/core/boards/finding.ts';
import { withLogin } from '../../helpers/admin/admin-port.ts';
import { WebUiClient } from '../../helpers/admin/web-ui.ts';
import { LOGIN_MODULE } from '../../helpers/clients/login-client.ts';
import { asInstalled, runPicket } from '../../helpers/commands/run-picket.ts';
import {
  awaitStatus,
  form,
  type SetupBoard,
  threeBoards,
} from '../../helpers/commands/setup-board.ts';
import { picketStatus, statusJson } from '../../helpers/commands/status-command.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { isShortRun } from '../../helpers/runner/short-run.ts';
import { killAll, until } from '../../helpers/system/processes.ts';

const WAIT_MS = 40_000;
const NO_PROBLEM = /^Healthy(?!.*(Error|Warning):)/;
const webPorts = new Map<SetupBoard, number>();
const fullRunTest = isShortRun ? () => undefined : test;

afterEach(killAll);

async function start(...lines: string[]) {
  const boards = await threeBoards('tickTime=200', 'initLimit=100', 'syncLimit=50', ...lines);
  for (const board of boards) {
    const [port = 0] = await claimPorts(1);
    webPorts.set(board, port);
    board.set('admin.enableServer=true', `admin.serverPort=${port}`);
  }
  await (await form(...boards)).program.stop('SIGINT');
  return boards;
}

/** As the super user, or as a visitor. */
async function webVerdict(board: SetupBoard, isLoggedIn = true): Promise<Verdict> {
  const login = isLoggedIn ? withLogin(board.read('super-login').trim()) : {};
  return (await new WebUiClient(webPorts.get(board) ?? 0, login).get('boards')).health;
}

/** Waits until all three show the problem. Returns the commands below it in `status`. */
async function awaitProblem(board: SetupBoard, code: string, text: RegExp): Promise<string[]> {
  const find = (all: readonly Finding[]) =>
    all.find((it) => it.code === code && text.test(it.text));
  const verdict = await until(`${text} in the web UI`, WAIT_MS, async () => {
    const it = await webVerdict(board);
    if (find(it.findings) === undefined) return false;
    return (await awaitStatus(board, text)).startsWith(`${it.title}. ${it.text}`) && it;
  });
  assert.notEqual(verdict.severity, null);
  const { stdout } = await runPicket(['doctor', '--json', board.file]);
  const { findings } = JSON.parse(asInstalled(stdout));
  assert.equal(find(findings)?.remedy, find(verdict.findings)?.remedy, JSON.stringify(findings));
  return await printedCommands(board, text);
}

async function printedCommands(board: SetupBoard, text: RegExp): Promise<string[]> {
  const paragraphs = asInstalled((await picketStatus(board.clientPort)).stdout).split('\n\n');
  const problem = paragraphs.find((it) => text.test(it.replace(/\s+/g, ' ')));
  return problem?.match(/(?<=^ {4}(sudo )?picket ).*/gm) ?? [];
}

/** The command must name this board's file, which `succeeds` adds again. */
function paste(board: SetupBoard, command = '', more = '', input?: string): Promise<string> {
  assert.ok(command.endsWith(board.file), command);
  const line = command.replace(/( --config)? \S+$/, more);
  return board.succeeds(line, undefined, input === undefined ? {} : { input });
}

async function rejoin(board: SetupBoard, member: SetupBoard, [invite, join = '']: string[]) {
  const { host, secret, program } = await member.invite(invite);
  await paste(board, join.replace('HOST', host), '', secret);
  await program.stop('SIGINT');
  await board.assertHas('/kept');
}

fullRunTest('a full tree, a missing user, and a board that requires no login', async () => {
  const boards = await start('picket.tree.bytesMax=1048576');
  const [a, b, c] = boards;
  const client = await connect(`127.0.0.1:${a.clientPort}`);
  for (const size of [50_000, 500, 0]) {
    const create = () => client.create('/n', 'x'.repeat(size), { sequential: true });
    while (await create().catch(() => false));
  }
  await client.close();
  const [raise] = await awaitProblem(a, 'tree-full', /the tree uses/);
  const { state, code } = await statusJson(a.clientPort);
  assert.deepEqual([state, code], ['well', 0]);
  for (const board of boards) await paste(board, raise?.replace(a.file, board.file));
  await a.write('/fits');
  await awaitStatus(a, NO_PROBLEM);

  const input = 'a long password\n';
  for (const board of [a, b]) {
    const text = `Server { ${LOGIN_MODULE} user_ana="${input.trim()}"; };`;
    fs.writeFileSync(board.path('jaas.conf'), text, { mode: 0o600 });
    board.set(`picket.sasl.jaasFile=${board.path('jaas.conf')}`);
  }
  const [list, add] = await awaitProblem(c, 'settings-differ', /list of users .* on server 3/);
  assert.deepEqual((await webVerdict(c, false)).findings, []);
  assert.match(await paste(c, list), /ana is only in the JAAS file of servers 1 and 2/);
  await paste(c, add?.replace('NAME', 'ana'), '', input);
  await awaitStatus(a, NO_PROBLEM);

  for (const board of [a, b])
    await board.succeeds('config set enforce.auth.enabled=true enforce.auth.schemes=sasl');
  const [require] = await awaitProblem(a, 'settings-differ', /login required .* on server 3/);
  assert.doesNotMatch(JSON.stringify(await webVerdict(c, false)), /differ|login/);
  assert.doesNotMatch(await paste(c, require), /still differs/);
  await awaitStatus(a, NO_PROBLEM);
});

fullRunTest('a dead card, and a new one that serves alone', async () => {
  const [a, , c] = await start();
  await c.server?.stop();
  c.flash();
  await awaitStatus(a, /server 3 \S+ is offline/);
  const [, ...replace] = await printedCommands(a, /is offline/);
  await rejoin(
    c,
    a,
    replace.map((it) => it.replace('FILE', c.file)),
  );
  await awaitStatus(a, NO_PROBLEM);

  await c.server?.stop();
  c.flash();
  await c.restart();
  await c.write('/alone');
  const [leave, ...join] = await awaitProblem(a, 'members-differ', /server 3 \S+ runs standalone/);
  await paste(c, leave);
  await rejoin(c, a, join);
  await awaitStatus(a, NO_PROBLEM);
});

test('a lost quorum, a split brain, and a lost board that returns', async () => {
  const [a, b, c] = await start();
  for (const board of [b, c]) await board.server?.stop();
  const [recover] = await awaitProblem(a, 'not-serving', /the quorum is lost/);
  await paste(a, recover, ' --yes --off server.2,server.3');
  await awaitStatus(a, NO_PROBLEM);

  await a.server?.stop();
  await Promise.all([b.restart(), c.restart()]);
  await b.write('/split');
  await a.restart();
  await awaitProblem(a, 'split-brain', /servers 2 and 3\).* can both accept writes/);
  assert.equal((await webVerdict(a, false)).title, 'Unhealthy');

  await c.server?.stop();
  await b.restart();
  await awaitStatus(a, /^Healthy/);
  const [leave, ...join] = await awaitProblem(b, 'foreign-data', /not serving: .* has replaced/);
  await paste(b, leave);
  await rejoin(b, a, join);
  await awaitStatus(a, new RegExp(`${NO_PROBLEM.source}.*Voters.* servers 1 and \\d`));
});
