/** ssh access to the boards for tests and Ansible: as `pi`, with a key generated for this rig. */
import fs from 'node:fs';
import path from 'node:path';
import { addressOf } from '../../../node/lab/boards/virtual/network.ts';
import { run } from '../../helpers/system/processes.ts';

export interface SshAccess {
  /** For `ssh -F`. It also maps board names to addresses. */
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
    // A board without power sends nothing, so only these timeouts close a connection to it.
    'ConnectTimeout 5',
    'ServerAliveInterval 1',
    'ServerAliveCountMax 5',
    ...numbers.flatMap((n) => [`Host board${n}`, `  HostName ${addressOf(n)}`]),
  ];
  const configFile = path.join(dir, 'ssh-config');
  fs.writeFileSync(configFile, `${lines.join('\n')}\n`);
  return { configFile, publicKeyFile: `${key}.pub` };
}

/** Quotes `text` as one shell word. */
export function quoteForShell(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
