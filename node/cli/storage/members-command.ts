/**
 * `picket members FILE`: says with whom the peer of this configuration has to agree before it
 * serves, and forgets it for who has lost the others for good. Why peers remember that:
 * core/zab/membership-memory.ts.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { quorumVerifierOf } from '../../config/config-text.ts';
import { loadConfigFile } from '../../config/load-config.ts';
import type { PeerConfig } from '../../config/peer-config.ts';
import { listed, type VoterList, voterListOf } from '../../core/zab/voter-list.ts';
import { VotersFileError } from '../../log/errors.ts';
import { lockDirectory } from '../../log/lock/lock-file.ts';
import { OsDisk } from '../../log/os-disk.ts';
import { readVoters, VOTERS_NAME } from '../../replica/voters-file.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { Progress } from './progress.ts';
import { runTool } from './tool-errors.ts';

export interface MembersOptions {
  readonly forget: boolean;
}

const COST = [
  'Who forgets them may lose writes: all that only the missing servers had acknowledged. Those',
  'must never start again with their data: empty their dataDir first, all but myid.',
];

/** Resolves to the exit code. */
export function runMembers(file: string, { forget }: MembersOptions): Promise<number> {
  return runTool(new Progress(), async () => {
    const { config } = loadConfigFile(file);
    const lines = forget ? forgetVoters(config) : describe(config, remembered(config));
    process.stdout.write(`${lines.join('\n')}\n`);
    return ExitCode.ok;
  });
}

function remembered({ dataDir }: PeerConfig): readonly VoterList[] {
  return fs.existsSync(dataDir) ? readVoters(new OsDisk(), dataDir) : [];
}

function describe(config: PeerConfig, lists: readonly VoterList[]): string[] {
  const own = voterListOf(quorumVerifierOf(config));
  const servers = config.servers.length === 0 ? 'no server lines: the peer is alone' : listed(own);
  const last = lists.length === 0 ? 'nobody yet' : lists.map(listed).join(', and before with ');
  const head = [`zoo.cfg has    ${servers}`, `last served    with ${last}`];
  if (lists.every((list) => list === own))
    return [...head, '', 'The peer needs a majority of them.'];
  if (config.servers.length === 0) return [...head, '', 'Without server lines it asks nobody.'];
  return [
    ...head,
    '',
    'The peer waits until a majority of each list is there. If zoo.cfg is an old one, correct it.',
    'If too many of the others are lost for good: picket members --forget',
    ...COST,
  ];
}

function forgetVoters(config: PeerConfig): string[] {
  const { dataDir } = config;
  if (!fs.existsSync(dataDir)) return ['There is nothing to forget: this peer remembers nobody.'];
  const lock = lockDirectory(dataDir);
  try {
    const lists = readable(config);
    if (lists?.length === 0) return ['There is nothing to forget: this peer remembers nobody.'];
    const disk = new OsDisk();
    disk.removeSync(path.join(dataDir, VOTERS_NAME));
    disk.syncDirectorySync(dataDir);
    const whom = lists === null ? '' : `: ${lists.map(listed).join(', and before ')}`;
    return [
      `Forgotten with whom this peer last served${whom}.`,
      'It now needs a majority of the servers in its zoo.cfg alone.',
      ...COST,
    ];
  } finally {
    lock.release();
  }
}

/** Null where the file cannot be understood: it goes all the same. */
function readable(config: PeerConfig): readonly VoterList[] | null {
  try {
    return remembered(config);
  } catch (error) {
    if (error instanceof VotersFileError) return null;
    throw error;
  }
}
