/**
 * Finds the ZooKeeper server that is running with a given data directory. It searches the command
 * lines in /proc. Searching for an open log would miss a server that has not written anything yet.
 */
import fs from 'node:fs';
import path from 'node:path';
import { listOrEmpty, statOf } from '../../formats/optional-files.ts';
import { readConfiguredDirectories } from '../../offline/config-directories.ts';

const MAIN_CLASS =
  /^org\.apache\.zookeeper\.server\.(?:quorum\.QuorumPeerMain|ZooKeeperServerMain)$/;

/** The server's pid, or null if this user can see no such server. */
export function findServerPid(dataDir: string): number | null {
  const directoryId = readDirectoryId(dataDir);
  for (const name of directoryId === null ? [] : listOrEmpty('/proc')) {
    if (!/^\d+$/.test(name)) continue;
    if (readDirectoryId(readServerDataDir(path.join('/proc', name))) === directoryId)
      return Number(name);
  }
  return null;
}

/** The server's dataDir as seen from this process. Empty if the process is not a server. */
function readServerDataDir(proc: string): string {
  try {
    const args = fs.readFileSync(path.join(proc, 'cmdline'), 'utf8').split('\0');
    const main = args.findIndex((arg) => MAIN_CLASS.test(arg));
    if (main === -1) return '';
    const cwd = fs.readlinkSync(path.join(proc, 'cwd'));
    const resolve = (name: string): string => path.join(proc, 'root', path.resolve(cwd, name));
    // The arguments are either a configuration file, or a port followed by a directory.
    const [first = '', second = ''] = args.slice(main + 1);
    return resolve(
      /^\d+$/.test(first) ? second : readConfiguredDirectories(resolve(first)).dataDir,
    );
  } catch {
    // The process has exited or belongs to another user.
    return '';
  }
}

/** Device and inode, which are the same for all paths to a directory. */
function readDirectoryId(directory: string): string | null {
  const stat = statOf(directory);
  return stat === undefined ? null : `${stat.dev} ${stat.ino}`;
}
