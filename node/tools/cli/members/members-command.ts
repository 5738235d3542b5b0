/**
 * `picket members FILE`: shows the configured and the last known voters. `--forget` clears the last
 * known voters, for when they are permanently lost. See core/zab/membership-memory.ts for why
 * servers store them. After a dynamic reconfiguration, the command shows or clears the member list
 * in the journal instead.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { buildQuorumVerifier } from '../../../common/config/config-text.ts';
import { loadConfigFile } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { listInterfaces } from '../../../common/names/interfaces.ts';
import { findServer } from '../../../core/zab/membership/configuration.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import { formatVoters, type VoterList, voterListOf } from '../../../core/zab/voter-list.ts';
import { explainUnchecked } from '../../../server/ensemble/probe-port.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { VotersFileError } from '../../../storage/log/errors.ts';
import { VOTERS_FILE_NAME } from '../../../storage/log/layout.ts';
import { lockDirectory } from '../../../storage/log/lock/lock-file.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { tryReadStoredMembership } from '../../../storage/offline/picket-data.ts';
import { readVoters } from '../../../storage/replica/voters-file.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { runTool } from '../../management/command/tool-errors.ts';
import { boardAccessOf } from '../../management/connection/board-access.ts';
import { resolveCommandTarget, type Target } from '../../management/connection/target.ts';
import { queryServers } from '../recover/survey.ts';
import { describeStoredMembers, forgetStoredMembers, reportMembers } from './stored-members.ts';

export interface MembersOptions {
  readonly forget: boolean;
  readonly json?: boolean;
}

const DATA_LOSS_WARNING = [
  'Forgetting voters loses any writes that only the missing servers had acknowledged.',
  'Those servers must never start again with their old data: empty their dataDir, except for myid.',
];

export function runMembers(file: string, { forget, json }: MembersOptions): Promise<number> {
  return runTool('members', async () => {
    const { config } = loadConfigFile(file);
    const stored = tryReadStoredMembership(config);
    if (forget && config.servers.length > 0) {
      const context = { opensSession: false, board: boardAccessOf(config) };
      const target = await resolveCommandTarget('members', {}, context);
      await refuseSecondEnsemble(config, target);
    }
    let lines: string[];
    if (json) lines = [JSON.stringify(reportMembers(config, stored), null, 2)];
    else if (stored === null || (stored.committed ?? stored.pending) === null)
      lines = forget ? forgetVoters(config) : describeVoters(config, readStoredVoters(config));
    else if (forget) lines = [...(await forgetStoredMembers(config)), ...DATA_LOSS_WARNING];
    else lines = describeStoredMembers(config, stored);
    process.stdout.write(`${lines.join('\n')}\n`);
    return ExitCode.ok;
  });
}

/** Throws CommandError if a known server has a leader under other voters than those in zoo.cfg. */
async function refuseSecondEnsemble(config: PeerConfig, target: Target): Promise<void> {
  const { committed, pending } = tryReadStoredMembership(config) ?? {};
  const stored = [committed, pending].flatMap((it) => parseConfiguration(it ?? '')?.servers ?? []);
  if (stored.length === 0 && tryReadStoredVoters(config)?.length === 0) return;
  const others = [...stored, ...config.servers].filter(({ sid }) => sid !== config.sid);
  const { survivors, opaque, lookupErrors } = await queryServers(target, others);
  const voters = voterListOf(buildQuorumVerifier(config));
  const serving =
    survivors.find(({ hasLeader, lists }) => hasLeader && lists[0] !== voters) ??
    opaque.find(({ hasLeader, sid }) => hasLeader && findServer(config, sid) === undefined);
  // Without a network, no address could be checked either.
  const unchecked = !serving && listInterfaces().length > 0 && explainUnchecked(lookupErrors);
  if (unchecked) throw new CommandError(unchecked, ExitCode.notRecovered);
  if (serving === undefined) return;
  throw new CommandError(
    `server ${serving.sid} serves with other voters than those in ${config.file}, so forgetting ` +
      'them could create a second ensemble',
    ExitCode.notRecovered,
    "Put that ensemble's server lines into the file, and start this server",
  );
}

function readStoredVoters({ dataDir }: PeerConfig): readonly VoterList[] {
  return fs.existsSync(dataDir) ? readVoters(new OsDisk(), dataDir) : [];
}

function describeVoters(config: PeerConfig, lists: readonly VoterList[]): string[] {
  const configured = voterListOf(buildQuorumVerifier(config));
  const servers =
    config.servers.length === 0 ? 'no server lines: standalone' : formatVoters(configured);
  const lastKnown = lists.length === 0 ? 'none' : lists.map(formatVoters).join(', previously ');
  const head = [`configured voters  ${servers}`, `last known voters  ${lastKnown}`];
  if (lists.every((list) => list === configured))
    return [...head, '', 'The server needs a majority of these voters.'];
  if (config.servers.length === 0)
    return [...head, '', 'Without server lines, the server needs no other voters.'];
  return [
    ...head,
    '',
    'The server waits for a majority of each list. If zoo.cfg is out of date, correct it.',
    'If too many of the other servers are permanently lost, ' +
      `run ${picket('recover')} to forget them.`,
    ...DATA_LOSS_WARNING,
  ];
}

function forgetVoters(config: PeerConfig): string[] {
  const { dataDir } = config;
  if (!fs.existsSync(dataDir)) return ['Nothing to forget: this server has no stored voters.'];
  const lock = lockDirectory(dataDir);
  try {
    const lists = tryReadStoredVoters(config);
    if (lists?.length === 0) return ['Nothing to forget: this server has no stored voters.'];
    const disk = new OsDisk();
    disk.removeSync(path.join(dataDir, VOTERS_FILE_NAME));
    disk.syncDirectorySync(dataDir);
    const details = lists === null ? '' : `: ${lists.map(formatVoters).join(', and before that ')}`;
    return [
      `Forgot the last known voters${details}.`,
      'The server now needs only a majority of the servers in its zoo.cfg.',
      ...DATA_LOSS_WARNING,
    ];
  } finally {
    lock.release();
  }
}

/** Returns null if the voters file is invalid, so that `--forget` can still delete it. */
function tryReadStoredVoters(config: PeerConfig): readonly VoterList[] | null {
  try {
    return readStoredVoters(config);
  } catch (error) {
    if (error instanceof VotersFileError) return null;
    throw error;
  }
}
