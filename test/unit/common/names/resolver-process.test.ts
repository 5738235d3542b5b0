/** Node.js does not treat `127.1` as an IP address, so the system resolves it, without DNS. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { createChildLookup } from '../../../../node/common/names/resolver-process.ts';
import { waitFor } from '../../../../node/common/names/waiting.ts';
import { eventually } from '../../../helpers/system/processes.ts';
import { lacksPrograms } from '../../../helpers/system/system-commands.ts';

const skip = process.platform === 'linux' ? lacksPrograms('pgrep') : 'needs Linux';
const fallback = async () => ['from the fallback'];

test('the child exits when it is idle, and the next lookup starts another', { skip }, async () => {
  const lookUp = createChildLookup(fallback, 1);
  for (let round = 0; round < 2; round++) {
    assert.deepEqual(await waitFor(lookUp('127.1')), ['127.0.0.1']);
    await eventually('the child to exit', () => findChild() === 0);
  }
});

test('a killed child loses no lookup, and is replaced', { skip }, async () => {
  const lookUp = createChildLookup(fallback);
  await waitFor(lookUp('127.1'));
  const first = findChild();
  assert.ok(first > 0);
  process.kill(first, 'SIGKILL');
  assert.deepEqual(await waitFor(lookUp('127.1')), await fallback());
  assert.deepEqual(await waitFor(lookUp('127.1')), ['127.0.0.1']);
});

function findChild(): number {
  return Number(spawnSync('pgrep', ['-P', String(process.pid)]).stdout);
}
