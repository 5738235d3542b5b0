/**
 * Tests whether the server's user can use files. Root can use any file, so under sudo a child
 * process tests them as that user, which also covers groups and access control lists.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { hasTrait } from '../../../common/config/keys/key-traits.ts';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { keyStoreFiles } from '../../../common/tls/stores/split-store.ts';
import { accessErrorCode } from '../../../storage/log/denied-access.ts';
import {
  findLocalServer,
  type LocalServer,
  outputOf,
  type ServerUser,
} from '../../management/board/local-server.ts';
import { listInputFiles } from '../../management/checks/input-files.ts';
import { CommandError } from '../../management/command/command-error.ts';

export type AccessCheck = readonly [file: string, mode: number];

const { R_OK } = fs.constants;
const PACKAGE_USER = 'picket';
const PRIVATE_TMP = /^(\/var)?\/tmp\//;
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

/** Warns of the files that zoo.cfg names, but that the server could not read. */
export function checkFileAccess(read: ConfigReadResult, server?: LocalServer): void {
  const { config, settings } = read;
  const entries = [...settings.entries()].filter(([key]) => hasTrait(key, 'file'));
  if (entries.length === 0) return;
  // The playbooks check a copy of the file, which no unit names.
  const isManaged = config.installation === 'ansible';
  const { unit, user } =
    server ?? attempt(() => findLocalServer(read, isManaged ? PACKAGE_USER : undefined)) ?? {};
  const hasOwnTmp = (isManaged || unit !== undefined) && !PRIVATE_TMP.test(config.file);
  const inputs = listInputFiles(config).map((it): AccessCheck => [path.resolve(it), R_OK]);
  const denied = (user && attempt(() => findDenied(inputs, user))) || [];
  for (const [key, { value }] of entries) {
    if (hasOwnTmp && PRIVATE_TMP.test(value)) {
      const message = `the service cannot see ${value}; move the file out of that directory`;
      settings.warn(key, message, { code: 'file-hidden' });
    }
    const isKeyStore = key.endsWith('keyStore.location');
    for (const file of isKeyStore ? keyStoreFiles(value) : [value]) {
      if (!denied.some(([it]) => it === path.resolve(file))) continue;
      const quoted = shellQuote(file);
      const message =
        `the server's user ${user?.name} cannot read ${file}; let it enter the directory, and ` +
        `run: sudo chgrp ${user?.gid} ${quoted} && sudo chmod g+r ${quoted}`;
      settings.warn(key, message, { code: 'file-denied' });
    }
  }
}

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
