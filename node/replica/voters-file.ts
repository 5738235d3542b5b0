/**
 * The file `voters` in dataDir: the lists of voters that this peer remembers from one run to the
 * next (why: core/zab/membership-memory.ts). It stands beside journal and snapshots, not in them,
 * so that earlier versions read those as before, and a copy of them can found another ensemble. One
 * list a line; lines that begin with # are for people.
 */
import path from 'node:path';
import { type VoterList, verifierOf } from '../core/zab/voter-list.ts';
import type { Disk } from '../log/disk.ts';
import { VotersFileError } from '../log/errors.ts';
import { readStateLines } from './state-file.ts';

export const VOTERS_NAME = 'voters';

const EXPLANATION = `# The servers with a vote when this peer last served.
# It needs a majority of them even with an old zoo.cfg: see picket members.
`;

/** Blocks. Throws VotersFileError for a file that is not as it was written. */
export function readVoters(disk: Disk, dataDir: string): readonly VoterList[] {
  const lists = readStateLines(disk, dataDir, VOTERS_NAME);
  if (lists === null) return [];
  if (lists.length === 0 || lists.some((list) => verifierOf(list) === null)) {
    throw new VotersFileError(path.join(dataDir, VOTERS_NAME));
  }
  return lists;
}

export function votersText(lists: readonly VoterList[]): string {
  return `${EXPLANATION}${lists.join('\n')}\n`;
}
