/**
 * Takes a kernel file lock through the `flock` command (util-linux, BusyBox), because Node has no
 * API for it. The command locks the open file that it inherits from this process. The lock
 * therefore outlives the command, and lasts until this process exits for any reason.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';

/** `problem` explains why locking was not possible. */
export type FlockResult = { readonly isLocked: boolean } | { readonly problem: string };

/** Exit code of the command when another process has the lock; it then prints nothing. */
const EXIT_LOCK_HELD = 1;

/** Never waits. A `shared` lock fails only if another process holds an exclusive one. */
export function lockOpenFile(fd: number, kind: 'exclusive' | 'shared'): FlockResult {
  const options = [kind === 'shared' ? '-s' : '-x', '-n', '3'];
  const stdio = ['ignore', 'ignore', 'pipe', fd] as const;
  const { status, error, stderr } = spawnSync('flock', options, { stdio: [...stdio] });
  if (error !== undefined) return { problem: `there is no flock command (${error.message})` };
  if (status === 0) return { isLocked: true };
  const output = stderr.toString().trim();
  if (status === EXIT_LOCK_HELD && output === '') return { isLocked: false };
  return {
    problem: `files cannot be locked there (${output || `flock exited with code ${status}`})`,
  };
}

/** File systems on which two boards or two mounts may both get the lock: see statfs(2). */
const SHARED_FILE_SYSTEMS: ReadonlyMap<bigint, string> = new Map([
  [0x6969n, 'NFS'],
  [0x517bn, 'SMB'],
  [0xff534d42n, 'SMB'],
  [0xfe534d42n, 'SMB'],
  [0x65735546n, 'FUSE'],
  [0x01021997n, '9P'],
  [0x786f4256n, 'a VirtualBox shared folder'],
  [0x00c36400n, 'Ceph'],
]);
/** The statfs type is truncated to this width, because 32-bit boards sign-extend it. */
const TYPE_BITS = 32;

/** The type of shared file system that `directory` is on, or null for a local one. */
export function detectSharedFileSystem(directory: string): string | null {
  const { type } = fs.statfsSync(directory, { bigint: true });
  return SHARED_FILE_SYSTEMS.get(BigInt.asUintN(TYPE_BITS, type)) ?? null;
}
