/** Runs the collection's Python unit tests, the `test_*.py` files in this folder. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { describe, it } from 'node:test';
import { DEFAULT_SETTINGS } from '../../../node/tools/management/board/backup-timer.ts';
import { JAAS_HEADING } from '../../../node/tools/management/board/board-users.ts';
import { linkCollection, PYTHON, PYTHON_SKIP_REASON } from '../../helpers/commands/ansible.ts';
import { readFile } from '../../helpers/repository/source-files.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { run } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

describe('the Ansible collection', () => {
  it('has the same version as the package', () => {
    const { version } = JSON.parse(readFile('package.json').text);
    assert.match(readFile('ansible/galaxy.yml').text, new RegExp(`^version: ${version}$`, 'm'));
  });

  it('knows the texts that mark the files of init', { skip: PYTHON_SKIP_REASON }, async () => {
    const utils = 'ansible_collections.picket.cluster.plugins.module_utils';
    const script = [
      `from ${utils}.peer.shared_files import JAAS_HEADING`,
      `from ${utils}.setup.backup_timer import DEFAULT_SETTINGS`,
      "print(JAAS_HEADING + DEFAULT_SETTINGS, end='')",
    ].join('\n');
    const output = await run(PYTHON, ['-c', script], { env: linkCollection(tempDir()) });
    assert.equal(output, JAAS_HEADING + DEFAULT_SETTINGS);
  });

  it('passes its Python tests', { skip: PYTHON_SKIP_REASON }, async () => {
    const args = ['-m', 'unittest', 'discover', '-s', path.join(REPO_DIR, 'test/unit/ansible')];
    const output = await run(PYTHON, args, { env: linkCollection(tempDir()) });
    assert.match(output, /^Ran [1-9]\d* tests/m);
  });
});
