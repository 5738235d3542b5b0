/**
 * Installs Picket from a git URL: locally with npm 10, globally with npm 11. The result must run on
 * every supported Node.js version. Needs the npm registry for the build tools.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { runInShell, runPrintedCommands } from '../../helpers/commands/as-printed.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { run } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { binaryOf, installNodeVersions, NODE_VERSIONS } from './versions/node-lines.ts';

/** Each install downloads about 200 MB of build tools. */
const TIMEOUT_MS = 900_000;

/** Creates a repository with the checkout's current files, including uncommitted changes. */
function createRepository(folder: string): string {
  // The checkout may belong to a different user.
  const git = (cwd: string, ...args: string[]) =>
    execFileSync('git', ['-c', 'safe.directory=*', ...args], { cwd, encoding: 'utf8' });
  const files = git(REPO_DIR, 'ls-files', '-z', '--cached', '--others', '--exclude-standard');
  for (const file of files.split('\0')) {
    const from = path.join(REPO_DIR, file);
    if (file !== '' && fs.existsSync(from)) fs.cpSync(from, path.join(folder, file));
  }
  git(folder, 'init', '--quiet');
  git(folder, 'add', '--all');
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.org'];
  git(folder, ...author, 'commit', '--quiet', '--message', 'as it is');
  return `git+file://${folder}`;
}

/** Runs `npm install` with the given npm version. */
async function install(npm: string, cwd: string, ...args: string[]): Promise<void> {
  const command = ['exec', '--yes', `--package=npm@${npm}`, '--', 'npm', 'install'];
  await run('npm', [...command, '--no-audit', '--no-fund', ...args], {
    cwd,
    timeoutMs: TIMEOUT_MS,
  });
}

interopTest(
  'npm installs a git URL',
  [],
  async () => {
    const dir = tempDir();
    const [repository, folder, prefix] = ['repository', 'folder', 'prefix'].map((name) => {
      const directory = path.join(dir, name);
      fs.mkdirSync(directory);
      return directory;
    }) as [string, string, string];
    const url = createRepository(repository);
    await install('10', folder, url);
    await install('11', dir, '-g', '--prefix', prefix, url);
    installNodeVersions();
    for (const line of NODE_VERSIONS) {
      const node = path.dirname(binaryOf(line));
      assert.match(
        await runInShell(folder, 'node --version', [node]).awaitSuccess(),
        new RegExp(`^v${line}`),
      );
      fs.rmSync(path.join(folder, '.picket'), { recursive: true, force: true });
      await runPrintedCommands(folder, 'npx picket', [node]);
    }
    const version = await runInShell(dir, 'picket --version', [
      path.join(prefix, 'bin'),
    ]).awaitSuccess();
    assert.match(version, /^\d+\.\d+\.\d+\n$/);
  },
  TIMEOUT_MS,
);
