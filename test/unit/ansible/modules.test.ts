/** Runs the collection's Python unit tests, the `test_*.py` files in this folder. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { describe, it } from 'node:test';
import { linkCollection } from '../../helpers/commands/ansible.ts';
import { readFile } from '../../helpers/repository/source-files.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { run } from '../../helpers/system/processes.ts';

const PYTHON = '/usr/bin/python3';
const hasPython = spawnSync(PYTHON, ['--version']).status === 0;

describe('the Ansible collection', () => {
  it('has the same version as the package', () => {
    const { version } = JSON.parse(readFile('package.json').text);
    assert.match(readFile('ansible/galaxy.yml').text, new RegExp(`^version: ${version}$`, 'm'));
  });

  it('passes its Python tests', { skip: !hasPython && `there is no ${PYTHON}` }, async () => {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-ansible-'));
    const tests = path.join(REPO_DIR, 'test/unit/ansible');
    try {
      const args = ['-m', 'unittest', 'discover', '-s', tests];
      const output = await run(PYTHON, args, { env: linkCollection(dir) });
      assert.match(output, /^Ran [1-9]\d* tests/m);
    } finally {
      fs.rmSync(dir, { recursive: true, force: true });
    }
  });
});
