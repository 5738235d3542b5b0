/** Every shell script of the product passes ShellCheck. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { REPO_DIR } from '../../helpers/servers/picket.ts';

/** Findings that are no faults, by script. */
const EXCLUDED: Record<string, readonly string[]> = {
  'deploy/bin/sensor-loop.sh': [
    // It reads its variables by name, and `set -u` catches a misspelled one.
    ...['SC2154', 'SC2229'],
    // It splits words on purpose, after `set -f`.
    'SC2086',
    // The word after `>&` is a descriptor, not a file.
    'SC2261',
    // dash and bash have `-ef`.
    'SC3013',
  ],
  // `A && B || exec` is intended, and the single quotes enclose Perl.
  'deploy/debian/files/picket.sh': ['SC2015', 'SC2016'],
};

const skip = spawnSync('shellcheck', ['--version']).status !== 0 && 'no shellcheck';

it('the shell scripts pass ShellCheck', { skip }, () => {
  const scripts = ['deploy', 'node'].flatMap((dir) =>
    fs
      .readdirSync(path.join(REPO_DIR, dir), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.sh'))
      .map((name) => path.join(dir, name)),
  );
  for (const script of Object.keys(EXCLUDED)) assert.ok(scripts.includes(script), script);
  for (const script of scripts) {
    const excluded = (EXCLUDED[script] ?? []).map((code) => `--exclude=${code}`);
    const args = ['-x', ...excluded, script];
    const { stdout, status } = spawnSync('shellcheck', args, { cwd: REPO_DIR, encoding: 'utf8' });
    assert.deepEqual([stdout, status], ['', 0]);
  }
});
