/**
 * Finds out whether a command needs sudo before it examines a server's files. To a user who may not
 * enter the dataDir they look missing, which would lead to false findings and harmful advice.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { readConfig } from '../../../common/config/load-config.ts';
import { readTextFile } from '../../../common/config/text-file.ts';
import { attempt, listOrEmpty, statOf } from '../../../common/formats/optional-files.ts';
import { accessErrorCode } from '../../../storage/log/denied-access.ts';
import {
  type DataDirs,
  journalDirectoryOf,
  snapshotDirectoryOf,
} from '../../../storage/log/layout.ts';
import { listInputFiles } from '../../management/checks/input-files.ts';

/**
 * `location` is a zoo.cfg, a dataDir or a data file. Returns undefined if this user has access, or
 * owns the dataDir: what the server's own user cannot read is a problem that sudo would hide.
 */
export function explainDenial(location: string, needsSecrets: boolean): string | undefined {
  if (!process.getuid?.()) return undefined;
  const denied = listNeededFiles(location, needsSecrets).find(
    (file) => accessErrorCode(file, fs.constants.R_OK) === 'EACCES',
  );
  return denied && `this user may not read ${denied}; run this command with sudo`;
}

function listNeededFiles(location: string, needsSecrets: boolean): string[] {
  if (statOf(location)?.isDirectory()) {
    const directories = { dataDir: location, dataLogDir: location };
    return isOwner(location) ? [] : listData(directories);
  }
  const config = attempt(() => readConfig(readTextFile(location), { file: location }).config);
  if (config === undefined) return [location];
  if (config.dataDir === '' || isOwner(config.dataDir)) return [];
  return [...listData(config), ...(needsSecrets ? listInputFiles(config) : [])];
}

function listData(directories: DataDirs): string[] {
  const { dataDir, dataLogDir } = directories;
  const folders = [journalDirectoryOf(directories), snapshotDirectoryOf(directories)];
  const files = folders.flatMap((it) => listOrEmpty(it).map((name) => path.join(it, name)));
  return [dataDir, dataLogDir, path.join(dataDir, 'myid'), ...folders, ...files];
}

function isOwner(directory: string): boolean {
  return statOf(directory)?.uid === process.getuid?.();
}
