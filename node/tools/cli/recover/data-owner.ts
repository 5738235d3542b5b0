/** Editing zoo.cfg may need sudo, but new data files must still belong to the server's user. */
import fs from 'node:fs';
import process from 'node:process';

export async function asOwnerOf<T>(dataDir: string, action: () => Promise<T>): Promise<T> {
  const { uid, gid } = fs.statSync(dataDir);
  if (process.geteuid?.() !== 0 || uid === 0) return await action();
  const invokerGid = process.getegid?.() ?? 0;
  process.setegid?.(gid);
  process.seteuid?.(uid);
  try {
    return await action();
  } finally {
    process.seteuid?.(0);
    process.setegid?.(invokerGid);
  }
}

export function asInvoker(action: () => void): void {
  const [invoker = 0, owner = 0] = [process.getuid?.(), process.geteuid?.()];
  if (invoker === owner) return action();
  process.seteuid?.(invoker);
  try {
    action();
  } finally {
    process.seteuid?.(owner);
  }
}
