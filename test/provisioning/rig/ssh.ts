/** ssh access to the boards for tests and Ansible, with a key generated for this rig. */
import fs from 'node:fs';
import path from 'node:path';
import { addressOf } from '../../../node/tools/lab/boards/virtual/network.ts';
import { Program, run } from '../../helpers/system/processes.ts';

export const SUDO_PASSWORD = 'raspberry';
/** With a display and no terminal, sudo gets the password from this program. */
const ASKPASS = 'DISPLAY=none SUDO_ASKPASS=/usr/local/bin/askpass';

export interface SshAccess {
  /** For `ssh -F`. It also maps board names to addresses. */
  readonly configFile: string;
  readonly publicKeyFile: string;
  readonly user: string;
}

/** Runs commands on one board. */
export class BoardShell {
  readonly number: number;
  readonly name: string;
  readonly address: string;
  private readonly ssh: SshAccess;
  private readonly timeoutMs: number;

  constructor(number: number, ssh: SshAccess, timeoutMs: number) {
    this.number = number;
    this.name = `board${number}`;
    this.address = addressOf(number);
    this.ssh = ssh;
    this.timeoutMs = timeoutMs;
  }

  /** Runs a script as root with `bash -e`. Resolves to its output, or rejects if it fails. */
  sh(script: string): Promise<string> {
    return this.shWithInput(script, '/dev/null');
  }

  /** Like `sh`, but as the login user, who enters the password whenever sudo asks for it. */
  shAsUser(script: string): Promise<string> {
    return this.shWithInput(script, '/dev/null', false);
  }

  /** Like `shAsUser`, but in a terminal, where the script can get Enter and Ctrl-C. */
  openTerminal(script: string): Program {
    const typed = quoteForShell(`sudo() { command sudo --askpass "$@"; }\n${script}`);
    const command = `${ASKPASS} TERM=dumb bash -ec ${typed}`;
    return new Program('ssh', ['-tt', '-F', this.ssh.configFile, this.name, command]);
  }

  /** Copies a file with its mode and creates its parent directories. Does not flush. */
  async put(localPath: string, boardPath: string): Promise<void> {
    const mode = (fs.statSync(localPath).mode & 0o777).toString(8);
    const [dir, file] = [path.dirname(boardPath), boardPath].map(quoteForShell);
    await this.shWithInput(`mkdir -p ${dir}; cat >${file}; chmod ${mode} ${file}`, localPath);
  }

  private shWithInput(script: string, inputFile: string, asRoot = true): Promise<string> {
    const sudo = asRoot && this.ssh.user !== 'root' ? 'sudo ' : '';
    const ssh = [this.name, `${ASKPASS} ${sudo}bash -ec ${quoteForShell(script)}`];
    const env = { CONFIG: this.ssh.configFile, INPUT: inputFile };
    const call = 'exec ssh -F "$CONFIG" "$0" "$1" <"$INPUT"';
    return run('sh', ['-c', call, ...ssh], { env, timeoutMs: this.timeoutMs });
  }
}

export async function makeSshAccess(
  dir: string,
  numbers: readonly number[],
  { user = 'pi', timeoutSeconds = 5 } = {},
): Promise<SshAccess> {
  const key = path.join(dir, 'ssh-key');
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  const lines = [
    `User ${user}`,
    `IdentityFile ${key}`,
    'IdentitiesOnly yes',
    'BatchMode yes',
    'StrictHostKeyChecking no',
    'UserKnownHostsFile /dev/null',
    'LogLevel ERROR',
    // The default key exchange and cipher cost more processor time.
    'KexAlgorithms curve25519-sha256',
    'Ciphers aes128-gcm@openssh.com',
    // A board without power sends nothing, so only these timeouts close a connection to it.
    `ConnectTimeout ${timeoutSeconds}`,
    'ServerAliveInterval 1',
    `ServerAliveCountMax ${timeoutSeconds}`,
    ...numbers.flatMap((n) => [`Host board${n}`, `  HostName ${addressOf(n)}`]),
  ];
  const configFile = path.join(dir, 'ssh-config');
  fs.writeFileSync(configFile, `${lines.join('\n')}\n`);
  return { configFile, publicKeyFile: `${key}.pub`, user };
}

/** Quotes `text` as one shell word. */
export function quoteForShell(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
