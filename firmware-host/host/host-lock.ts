/** One host agent per server. The lock is an abstract Unix socket, so any exit releases it. */
import fs from 'node:fs';
import net from 'node:net';
import { errorCode } from '../../node/core/system-error.ts';
import { explainDirectoryError } from '../../node/storage/log/errors.ts';
import { OsDisk } from '../../node/storage/log/os-disk.ts';

export class HostLockedError extends Error {
  override readonly name = 'HostLockedError';

  constructor(directory: string) {
    super(`another host agent manages the server in ${directory}; stop that one first`);
  }
}

/**
 * Resolves to a function that releases the lock. Rejects with a HostLockedError if another host
 * agent holds it. Creates the directory, as a server does on its first start.
 */
export async function acquireHostLock(directory: string): Promise<() => void> {
  try {
    new OsDisk().makeDirectorySync(directory);
  } catch (error) {
    throw explainDirectoryError(error, directory);
  }
  const server = net.createServer((socket) => socket.destroy());
  await new Promise<void>((resolve, reject) => {
    server.once('error', (error) => {
      reject(errorCode(error) === 'EADDRINUSE' ? new HostLockedError(directory) : error);
    });
    server.listen(`\0${hostLockName(directory)}`, resolve);
  });
  server.unref();
  return () => server.close();
}

/** The name of the abstract socket. The directory must exist. */
export function hostLockName(directory: string): string {
  const { dev, ino } = fs.statSync(directory);
  return `picket-host-${dev}-${ino}`;
}
