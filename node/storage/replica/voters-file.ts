/**
 * The `voters` file in dataDir stores the last known voter lists across restarts (see
 * core/zab/membership-memory.ts). The lists are kept out of the journal and snapshots, so that
 * the data files can be copied to seed another ensemble. The `voters` file has one list per line;
 * lines that start with # are comments.
 */
import path from 'node:path';
import { parseVoterList, type VoterList } from '../../core/zab/voter-list.ts';
import type { Disk } from '../log/disk.ts';
import { VotersFileError } from '../log/errors.ts';
import { VOTERS_FILE_NAME } from '../log/layout.ts';
import { formatStateFile, readStateLines } from './state-file.ts';

const FILE_HEADER = `# The servers with a vote when this peer last served.
# It needs a majority of them even with an old zoo.cfg: see picket members.`;

/** Returns no lists if the file does not exist. Throws VotersFileError if it is invalid. */
export function readVoters(disk: Disk, dataDir: string): readonly VoterList[] {
  const lists = readStateLines(disk, dataDir, VOTERS_FILE_NAME);
  if (lists === null) return [];
  if (lists.length === 0 || lists.some((list) => parseVoterList(list) === null)) {
    throw new VotersFileError(path.join(dataDir, VOTERS_FILE_NAME));
  }
  return lists;
}

export function formatVotersFile(lists: readonly VoterList[]): string {
  return formatStateFile(FILE_HEADER, lists);
}
