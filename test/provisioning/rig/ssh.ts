/** How tests and Ansible log in to the boards: as `pi`, with a key made for this rig. */
import fs from 'node:fs';
import path from 'node:path';
import { addressOf } from '../../../node/lab/boards/virtual/network.ts';
import { run } from '../../helpers/system/processes.ts';

export interface SshAccess {
  /** For `ssh -F`. It knows the boards by name, too. */
  readonly configFile: string;
  readonly publicKeyFile: string;
}

export async function makeSshAccess(dir: string, numbers: readonly number[]): Promise<SshAccess> {
  const key = path.join(dir, 'ssh-key');
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  const lines = [
    'User pi',
    `IdentityFile ${key}`,
    'IdentitiesOnly yes',
    'BatchMode yes',
    'StrictHostKeyChecking no',
    'UserKnownHostsFile /dev/null',
    'LogLevel ERROR',
    // The default key exchange takes several times as long.
    'KexAlgorithms curve25519-sha256',
    // A board without power says nothing, so only these limits end a connection to it.
    'ConnectTimeout 5',
    'ServerAliveInterval 1',
    'ServerAliveCountMax 5',
    ...numbers.flatMap((n) => [`Host board${n}`, `  HostName ${addressOf(n)}`]),
  ];
  const configFile = path.join(dir, 'ssh-config');
  fs.writeFileSync(configFile, `${lines.join('\n')}\n`);
  return { configFile, publicKeyFile: `${key}.pub` };
}

/** `text` as one word for a shell. */
export function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
