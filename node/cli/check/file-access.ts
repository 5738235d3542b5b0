/**
 * Tests whether the server's user can use files. Root can use any file, so under sudo a child
 * process tests them as that user, which also covers groups and access control lists.
 */
import process from 'node:process';
import { accessErrorCode } from '../../log/denied-access.ts';
import { outputOf, type ServerUser } from '../../management/board/local-server.ts';
import { CommandError } from '../../management/command/command-error.ts';

export type AccessCheck = readonly [file: string, mode: number];

const AS_USER = `const [{ uid, gid, groups }, needs] = JSON.parse(process.argv[1]);
process.setgroups(groups);
process.setgid(gid);
process.setuid(uid);
for (const [index, [file, mode]] of needs.entries()) {
  try {
    require('node:fs').accessSync(file, mode);
  } catch (error) {
    if (error.code === 'EACCES') process.stdout.write(index + '\\n');
  }
}
process.stdout.write('done');`;

/**
 * Returns the checks that fail for `user`. Null if root cannot switch users, as in some containers.
 */
export function findDenied(checks: readonly AccessCheck[], user: ServerUser): AccessCheck[] | null {
  const ownUid = process.getuid?.();
  if (ownUid === user.uid) return checks.filter((it) => accessErrorCode(...it) === 'EACCES');
  if (ownUid !== 0) {
    throw new CommandError(`the server runs as user ${user.name}; run this with sudo`);
  }
  const output = outputOf(process.execPath, '-e', AS_USER, JSON.stringify([user, checks]));
  if (output === '') return null;
  const indexes = (output.match(/^\d+$/gm) ?? []).map(Number);
  return checks.filter((_, index) => indexes.includes(index));
}
