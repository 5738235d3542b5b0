/**
 * The collection in `ansible/` as Ansible and Python find it, below a folder with the names that
 * they look for. What they keep goes there, too, so that no test touches the user's own.
 */
import fs from 'node:fs';
import path from 'node:path';
import { REPO_DIR } from '../servers/picket.ts';
import { Program, run } from '../system/processes.ts';

export const COLLECTION_DIR = path.join(REPO_DIR, 'ansible');

const PLAYBOOK_TIMEOUT_MS = 180_000;

/** `dir` is a temporary one of the caller's. The result is added to a program's environment. */
export function collectionIn(dir: string): Readonly<Record<string, string>> {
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

/** Runs a playbook on this machine; what Ansible keeps goes into `dir`. Resolves to its output. */
export function runPlaybook(
  playbook: string,
  variables: Readonly<Record<string, unknown>>,
  dir: string,
  ...options: string[]
): Promise<string> {
  const args = ['-i', 'localhost,', '-e', JSON.stringify(variables), ...options, playbook];
  return run('ansible-playbook', args, { timeoutMs: PLAYBOOK_TIMEOUT_MS, env: collectionIn(dir) });
}

/** Calls one module on this machine; `failed` is in its result, whatever that is. */
export async function runModule<Result>(
  name: string,
  args: Readonly<Record<string, unknown>>,
  dir: string,
  ...options: string[]
): Promise<Result & { readonly failed: boolean }> {
  const python = 'ansible_python_interpreter=/usr/bin/python3';
  const call = ['localhost', '-c', 'local', '-e', python, '-m', name, '-a', JSON.stringify(args)];
  const program = new Program('ansible', [...call, ...options], { env: collectionIn(dir) });
  await program.ended;
  const [, outcome, result] =
    /^localhost \| (\w+).* => (\{[\s\S]*?^\})/m.exec(program.output) ?? [];
  if (result === undefined) throw new Error(`${program.name} has no result:\n${program.output}`);
  return { ...JSON.parse(result), failed: outcome === 'FAILED' };
}
