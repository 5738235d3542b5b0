/**
 * Memory limits: clients see only SystemError, but `picket cli` reports which limit was reached, on
 * which server, and which key raises it. This also works on a follower and with the default
 * four-letter word whitelist.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Shell } from '../../../node/tools/cli/shell/shell.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';

const LINES = [
  '4lw.commands.whitelist=srvr',
  'picket.tree.bytesMax=1048576',
  'picket.watches.bytesMax=65536',
];

let ensemble: PicketEnsemble;
let shell: Shell;
let out: string[] = [];
let err: string[] = [];

async function run(...words: string[]): Promise<number> {
  out = [];
  err = [];
  await shell.runWords(words);
  return shell.exitCode;
}

before(async () => {
  ensemble = await PicketEnsemble.start(3, { config: [...STABLE_LEADER, ...LINES] });
  const leader = await ensemble.leader();
  const follower = ensemble.servers.find(({ sid }) => sid !== leader);
  const server = `127.0.0.1:${follower?.clientPort}`;
  const options = { server, timeoutMs: 30_000, readOnly: false, command: [] };
  shell = new Shell(options, { out: (line) => out.push(line), err: (line) => err.push(line) });
});

after(async () => {
  await shell.dispose();
  await ensemble.stop();
});

test("a create that exceeds the leader's tree limit is explained on a follower", async () => {
  const data = 'x'.repeat(600_000);
  assert.equal(await run('create', '/a', data), 0, err.join('\n'));
  assert.equal(await run('create', '/b', data), 0, err.join('\n'));
  assert.equal(await run('create', '/c', data), 1);
  const leader = await ensemble.leader();
  const [error, reason = ''] = err;
  assert.equal(error, 'KeeperErrorCode = SystemError for /c');
  const subject = `the leader, server ${leader} at 127.0.0.1, rejects`;
  assert.ok(reason.startsWith(`The tree is full: ${subject}`), reason);
  assert.match(reason, / uses 1\.1 MiB;/);
  assert.match(reason, /picket\.tree\.bytesMax/);
  assert.equal(await run('room'), 0);
  assert.match(out[0] ?? '', /^znodes: 1\.1 MiB; the leader, server \d .*picket\.tree\.bytesMax/);
});

test('a watch that exceeds the watch limit is explained', async () => {
  let count = 0;
  while ((await run('stat', '-w', `/none-${count}`)) === 1 && err.length === 1) count += 1;
  assert.ok(count > 100, `the limit allowed ${count}: ${err}`);
  assert.match(err[0] ?? '', /SystemError/);
  assert.match(
    err[1] ?? '',
    /memory limit for watches is reached.* 32 KiB; .*picket\.watches\.bytesMax/,
  );
  assert.equal(await run('config', '-w'), 1);
  assert.match(err[1] ?? '', /memory limit for watches is reached/);
});
