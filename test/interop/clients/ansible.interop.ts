/**
 * Runs every operation of Ansible's community.general.znode in one playbook. The results (changed,
 * values, errors) must match those of a ZooKeeper server.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { runPlaybook } from '../../helpers/commands/ansible.ts';
import { interopTestOnEach, PROGRAMS_DIR } from '../../helpers/interop/harness.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

interface Result {
  readonly changed: boolean;
  readonly failed: boolean;
  readonly msg: string;
  readonly value?: string;
  readonly items?: readonly string[];
  readonly stat?: { readonly dataLength: number; readonly version: number };
}

/** Results by task name. `got` and `listed` have additional assertions. */
interface Results {
  readonly [name: string]: Result;
  readonly got: Result;
  readonly listed: Result;
}

/** Each task's expected result: changed, failed, and the start of its message. */
const EXPECTED: Readonly<Record<string, readonly [boolean, boolean, string]>> = {
  created: [true, false, 'Created a new znode.'],
  got: [false, false, 'The node was retrieved.'],
  updated: [true, false, 'Updated the znode value.'],
  created_empty: [true, false, 'Created a new znode.'],
  listed: [false, false, 'Retrieved znodes in path.'],
  waited: [false, false, 'The node appeared before the configured timeout.'],
  waited_in_vain: [false, true, 'The node did not appear before the operation timed out.'],
  got_nothing: [false, true, 'The requested node does not exist.'],
  authenticated: [true, false, 'Created a new znode.'],
  not_empty: [false, true, 'MODULE FAILURE'],
  deleted: [true, false, 'The znode was deleted.'],
  deleted_again: [false, false, 'The znode does not exist.'],
};

interopTestOnEach('Ansible', ['ansible', 'kazoo'], async (ensemble) => {
  const dir = tempDir();
  const file = path.join(dir, 'results.json');
  const variables = { zookeeper: ensemble.connectString, results: file };
  const playbook = path.join(PROGRAMS_DIR, 'znode.yml');
  await runPlaybook(playbook, variables, dir);
  const results: Results = JSON.parse(fs.readFileSync(file, 'utf8'));
  for (const [name, [changed, failed, msg]] of Object.entries(EXPECTED)) {
    const result = results[name];
    assert.ok(result !== undefined, `a result of ${name}`);
    assert.deepEqual([result.changed, result.failed], [changed, failed], name);
    assert.ok(result.msg.startsWith(msg), `${name}: ${result.msg}`);
  }
  const { got, listed } = results;
  assert.equal(got.value, 'one');
  assert.deepEqual([got.stat?.dataLength, got.stat?.version], [3, 0]);
  assert.deepEqual([...(listed.items ?? [])].sort(), ['b', 'c']);
});
