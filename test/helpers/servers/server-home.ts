/**
 * The directory of one `picket server` process, for tests that start it, check its exit code and
 * corrupt its data between runs. Also has helpers to mount a small tmpfs, where permitted.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { lockOwner } from '../../../node/storage/log/lock/lock-file.ts';
import { startPicket } from '../commands/run-picket.ts';
import type { Program } from '../system/processes.ts';
import { TICKS } from './timeouts.ts';

const EXIT_TIMEOUT_MS = 20_000;

export interface ServerExit {
  readonly code: number | null;
  readonly output: string;
}

export class ServerHome {
  readonly dir: string;

  constructor() {
    this.dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-server-'));
  }

  get dataDir(): string {
    return path.join(this.dir, 'data');
  }

  get configFile(): string {
    return path.join(this.dir, 'zoo.cfg');
  }

  /** The sorted paths of the segments or snapshots. */
  files(folder: 'journal' | 'snapshots'): string[] {
    const directory = path.join(this.dataDir, folder);
    return fs
      .readdirSync(directory)
      .filter((name) => !name.endsWith('.start'))
      .sort()
      .map((name) => path.join(directory, name));
  }

  /**
   * Writes a minimal zoo.cfg plus `extraLines`; without `server.N` lines the server is standalone.
   */
  configure(
    clientPort: number | string,
    extraLines: readonly string[] = [],
    dataDir = this.dataDir,
  ) {
    const lines = [
      `tickTime=${TICKS.tickTimeMs}`,
      `dataDir=${dataDir}`,
      `clientPort=${clientPort}`,
    ];
    lines.push('clientPortAddress=127.0.0.1', ...extraLines);
    fs.writeFileSync(this.configFile, `${lines.join('\n')}\n`);
  }

  start(file = this.configFile, env: Readonly<Record<string, string>> = {}): Program {
    return startPicket(['server', file], { env });
  }

  /** Starts and waits until the client port is served. */
  async serve(): Promise<Program> {
    const program = this.start();
    await program.waitFor(/picket is up/);
    return program;
  }

  /** Starts a server that is expected to exit, and waits for that. */
  async runToExit(
    file = this.configFile,
    env: Readonly<Record<string, string>> = {},
  ): Promise<ServerExit> {
    return await awaitExit(this.start(file, env));
  }

  /** Kills a server that a host agent or a script has started in a separate process group. */
  killServer(): void {
    const pid = lockOwner(this.dataDir);
    if (typeof pid === 'number') spawnSync('kill', ['-9', String(pid)]);
  }

  remove(): void {
    fs.rmSync(this.dir, { recursive: true, force: true });
  }
}

/** Waits for a process to exit by itself. */
export async function awaitExit(program: Program): Promise<ServerExit> {
  const { code, output } = await program.awaitExit(EXIT_TIMEOUT_MS);
  return { code, output };
}

/** Inverts one byte of a file. */
export function flipByte(file: string, offset: number): void {
  const bytes = fs.readFileSync(file);
  bytes[offset] = (bytes[offset] ?? 0) ^ 0xff;
  fs.writeFileSync(file, bytes);
}

/** Mounts a tmpfs on `directory` with mount `options` such as `size=1m`. */
export function mountTmpfs(directory: string, options: string): void {
  fs.mkdirSync(directory, { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', directory], { stdio: 'pipe' });
}

export function remount(directory: string, options: string): void {
  execFileSync('mount', ['-o', `remount,${options}`, directory], { stdio: 'pipe' });
}

export function unmount(directory: string): void {
  execFileSync('umount', ['-l', directory], { stdio: 'pipe' });
}

/** Why a file system cannot be mounted, or false. */
export function mountSkipReason(): string | false {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-mount-'));
  try {
    mountTmpfs(directory, 'size=64k');
    unmount(directory);
    return false;
  } catch {
    return 'this user may not mount a file system: run as root to test a full and a read-only disk';
  } finally {
    fs.rmSync(directory, { recursive: true, force: true });
  }
}
