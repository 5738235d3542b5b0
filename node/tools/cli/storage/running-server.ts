/**
 * Finds the ZooKeeper server that runs with a given zoo.cfg or data directory. It searches the
 * command lines in /proc. Searching for an open log would miss a server that has not written yet.
 */
import fs from 'node:fs';
import path from 'node:path';
import { attempt, listOrEmpty, statOf } from '../../../common/formats/optional-files.ts';
import { readConfiguredDirectories } from '../../../storage/offline/config-directories.ts';

const MAIN_CLASS =
  /^org\.apache\.zookeeper\.server\.(?:quorum\.QuorumPeerMain|ZooKeeperServerMain)$/;

interface RunningServer {
  readonly pid: number;
  /** The JVM's arguments, before the main class. */
  readonly args: readonly string[];
  /** As seen from this process. A server that was given a port and a directory has no file. */
  readonly config: string | undefined;
  readonly dataDir: string;
}

/** The server's pid, or null if this user can see no such server. */
export function findServerPid(dataDir: string): number | null {
  return findServer('dataDir', dataDir)?.pid ?? null;
}

export function findServerByConfig(file: string): RunningServer | undefined {
  return findServer('config', file);
}

function findServer(field: 'config' | 'dataDir', location: string): RunningServer | undefined {
  const id = readFileId(location);
  for (const name of id === null ? [] : listOrEmpty('/proc')) {
    // Reading fails if the process has exited or belongs to another user.
    const server = /^\d+$/.test(name) ? attempt(() => readServer(Number(name))) : undefined;
    if (server !== undefined && readFileId(server[field] ?? '') === id) return server;
  }
  return undefined;
}

function readServer(pid: number): RunningServer | undefined {
  const proc = `/proc/${pid}`;
  const args = fs.readFileSync(path.join(proc, 'cmdline'), 'utf8').split('\0');
  const main = args.findIndex((arg) => MAIN_CLASS.test(arg));
  if (main === -1) return undefined;
  const cwd = fs.readlinkSync(path.join(proc, 'cwd'));
  const resolve = (name: string): string => path.join(proc, 'root', path.resolve(cwd, name));
  const [first = '', second = ''] = args.slice(main + 1);
  const config = /^\d+$/.test(first) ? undefined : resolve(first);
  const dataDir = resolve(
    config === undefined ? second : readConfiguredDirectories(config).dataDir,
  );
  return { pid, args: args.slice(0, main), config, dataDir };
}

/** Device and inode, which are the same for all paths to a file or directory. */
function readFileId(location: string): string | null {
  const stat = statOf(location);
  return stat === undefined ? null : `${stat.dev} ${stat.ino}`;
}
