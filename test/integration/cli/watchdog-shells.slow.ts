/** The watchdog's scripts work in each shell that may be /bin/sh. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { pathToFileURL } from 'node:url';
import {
  KILL_SCANS_MAX,
  MARK_VARIABLE_PREFIX,
  ProcessTree,
  SHELL,
  WATCHDOG_NAME,
} from '../../../node/server/net/local/process-tree.ts';
import { KILL_SCRIPT, WATCHDOG_SCRIPT } from '../../../node/tools/cli/script/shell-scripts.js';
import { describeTree } from '../../../node/tools/cli/script/watchdog.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { eventually } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const FOLDER = path.join(REPO_DIR, 'node/tools/cli/script');
const FILES = ['kill-tree.sh', 'watchdog.sh'];
/** A child, and daemons that can be found only by their limits or only by their environment. */
const JOBS = `sleep 120 &
  env -i setsid -f sleep 120
  prlimit --locks=unlimited setsid -f sleep 120
  echo started; wait`;

function locate(program: string): string {
  return spawnSync(SHELL, ['-c', `command -v ${program}`], { encoding: 'utf8' }).stdout.trim();
}

it('the scripts use the constants of ProcessTree', () => {
  const parts = [`(${WATCHDOG_NAME})`, `"${MARK_VARIABLE_PREFIX}$`, `-le ${KILL_SCANS_MAX} ]`];
  for (const part of [...parts, `-n ${SHELL} `]) assert.ok(KILL_SCRIPT.includes(part), part);
  assert.ok(WATCHDOG_SCRIPT.includes(`printf ${WATCHDOG_NAME} `));
});

it('a checkout with CRLF builds the same scripts', async () => {
  const dir = tempDir();
  for (const file of FILES) {
    const text = fs.readFileSync(path.join(FOLDER, file), 'utf8');
    fs.writeFileSync(path.join(dir, file), text.replace(/\r?\n/g, '\r\n'));
  }
  const bundler = pathToFileURL(path.join(REPO_DIR, 'scripts/bundle-shell-scripts.js'));
  (await import(bundler.href)).bundleShellScripts(dir, dir);
  fs.writeFileSync(path.join(dir, 'package.json'), '{"type": "module"}');
  const module = path.join(dir, 'tools/cli/script/shell-scripts.js');
  const built = await import(pathToFileURL(module).href);
  assert.deepEqual({ ...built }, { KILL_SCRIPT, WATCHDOG_SCRIPT });
});

for (const shell of ['dash', 'bash', 'busybox']) {
  const skip = process.platform === 'linux' ? !locate(shell) && `no ${shell}` : 'needs /proc';
  for (const cause of ['its deadline passes', 'its pipe closes']) {
    it(`the watchdog in ${shell} kills all descendants when ${cause}`, { skip }, async (t) => {
      // With BusyBox, the other programs are its applets too.
      const bin = tempDir();
      fs.symlinkSync(locate(shell), `${bin}/sh`);
      for (const name of ['grep', 'sleep'])
        fs.symlinkSync(locate(shell === 'busybox' ? shell : name), `${bin}/${name}`);
      const tree = new ProcessTree();
      t.after(() => tree.kill());
      const args = tree.shellArguments('job', [SHELL, '-c', JOBS]);
      const command = spawn(`${bin}/sh`, args, { env: tree.env, detached: true });
      tree.add(command, true);
      await once(command.stdout, 'data');
      await eventually('the jobs', () => tree.list().length >= 4);

      const env = { PATH: bin, LC_ALL: 'C', KILL_SCRIPT };
      const words = describeTree(tree);
      const watchdog = spawn(`${bin}/sh`, ['-c', WATCHDOG_SCRIPT, 'watchdog', words], { env });
      t.after(() => watchdog.stdin.end());
      await once(watchdog.stdout, 'data');
      watchdog.stdin.write(`\n100.000 ${words}\n`);
      if (cause === 'its pipe closes') watchdog.stdin.end();
      else watchdog.stdin.write(`\n0.010 ${words}\n`);
      await eventually('the end of the jobs', () => tree.list().length === 0);
    });
  }
}
