/** `picket init`, `join` and `leave`: from a standalone server to three boards, and back. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import { afterEach, test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { detectVolatileStorage } from '../../../node/storage/log/file-system.ts';
import { threeBoards } from '../../helpers/commands/setup-board.ts';
import { killAll } from '../../helpers/system/processes.ts';

afterEach(killAll);

test('boards join a standalone server, get a new card and leave, and its data stays', async () => {
  const [a, b, c] = await threeBoards();
  a.set('maxClientCnxns=77');
  await a.restart();
  await a.write('/kept');
  const { program, join, host, secret } = await a.invite('init --domain rack=a');
  assert.match(program.output, /Tolerates no failures\.\nConnect string: \S+\nsecurity: /);
  for (const line of ['picket.cluster.tls=require', 'picket.repair=true', 'picket.voters=5'])
    assert.ok(a.read().includes(`\n${line}\n`), line);

  await b.refuses(`join ${host}/${'0'.repeat(32)}`, ExitCode.denied, /wrong or has expired/);
  const input = Buffer.from(`${secret}\r\n`, 'utf16le').toString();
  const second = await b.succeeds(
    `join ${host} --domain rack=b`,
    /server 2\.\n.*Both voters are needed/,
    {
      input,
    },
  );
  const third = await c.succeeds(`${join} --domain rack=c`, /server 3\.\n.*Tolerates 1 failure/);
  assert.ok(third.includes([a, b, c].map((it) => `127.0.0.1:${it.clientPort}`).join()), third);
  assert.match(c.read(), /^maxClientCnxns=77$.*^picket.domain.3=rack=c$/ms);
  assert.equal(fs.statSync(c.path('super-login')).mode & 0o77, 0);
  assert.equal(fs.statSync(c.path('cluster-key')).mode & 0o7, 0);
  const [key, login] = [a.read('cluster-key').trim(), a.read('super-login').trim()];
  const visible = [second, third, c.server?.output, c.read()].join();
  assert.doesNotMatch(visible + key + login, new RegExp(secret));
  assert.doesNotMatch(visible + program.output, new RegExp(`${key}|${login}`));

  await b.server?.stop();
  b.flash();
  await b.refuses(join, ExitCode.conflict, /server 2 has the name .* add --replace/);
  await b.succeeds(`${join} --replace`, /server 2\.\n.*Tolerates 1 failure/);
  assert.match(b.read(), /^picket.domain.2=rack=b$/m);
  assert.match(a.read(), /^server\.3=.*participant/m);
  const repeated = await c.succeeds(`${join} --replace`, /already serving as server 3, and keeps/);
  assert.doesNotMatch(repeated, /Joined/);
  await program.waitFor(/already serving as server 3/);
  assert.equal((await program.stop('SIGINT')).code, 0);
  assert.match(program.output, /joined as server 3.*has ended.*Tolerates 1 failure/s);

  await a.refuses('init', ExitCode.conflict, /is a member .* invite/);
  await a.refuses('leave --local', ExitCode.boardNeeded, /omit --local/);
  await a.refuses('leave', ExitCode.boardNeeded, /tolerate no failure.* --force/);
  await a.succeeds('leave --force', /key rotation.*\nVoters: servers 2 and 3\./);
  assert.deepEqual(fs.readdirSync(a.dir), ['data', 'zoo.cfg']);
  assert.ok(fs.existsSync(a.path('data/set-aside.1/journal')));
  assert.doesNotMatch(a.read(), /^(server|picket\.(domain|cluster))\./m);
  await c.succeeds('leave', /Voters: server 2\./);
  await b.assertHas('/kept');
  await b.refuses('leave', ExitCode.boardNeeded, /last member.* --force/);
  await b.succeeds('leave --force', /no longer exists/);
});

const skip = detectVolatileStorage(os.tmpdir()) !== null && 'needs TMPDIR on a disk';
test('a board with its data on tmpfs joins without a vote', { skip }, async (t) => {
  const [a, b] = await threeBoards();
  const memory = fs.mkdtempSync('/dev/shm/picket-join-');
  t.after(() => fs.rmSync(memory, { recursive: true, force: true }));
  fs.symlinkSync(memory, b.path('data'));
  const { join } = await a.invite('init');
  await b.succeeds(join, /stays an observer.*Voters: server 1\. Observers: server 2\./s);
});
