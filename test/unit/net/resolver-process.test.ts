/** Node.js does not treat `127.1` as an IP address, so the child resolves it, without DNS. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../../helpers/system/processes.ts';

const MODULE = new URL('../../../node/net/resolver-process.js', import.meta.url).href;

const PROGRAM = `
  import assert from 'node:assert/strict';
  import { execFileSync } from 'node:child_process';
  import dns from 'node:dns';
  import { moveLookupsToChild } from '${MODULE}';
  const call = (...args) => new Promise((resolve) => dns.lookup(...args, (...all) => resolve(all)));
  const results = async () => [
    await dns.promises.lookup('127.1', { all: true }),
    await dns.promises.lookup('127.1', { family: 6 }).catch(({ code, message }) => [code, message]),
    await call('127.1'),
    await call('127.1', 4),
    await call('127.1', { all: true }),
  ];
  const child = () => Number(execFileSync('pgrep', ['-P', String(process.pid)]));
  const expected = await results();
  moveLookupsToChild();
  assert.deepEqual(await results(), expected);
  const first = child();
  process.kill(first, 'SIGKILL');
  assert.deepEqual(await results(), expected);
  assert.notEqual(child(), first);
  console.log('same');`;

test('lookups in the child give the same results, even after it was killed', {
  skip: process.platform !== 'linux' && 'needs Linux',
}, async () => {
  assert.match(await run(process.execPath, ['--input-type=module', '-e', PROGRAM]), /same/);
});

const IDLE_PROGRAM = `
  import { spawnSync } from 'node:child_process';
  import dns from 'node:dns';
  import { setImmediate } from 'node:timers/promises';
  import { moveLookupsToChild } from '${MODULE}';
  moveLookupsToChild(1);
  await dns.promises.lookup('127.1');
  const untilMs = performance.now() + 30_000;
  while (spawnSync('pgrep', ['-P', String(process.pid)]).status === 0) {
    if (performance.now() > untilMs) throw new Error('the child is still running');
    await setImmediate();
  }
  console.log((await dns.promises.lookup('127.1')).address);`;

test('the child exits when it is idle, and the next lookup starts another', {
  skip: process.platform !== 'linux' && 'needs Linux',
}, async () => {
  const output = await run(process.execPath, ['--input-type=module', '-e', IDLE_PROGRAM]);
  assert.match(output, /127\.0\.0\.1/);
});
