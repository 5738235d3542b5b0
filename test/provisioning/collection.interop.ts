/**
 * The Ansible collection passes the linters, and is complete and usable when `ansible-galaxy`
 * builds it or installs it from git.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { COLLECTION_DIR, linkCollection } from '../helpers/commands/ansible.ts';
import { interopTest } from '../helpers/interop/harness.ts';
import { filesIn } from '../helpers/repository/source-files.ts';
import { REPO_DIR } from '../helpers/servers/picket.ts';
import { run } from '../helpers/system/processes.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';

const TIMEOUT_MS = 240_000;
/** A Galaxy address where nothing listens, so the collection must install without downloads. */
const NO_GALAXY = { ANSIBLE_GALAXY_SERVER: 'http://127.0.0.1:9' };

interopTest(
  'the collection passes ansible-lint and yamllint',
  ['ansible', 'ansibleLint'],
  async () => {
    const dir = tempDir();
    const options = { cwd: COLLECTION_DIR, env: linkCollection(dir), timeoutMs: TIMEOUT_MS };
    const output = await run('ansible-lint', ['--offline', '--nocolor'], options);
    assert.match(output, /Passed with production profile/);
    await run('yamllint', ['--strict', '.'], options);
  },
);

interopTest(
  'the collection is built, and installed from a file and from git',
  ['ansible'],
  async () => {
    const dir = tempDir();
    const env = { ...linkCollection(path.join(dir, 'home')), ...NO_GALAXY };
    const galaxy = (...args: string[]): Promise<string> =>
      run('ansible-galaxy', ['collection', ...args], { env, timeoutMs: TIMEOUT_MS });
    await galaxy('build', COLLECTION_DIR, '--output-path', dir);
    const [archive = ''] = fs.readdirSync(dir).filter((name) => name.endsWith('.tar.gz'));
    for (const source of [path.join(dir, archive), `git+file://${REPO_DIR}#/ansible/`]) {
      const target = path.join(dir, path.extname(source) === '.gz' ? 'file' : 'git');
      await galaxy('install', source, '--no-deps', '-p', target);
      await assertWorks(target, env);
    }
  },
);

/** Checks that every module has documentation and that symlinks became regular files. */
async function assertWorks(target: string, env: Readonly<Record<string, string>>): Promise<void> {
  const installed = path.join(target, 'ansible_collections/picket/cluster');
  for (const name of ['LICENSE', 'CHANGELOG.md']) {
    const file = path.join(installed, name);
    assert.ok(fs.statSync(file).size > 0 && !fs.lstatSync(file).isSymbolicLink(), file);
  }
  const modules = filesIn('ansible/plugins/modules', '.py').map(({ name }) => {
    return `picket.cluster.${path.basename(name, '.py')}`;
  });
  const args = ['-t', 'module', '--json', ...modules];
  const docJson = await run('ansible-doc', args, {
    env: { ...env, ANSIBLE_COLLECTIONS_PATH: target, PYTHONPATH: '' },
  });
  assert.deepEqual(Object.keys(JSON.parse(docJson)).sort(), modules);
}
