/** `picket init --unattended`, `join --unattended`, and secrets from files. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { afterEach, test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import { planUnattended, SetupBoard, threeBoards } from '../../helpers/commands/setup-board.ts';
import { killAll } from '../../helpers/system/processes.ts';

const UNCHANGED = /^This board is a member of an ensemble\. Nothing was changed\.\n$/;
const TIMEOUT_MS = 90_000;

afterEach(killAll);

test('blank boards form an ensemble in any order, and a reflashed one founds none', async () => {
  const [a, b, c] = await threeBoards();
  const { file, secret, port, init, join } = await planUnattended(3);
  const second = b.start(join);
  await second.waitFor(/waiting: found no invitation/);
  const first = a.start(`${init} --require-login`);
  await first.waitFor(/is waiting: 2 of 3 boards/);
  assert.deepEqual(fs.readdirSync(a.dir), ['zoo.cfg']);
  const third = c.start(join);
  assertExit(await first.awaitExit(TIMEOUT_MS), 0, /all boards have joined.*Tolerates 1 failure/s);
  for (const program of [second, third])
    assertExit(await program.awaitExit(TIMEOUT_MS), 0, /Joined as server [23]/);
  const [user = '', password = ''] = a.read('first-login').trim().split(':');
  assert.ok(first.output.includes(`password of admin is in ${a.path('first-login')}`));
  assert.equal(fs.statSync(a.path('first-login')).mode & 0o77, 0);
  await (await connect(`127.0.0.1:${c.clientPort}`, { sasl: { user, password } })).close();
  const output = [first, second, third, a.server, b.server].map((it) => it?.output).join();
  assert.ok(!output.includes(secret) && !output.includes(password));

  await a.refuses(init, 0, UNCHANGED);
  await b.refuses(join, 0, UNCHANGED);
  await b.refuses(init, 0, UNCHANGED);
  await a.refuses(join.replace(file, `${file}.deleted`), 0, UNCHANGED);

  await a.server?.stop();
  a.flash();
  const causes =
    /only 1 of 3 boards .* no ensemble.*a board is missing.*reflashed card.*--replace/s;
  await a.refuses(`${init} --for 1`, ExitCode.unreachable, causes);
  const blank = await SetupBoard.create();
  const [tooFew, caller] = [a.start(`${init} --for 10`), blank.start(join)];
  assertExit(await tooFew.awaitExit(TIMEOUT_MS), ExitCode.unreachable, /only [12] of 3 boards/);
  await caller.stop();
  // Both a finished member and one that is told to join must forbid founding.
  for (const line of [join, join.replace(' --unattended', '')]) {
    const waiting = a.start(init);
    await waiting.waitFor(/Waiting until 3 boards/);
    await b.run(line);
    assertExit(await waiting.awaitExit(TIMEOUT_MS), ExitCode.conflict, /is a member of an exist/);
    assert.deepEqual(fs.readdirSync(a.dir), ['zoo.cfg']);
  }

  const other = await planUnattended(3);
  const background = a.start(other.init);
  await background.waitFor(/Waiting until 3 boards/);
  const invitation = b.start(`invite --secret-file ${file} --port ${port}`);
  await invitation.waitFor(/join \S+ --secret-file \S+secret /);
  await c.refuses(join, 0, UNCHANGED);
  await a.refuses(join, ExitCode.conflict, /server 1 has the name .* add --replace/);
  await a.refuses(`${join} --replace`, ExitCode.invalidInvocation, /omit --unattended/);
  await a.succeeds(`${join.replace('--unattended', '--replace')}`, /Joined as server 1/);
  assertExit(await background.awaitExit(TIMEOUT_MS), 0, /is a member .* Nothing was changed/);
  await invitation.waitFor(/has joined as server 1/);
  assert.equal(invitation.output.match(/refused|received the secrets/g)?.length, 2);
  assert.ok(!invitation.output.includes(secret));
});

test('an interrupted invitation opens again, and an expired one does not', async () => {
  const [a, b, c] = await threeBoards();
  const { port, init, join } = await planUnattended(3);
  const [first, third] = [a.start(init), c.start(join)];
  await first.waitFor(/2 of 3 boards/);
  await third.stop();
  await b.succeeds(join, /Joined as server 2/);
  assert.equal((await first.stop('SIGTERM')).code, ExitCode.unreachable);
  assert.match(first.output, /To finish the setup, repeat this command/);
  const expired = await a.run(`${init} --for 3`);
  assertExit(expired, ExitCode.unreachable, /expired, with 2 of 3 boards .* invite/);
  await a.refuses(init, 0, UNCHANGED);
  await c.refuses(`${join} --for 1`, ExitCode.unreachable, /run out: found no invit.*--replace/);
  const [, remedy = ''] = / (invite .*)/.exec(expired.output) ?? [];
  const late = c.succeeds(join, /Joined as server 3/);
  const invitation = a.start(remedy);
  await late;
  await invitation.stop();

  // As after power cuts just before each command had finished.
  fs.writeFileSync(a.path('unfinished-setup'), 'init\n');
  await c.server?.stop();
  await a.succeeds(init, /all boards have joined/);
  fs.writeFileSync(c.path('unfinished-setup'), 'join\n');
  const unrelated = a.start(`invite --port ${port}`);
  await unrelated.waitFor(/Ctrl-C/);
  await c.succeeds(join, /Joined as server 3/);
  await unrelated.stop();
  await c.server?.stop();
  fs.writeFileSync(c.path('unfinished-setup'), 'join\n');
  await a.succeeds('members remove 3 --force');
  await c.refuses(`${join} --for 1`, ExitCode.unreachable, /found no invitation/);
});

test('the invitation stays open for a second board that is listed, but has no vote yet', async () => {
  const [a, b] = await threeBoards();
  const { init, join } = await planUnattended(2);
  const [first, second] = [a.start(init), b.start(join, {}, false)];
  await second.waitFor(/Start the server/, TIMEOUT_MS);
  await Promise.all([first.stop(), second.stop()]);
  assertExit(await a.run(`${init} --for 2`), ExitCode.unreachable, /with 1 of 2 boards/);
  await b.succeeds(join, /Voters: servers 1 and 2/);
});

test('a wrong or malformed secret, and options that do not fit, get an error', async () => {
  const [a, b] = await threeBoards();
  const [{ file, secret, init, join }, wrong] = [await planUnattended(2), await planUnattended(2)];
  const waiting = a.start(init);
  await waiting.waitFor(/Waiting until 2 boards/);
  await b.refuses(
    join.replace(file, wrong.file),
    ExitCode.denied,
    /not accept this secret.* into /,
  );
  await waiting.waitFor(/has a wrong secret \(attempt 1 /);
  await b.refuses(`${join} --address ${a.address}`, ExitCode.conflict, /has the name .* too/);
  assert.doesNotMatch(waiting.output, /attempt 2|is waiting/);
  await waiting.stop();

  const refuses = (line: string, pattern: RegExp) =>
    a.refuses(line, ExitCode.invalidInvocation, pattern);
  await refuses(init.replace(file, secret), /--secret-file: give the name of a file/);
  await refuses(init.replace('--boards 2 ', ''), /needs --secret-file FILE and --boards COUNT/);
  await refuses(`${init} --no-invite`, /excludes --no-invite/);
  await refuses('init --boards 3', /--boards needs --unattended/);
  await refuses('join 127.0.0.1 --unattended', /--unattended needs --secret-file/);
  await refuses(`join 127.0.0.1/${secret} --for 1m`, /--for needs --unattended/);
  fs.writeFileSync(file, `${secret}0\n`);
  for (const line of [init, join, `init --secret-file ${file}`, `invite --secret-file ${file}`])
    await refuses(line, /the secret must be 32 hex.* check \S+secret, .*openssl rand -hex 16/);
  await a.refuses(`join a --secret-file ${file}.missing`, ExitCode.dataDir, /does not exist/);

  await a.restart();
  await a.refuses(wrong.init, ExitCode.conflict, /has data already.* omit --unattended/);
});

test('init with a secret file prints no secret, and refuses a guessable one', async () => {
  const [a, b] = [await SetupBoard.create(), await SetupBoard.create()];
  const { file, secret, port, join } = await planUnattended(2);
  fs.writeFileSync(`${file}.0`, '0'.repeat(32));
  await a.refuses(`init --secret-file ${file}.0`, ExitCode.invalidInvocation, /others can guess/);
  const joined = b.succeeds(join, /Joined as server 2/);
  const program = a.start(`init --secret-file ${file} --port ${port}`);
  await joined;
  assert.equal((await program.stop('SIGINT')).code, 0);
  assert.ok(!program.output.includes(secret));
});

test('join waits for an address that the board does not have yet', async () => {
  const board = await SetupBoard.create();
  const line = `${(await planUnattended(2)).join} --address 192.0.2.1 --for 1`;
  await board.refuses(line, ExitCode.unreachable, /waiting: --address: this board does not/);
});
