/** One run of ansible-playbook against the boards, with the collection of this checkout. */
import fs from 'node:fs';
import path from 'node:path';
import { linkCollection } from '../../helpers/commands/ansible.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { Program } from '../../helpers/system/processes.ts';
import { type SshAccess, SUDO_PASSWORD } from './ssh.ts';

const SILENCE_MAX_MS = 60 * 60_000;

export interface PlayOptions {
  readonly inventory: string;
  readonly args?: readonly string[];
  readonly onLine?: (line: string) => void;
  /** Standard input. It is a pipe, not a terminal. */
  readonly input?: string;
}

export interface PlayResult {
  /** Null when the run was killed. */
  readonly code: number | null;
  readonly output: string;
  /** Changed tasks, summed over the hosts of the recap. */
  readonly changed: number;
}

export interface Play {
  readonly done: Promise<PlayResult>;
  /** SIGKILL to ansible-playbook's process group. */
  kill(): void;
}

/** Each call gets new ssh connections, so that no stale connection survives a power cut. */
export function ansibleEnvironment(dir: string, ssh: SshAccess): Readonly<Record<string, string>> {
  return {
    ...linkCollection(path.join(dir, 'ansible-home')),
    ANSIBLE_CONFIG: path.join(REPO_DIR, 'test/provisioning/rig/ansible.cfg'),
    ANSIBLE_REMOTE_TEMP: '~/.ansible/tmp',
    ANSIBLE_REMOTE_USER: 'pi',
    ANSIBLE_BECOME_PASS: SUDO_PASSWORD,
    ANSIBLE_PYTHON_INTERPRETER: '/usr/bin/python3',
    ANSIBLE_PIPELINING: 'true',
    ANSIBLE_TIMEOUT: '8',
    ANSIBLE_SSH_ARGS: `-F ${ssh.configFile} -o ControlMaster=auto -o ControlPersist=60s`,
    ANSIBLE_SSH_CONTROL_PATH_DIR: fs.mkdtempSync(path.join(dir, 'ssh-')),
    PYTHONUNBUFFERED: '1',
  };
}

export function startPlay(
  playbook: string,
  { inventory, args = [], onLine, input = '' }: PlayOptions,
  env: Readonly<Record<string, string>>,
): Play {
  const program = new Program('ansible-playbook', ['-i', inventory, ...args, playbook], { env });
  program.write(input);
  program.closeInput();
  const lines = onLine === undefined ? undefined : forwardLines(program, onLine);
  const done = Promise.all([program.exited, lines]).then(([{ code }]) => {
    const { output } = program;
    const recap = [...output.matchAll(/ : ok=\d+ +changed=(\d+)/g)];
    return { code, output, changed: recap.reduce((sum, [, count]) => sum + Number(count), 0) };
  });
  return { done, kill: () => void program.stop() };
}

async function forwardLines(program: Program, onLine: (line: string) => void): Promise<void> {
  for (;;) {
    // waitFor rejects once the program has exited and no line is left.
    const match = await program.waitFor(/^([^\n]*)\n/, SILENCE_MAX_MS).catch(() => undefined);
    if (match === undefined) return;
    onLine(match[1] ?? '');
  }
}
