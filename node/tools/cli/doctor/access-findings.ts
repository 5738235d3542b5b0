/** Checks that the server's user can use the files in zoo.cfg, and that others cannot. */

import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { helpCommand, picket } from '../../../common/formats/command-text.ts';
import { listOrEmpty, statOf } from '../../../common/formats/optional-files.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { type Finding, type Findings, finding } from '../../../core/boards/finding.ts';
import { accessErrorCode, isOwnFolder, listAncestors } from '../../../storage/log/denied-access.ts';
import { findExistingAncestor } from '../../../storage/log/file-system.ts';
import {
  DATA_FOLDERS,
  ENSEMBLE_FILE_NAME,
  journalDirectoryOf,
  KERNEL_LOCK_NAME,
  MY_ID_FILE_NAME,
  SET_ASIDE_NAME,
  snapshotDirectoryOf,
  VOTERS_FILE_NAME,
} from '../../../storage/log/layout.ts';
import { keptDirectoryOf } from '../../../storage/log/snapshots/kept-names.ts';
import {
  type LocalServer,
  nameOfUser,
  type ServerUser,
} from '../../management/board/local-server.ts';
import { isWorldReadable, listExposures } from '../../management/checks/exposures.ts';
import { listInputFiles } from '../../management/checks/input-files.ts';
import { type AccessCheck, findDenied } from '../check/file-access.ts';

const { R_OK, W_OK, X_OK } = fs.constants;
const FULL_ACCESS = R_OK | W_OK | X_OK;
/** The most files checked per directory, to keep the child process's command line short. */
const FILES_MAX = 200;
const DATA_FOLDER = new RegExp(`^(${[...DATA_FOLDERS, SET_ASIDE_NAME].join('|')})(\\.|$)`);
/** As in `set-aside.1/diverged/journal/FILE`. */
const DATA_DEPTH = 3;

/** Throws CommandError unless this process runs as root or as the server's user. */
export function* accessFindings({ config, user, unit }: LocalServer): Findings {
  if (user === undefined || config.dataDir === '') return;
  const directories = [...new Set([config.dataDir, config.dataLogDir])];
  const inputs = listInputFiles(config).map((file): AccessCheck => [path.resolve(file), R_OK]);
  const ancestors = [...directories, ...inputs.map(([file]) => file)].flatMap(listAncestors);
  const ancestorChecks = [...new Set(ancestors)]
    .filter((directory) => !directories.includes(directory))
    .map((directory): AccessCheck => [directory, X_OK]);
  const denied = findDenied([...ancestorChecks, ...inputs, ...listDataChecks(config)], user);
  if (denied === null) {
    const text = `permissions were not checked, because this process cannot become ${user.name}`;
    yield finding('note', 'not-examined', text);
    return;
  }
  const denial = (action: string, remedy: string): Finding => {
    const text = `permission denied: the server's user ${user.name} cannot ${action}`;
    const hint = `if the server runs as another user, run ${picket('doctor', true)}. Otherwise: `;
    const mayBeOtherUser = user.isGuessed && process.getuid?.() !== 0;
    return finding('error', 'permissions', text, mayBeOtherUser ? hint + remedy : remedy);
  };
  const [deniedAncestor] = denied
    .filter((it) => ancestorChecks.includes(it))
    .map(([directory]) => directory);
  if (deniedAncestor !== undefined) {
    const remedy = "allow that, or move the server's files out of that directory";
    yield denial(`enter ${describeFile(deniedAncestor)}`, remedy);
    return;
  }
  const [deniedDataFile, ...otherDeniedFiles] = denied
    .filter((it) => !inputs.includes(it))
    .map(([file]) => file);
  if (deniedDataFile !== undefined) {
    const others =
      otherDeniedFiles.length === 0 ? '' : `, nor ${otherDeniedFiles.length} more of its files`;
    yield denial(
      `use ${describeFile(deniedDataFile)}${others}`,
      ownershipRemedy(directories, user),
    );
  }
  for (const [file] of denied.filter((it) => inputs.includes(it))) {
    const quoted = shellQuote(file);
    const remedy = `sudo chgrp ${user.gid} ${quoted} && sudo chmod g+r ${quoted}`;
    yield denial(`read ${describeFile(file)}`, remedy);
  }
  if (unit?.get('ProtectSystem') !== 'strict') return;
  const writable = [
    ...(unit.get('StateDirectory')?.match(/\S+/g) ?? []).map((name) => `/var/lib/${name}`),
    ...(unit.get('ReadWritePaths')?.match(/\/\S*/g) ?? []),
  ];
  for (const directory of directories) {
    if (writable.some((it) => !path.relative(it, directory).startsWith('..'))) continue;
    const text = `the systemd unit does not allow the server to write to ${directory}`;
    const remedy =
      'add it to ReadWritePaths: ' +
      `see ${helpCommand('start/install#changing-the-data-directory')}`;
    yield finding('error', 'permissions', text, remedy);
  }
}

/** Finds secrets and data that every user of this board can read. */
export function* readableFindings(checked: ConfigReadResult): Findings {
  const { config, findings } = checked;
  if (findings.problems.length > 0) return;
  for (const { code, text } of listExposures(checked)) {
    if (code === 'file-readable') yield finding('warning', code, text);
  }
  const folders = [...new Set([config.dataDir, config.dataLogDir])]
    .flatMap((root) => listReadable(root).map((name) => path.join(root, name)))
    .filter((it) => DATA_FOLDER.test(path.basename(it)) && hasWorldReadableFile(it));
  if (folders.length === 0) return;
  const text = `every user of this board can read all znodes in ${folders.join(', ')}`;
  const remedy = `sudo chmod -R o-rwx ${folders.map(shellQuote).join(' ')}`;
  yield finding('warning', 'file-readable', text, remedy);
}

function hasWorldReadableFile(file: string, depth = DATA_DEPTH): boolean {
  if (!statOf(file)?.isDirectory()) return isWorldReadable(file);
  const names = depth === 0 ? [] : listReadable(file);
  return names.some((name) => hasWorldReadableFile(path.join(file, name), depth - 1));
}

/** The files that a server only reads. */
function listDataChecks(config: PeerConfig): AccessCheck[] {
  const { dataDir, dataLogDir } = config;
  const [journal, snapshots] = [journalDirectoryOf(config), snapshotDirectoryOf(config)];
  const roots = [...new Set([dataDir, dataLogDir])];
  const filesIn = (directory: string, mode: number): AccessCheck[] =>
    listReadable(directory).map((name) => [path.join(directory, name), mode]);
  return [
    ...roots.map((it): AccessCheck => [findExistingAncestor(it), FULL_ACCESS]),
    ...[journal, snapshots].map((it): AccessCheck => [it, FULL_ACCESS]),
    ...roots.map((it): AccessCheck => [path.join(it, KERNEL_LOCK_NAME), R_OK | W_OK]),
    ...[MY_ID_FILE_NAME, VOTERS_FILE_NAME, ENSEMBLE_FILE_NAME].map(
      (name): AccessCheck => [path.join(dataDir, name), R_OK],
    ),
    ...filesIn(journal, R_OK | W_OK),
    ...filesIn(snapshots, R_OK).filter(([file]) => file !== keptDirectoryOf(snapshots)),
  ];
}

function listReadable(directory: string): string[] {
  if (accessErrorCode(directory, R_OK) !== '') return [];
  const names = listOrEmpty(directory).filter((name) => !/^(\.|lost\+found$)/.test(name));
  return names.slice(0, FILES_MAX);
}

/** Never suggests `chown -R` for a directory that has other uses. */
function ownershipRemedy(directories: readonly string[], { name }: ServerUser): string {
  const isShared = directories.some((directory) =>
    listOrEmpty(directory).some((entry) => {
      const isKnown = isOwnFolder(entry) || entry.startsWith(SET_ASIDE_NAME);
      return !isKnown && statOf(path.join(directory, entry))?.isDirectory() === true;
    }),
  );
  if (isShared) return "give the user full access to the server's files, or its own directory";
  const paths = directories.map(shellQuote).join(' ');
  const create = directories.every((it) => fs.existsSync(it)) ? '' : `sudo mkdir -p ${paths} && `;
  return `${create}sudo chown -R ${name} ${paths} && sudo chmod -R u+rwX ${paths}`;
}

function describeFile(file: string): string {
  const stats = statOf(file);
  if (stats === undefined) return file;
  return `${file} (owner ${nameOfUser(stats.uid)}, mode ${(stats.mode & 0o777).toString(8)})`;
}
