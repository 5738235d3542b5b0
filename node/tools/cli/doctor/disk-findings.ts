/** Checks the disks of the data directories, and the data of a stopped server. */

import fs from 'node:fs';
import path from 'node:path';
import { boardCommand } from '../../../common/config/remedies.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { listOrEmpty, statOf } from '../../../common/formats/optional-files.ts';
import { type Findings, finding } from '../../../core/boards/finding.ts';
import { formatBytes } from '../../../core/quantities.ts';
import { formatVoters, parseVoterList } from '../../../core/zab/voter-list.ts';
import { lowSpaceProblem } from '../../../server/ensemble/health/own-problems.ts';
import { listDamagedFiles, readRepairCount } from '../../../storage/log/damaged-files.ts';
import { accessErrorCode } from '../../../storage/log/denied-access.ts';
import { findExistingAncestor } from '../../../storage/log/file-system.ts';
import {
  journalDirectoryOf,
  MY_ID_FILE_NAME,
  snapshotDirectoryOf,
} from '../../../storage/log/layout.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { Quarantine } from '../../../storage/replica/quarantine.ts';
import { isDamage, refuseRepair } from '../../../storage/replica/repair/damage-survey.ts';
import { readVoters } from '../../../storage/replica/voters-file.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import { REPAIR_NOTE } from '../../management/checks/data-findings.ts';
import { verifyData } from '../log/verify.ts';

const FREE_INODES_MIN = 4;
const FULL_REMEDY =
  'delete other files there, but never the journal or snapshots, and start the server: see ' +
  helpCommand('troubleshooting#disk-full');
export const READ_ONLY_REMEDY =
  'look for disk errors in dmesg. If there are any, replace the disk ' +
  `(see ${helpCommand('operate/recovery#replacing-a-disk')}); otherwise mount it read-write`;

export function* diskFindings({ config, user }: LocalServer): Findings {
  if (config.dataDir === '') return;
  const snapshots = snapshotDirectoryOf(config);
  const sizes = listOrEmpty(snapshots).map((it) => statOf(path.join(snapshots, it))?.size ?? 0);
  const snapshotBytes = Math.max(0, ...sizes);
  const { segmentBytes } = config.journal;
  const places = [
    [journalDirectoryOf(config), config.dataLogDir, segmentBytes],
    [snapshots, config.dataDir, snapshotBytes],
  ] as const;
  const reported = new Set<number | undefined>();
  for (const [subdirectory, configuredDirectory, neededBytes] of places) {
    const directory = findExistingAncestor(subdirectory);
    const device = statOf(directory)?.dev;
    const { blocks, bfree, bavail, bsize, files, ffree } = fs.statfsSync(directory);
    // Only root may use the reserved blocks. Some file systems report no counts.
    const freeBytes = blocks === 0 ? Infinity : (user?.uid === 0 ? bfree : bavail) * bsize;
    const disk = `the disk of ${configuredDirectory}`;
    const free = `${formatBytes(freeBytes)} free`;
    const lowSpace = lowSpaceProblem({
      directory: configuredDirectory,
      freeBytes,
      neededBytes: snapshotBytes + segmentBytes,
      files,
      ffree,
    });
    if (reported.has(device)) continue;
    if (accessErrorCode(directory, fs.constants.W_OK) === 'EROFS') {
      yield finding('error', 'disk-read-only', `${disk} is read-only`, READ_ONLY_REMEDY);
    } else if (freeBytes <= neededBytes) {
      const text = `${disk} is full: ${free}, and the next file needs ${formatBytes(neededBytes)}`;
      yield finding('error', 'disk-full', text, FULL_REMEDY);
    } else if (files > 0 && ffree < FREE_INODES_MIN) {
      yield finding('error', 'disk-full', `${disk} is full: it has no free inodes`, FULL_REMEDY);
    } else if (lowSpace !== undefined) yield lowSpace;
    else continue;
    reported.add(device);
  }
}

export function* dataFindings({ config, isRunning }: LocalServer): Findings {
  if (config.dataDir === '') return;
  const disk = new OsDisk();
  const [voters] = config.mode === 'standalone' ? readVoters(disk, config.dataDir) : [];
  if (voters !== undefined && (parseVoterList(voters)?.participants.size ?? 0) > 1) {
    const text =
      `${config.file} makes this server standalone, but its data is from an ensemble with the ` +
      `voters ${formatVoters(voters)}`;
    const forget = boardCommand(config, 'members --forget');
    const remedy = `restore the server.N lines, or else run: ${forget}`;
    yield finding('error', 'members-differ', text, remedy);
  } else if (config.servers.length === 0 && statOf(path.join(config.dataDir, MY_ID_FILE_NAME))) {
    const text =
      `${config.file} has no server.N lines, so this server is standalone, although ` +
      `${config.dataDir}/myid suggests that it belongs to an ensemble`;
    const remedy = "copy the other boards' server.N lines. If it should be standalone, delete myid";
    yield finding('warning', 'members-differ', text, remedy);
  }
  // Without a repair, only a start that has skipped damage leaves such a file.
  for (const file of readRepairCount(disk, config) === 0 ? listDamagedFiles(disk, config) : []) {
    const text = `the server has set the damaged file ${file} aside; no data is missing`;
    yield finding('warning', 'data', text, 'look for disk errors in dmesg, then delete the file');
  }
  // Reading the whole journal would slow down a running server's disk.
  if (isRunning) return;
  const { problem, files } = verifyData(config, (error) => {
    const refusal = isDamage(error) ? refuseRepair(disk, config, error) : error;
    return refusal?.message ?? `${error.problem}. ${REPAIR_NOTE}`;
  });
  if (problem !== null) yield finding('error', 'data', problem);
  for (const { file } of problem === null ? files.filter((it) => it.state === 'damaged') : []) {
    const remedy = 'the server can start without it, but check the disk';
    yield finding('warning', 'data', `${file} is damaged`, remedy);
  }
  if (new Quarantine({ disk, ...config }).isMarked) {
    const text = "the server stopped because its tree differs from the quorum's (exit code 27)";
    const remedy = "start it: it loads the leader's tree. If this recurs, test the board's memory";
    yield finding('error', 'data', text, remedy);
  }
}
