/** Every shell script of the product passes ShellCheck. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { REPO_DIR } from '../../helpers/servers/picket.ts';

const skip = spawnSync('shellcheck', ['--version']).status !== 0 && 'no shellcheck';

it('the shell scripts pass ShellCheck', { skip }, () => {
  const scripts = ['deploy', 'node'].flatMap((dir) =>
    fs
      .readdirSync(path.join(REPO_DIR, dir), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.sh'))
      .map((name) => path.join(dir, name)),
  );
  const args = ['-x', ...scripts];
  const { stdout, status } = spawnSync('shellcheck', args, { cwd: REPO_DIR, encoding: 'utf8' });
  assert.deepEqual([stdout, status], ['', 0]);
});
