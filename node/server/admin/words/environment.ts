/** The properties for `envi`, under ZooKeeper's names with `node.` in place of `java.`. */
import os from 'node:os';
import process from 'node:process';

const MIB = 1024 * 1024;
/** What ZooKeeper prints for a missing value. */
const UNKNOWN = '<NA>';

export function processEnvironment(): Array<readonly [name: string, value: string]> {
  return [
    ['host.name', orUnknown(os.hostname)],
    ['node.version', process.versions.node],
    ['node.home', process.execPath],
    ['v8.version', process.versions.v8],
    ['os.name', os.type()],
    ['os.arch', os.arch()],
    ['os.version', os.release()],
    // A service may run as a user that has no entry in the user database.
    ['user.name', orUnknown(() => os.userInfo().username, String(process.getuid?.() ?? UNKNOWN))],
    ['user.home', orUnknown(() => os.userInfo().homedir, orUnknown(os.homedir))],
    ['user.dir', orUnknown(process.cwd)],
    ['os.memory.free', `${Math.floor(os.freemem() / MIB)}MB`],
    ['os.memory.max', `${Math.floor(os.totalmem() / MIB)}MB`],
    ['os.memory.total', orUnknown(() => `${Math.floor(process.memoryUsage.rss() / MIB)}MB`)],
  ];
}

function orUnknown(read: () => string, fallback = UNKNOWN): string {
  try {
    return read();
  } catch {
    return fallback;
  }
}
