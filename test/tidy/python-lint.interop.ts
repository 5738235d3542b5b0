/** scripts/lint-python.sh, with the real ruff and mypy. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { REPO_DIR } from '../helpers/servers/picket.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';

test('new Python files are linted and type-checked; tests need no types', () => {
  const clone = tempDir();
  fs.cpSync(path.join(REPO_DIR, 'scripts'), path.join(clone, 'scripts'), { recursive: true });
  fs.symlinkSync(path.join(REPO_DIR, 'node_modules'), path.join(clone, 'node_modules'));
  spawnSync('git', ['init', '--quiet', clone]);
  const lint = (file: string, text: string): string => {
    fs.mkdirSync(path.dirname(path.join(clone, file)), { recursive: true });
    fs.writeFileSync(path.join(clone, file), text);
    const result = spawnSync(path.join(clone, 'scripts/lint-python.sh'), { encoding: 'utf8' });
    fs.rmSync(path.join(clone, file));
    return result.status === 0 ? 'passed' : result.stdout + result.stderr;
  };
  const untyped = 'def double(value):\n    return 2 * value\n';
  assert.equal(lint('ansible/new.py', 'def one() -> int:\n    return 1\n'), 'passed');
  assert.match(lint('ansible/new.py', untyped), /no-untyped-def/);
  assert.equal(lint('test/test_new.py', untyped), 'passed');
  assert.match(lint('test/test_new.py', 'import os\n'), /F401|unused-import/);
  assert.equal(lint('ansible/plugins/module_utils/zoo_cfg.py', 'import os\n'), 'passed');
});
