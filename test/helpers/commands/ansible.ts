/**
 * Makes the collection in `ansible/` available to Ansible and Python under the directory layout
 * that they expect. Their state goes into the same temporary folder, never into the user's home.
 */
import fs from 'node:fs';
import path from 'node:path';
import { REPO_DIR } from '../servers/picket.ts';
import { Program, run } from '../system/processes.ts';
import { tempDir } from '../system/temp-dir.ts';

export const COLLECTION_DIR = path.join(REPO_DIR, 'ansible');
export const PYTHON = '/usr/bin/python3';
export const PYTHON_SKIP_REASON = !fs.existsSync(PYTHON) && `there is no ${PYTHON}`;

const PLAYBOOK_TIMEOUT_MS = 180_000;

/** `dir` is the caller's temporary directory. Returns the environment variables to set. */
export function linkCollection(dir: string): Readonly<Record<string, string>> {
  const namespace = path.join(dir, 'ansible_collections/picket');
  const link = path.join(namespace, 'cluster');
  fs.mkdirSync(namespace, { recursive: true });
  if (!fs.existsSync(link)) fs.symlinkSync(COLLECTION_DIR, link);
  return {
    ANSIBLE_HOME: dir,
    ANSIBLE_LOCAL_TEMP: dir,
    ANSIBLE_REMOTE_TEMP: dir,
    ANSIBLE_COLLECTIONS_PATH: dir,
    ANSIBLE_NOCOLOR: '1',
    ANSIBLE_LOCALHOST_WARNING: 'false',
    ANSIBLE_INVENTORY_UNPARSED_WARNING: 'false',
    PYTHONPATH: dir,
    PYTHONDONTWRITEBYTECODE: '1',
  };
}

/** Runs Python `code` with `args` and the names of peer/data.py. Resolves to its output. */
export function runWithPeerData(code: string, ...args: string[]): Promise<string> {
  const module = 'ansible_collections.picket.cluster.plugins.module_utils.peer.data';
  const script = `import sys; from ${module} import *; args = sys.argv[1:]; ${code}`;
  return run(PYTHON, ['-c', script, ...args], { env: linkCollection(tempDir()) });
}

/** Runs a playbook locally, with Ansible's state in `dir`. Resolves to its output. */
export function runPlaybook(
  playbook: string,
  variables: Readonly<Record<string, unknown>>,
  dir: string,
  ...options: string[]
): Promise<string> {
  const args = ['-i', 'localhost,', '-e', JSON.stringify(variables), ...options, playbook];
  return run('ansible-playbook', args, {
    timeoutMs: PLAYBOOK_TIMEOUT_MS,
    env: linkCollection(dir),
  });
}

/** Runs one module locally. The result always includes `failed`. */
export async function runModule<Result>(
  name: string,
  args: Readonly<Record<string, unknown>>,
  dir: string,
  ...options: string[]
): Promise<Result & { readonly failed: boolean }> {
  const python = 'ansible_python_interpreter=/usr/bin/python3';
  const moduleArgs = [
    'localhost',
    '-c',
    'local',
    '-e',
    python,
    '-m',
    name,
    '-a',
    JSON.stringify(args),
  ];
  const program = new Program('ansible', [...moduleArgs, ...options], { env: linkCollection(dir) });
  await program.exited;
  const [, outcome, result] =
    /^localhost \| (\w+).* => (\{[\s\S]*?^\})/m.exec(program.output) ?? [];
  if (result === undefined) throw new Error(`${program.name} has no result:\n${program.output}`);
  return { ...JSON.parse(result), failed: outcome === 'FAILED' };
}
