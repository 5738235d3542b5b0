/** Shows and replaces the member list that a reconfiguration has stored in a server's journal. */

import { randomInt } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { isReconfigurable } from '../../../common/config/config-text.ts';
import { describeOverride, memberLines } from '../../../common/config/members-in-force.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import type { StoredMembership } from '../../../core/zab/journal-record.ts';
import {
  formatMembership,
  haveSameMembers,
  type Membership,
} from '../../../core/zab/membership/configuration.ts';
import { storedInForce } from '../../../core/zab/membership/configurations.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import { parseConfigVersion } from '../../../core/zab/voter-list.ts';
import { epochOf, makeZxid } from '../../../core/zxid.ts';
import { openDataDirs } from '../../../storage/log/data-dir.ts';
import { recoverJournal } from '../../../storage/log/journal/recovery.ts';
import {
  journalDirectoryOf,
  snapshotDirectoryOf,
  VOTERS_FILE_NAME,
} from '../../../storage/log/layout.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { predictStart } from '../../../storage/offline/start-prediction.ts';
import { formatObstacle } from '../../../storage/replica/start-decision.ts';

export interface MembersReport {
  /** False while the server lines of zoo.cfg are in force. */
  readonly isReconfigured: boolean;
  /** In hexadecimal, as in the config znode. */
  readonly version: string;
  readonly lines: readonly string[];
}

export function reportMembers(config: PeerConfig, stored: StoredMembership | null): MembersReport {
  const inForce = storedInForce(config, stored);
  const members = inForce ?? config;
  const version = members.configVersion.toString(16);
  return { isReconfigured: inForce !== null, version, lines: memberLines(members) };
}

export function describeStoredMembers(config: PeerConfig, stored: StoredMembership): string[] {
  const list = (title: string, members: Membership): string[] => [
    `${title} (version ${members.configVersion.toString(16)}):`,
    ...memberLines(members),
  ];
  const inForce = storedInForce(config, stored) ?? config;
  const pending = parseConfiguration(stored.pending ?? '');
  const start = predictStart(config);
  const note = 'reason' in start ? formatObstacle(start) : describeOverride(config, inForce);
  const comparison = haveSameMembers(config, inForce)
    ? 'has the same members'
    : 'differs, but is recent enough for automatic voters';
  return [
    ...list('Current members', inForce),
    ...(pending === null ? [] : ['', ...list('Not known to be committed', pending)]),
    '',
    note === null ? `${config.file} ${comparison}.` : `Note: ${note}`,
  ];
}

/** Puts the server lines of zoo.cfg in force on a stopped server. Throws StorageError. */
export async function forgetStoredMembers(config: PeerConfig): Promise<string[]> {
  const { lock } = openDataDirs(config, { warn: () => undefined });
  try {
    const disk = new OsDisk();
    // Update the journal last, so that an interrupted run can be repeated.
    fs.rmSync(path.join(config.dataDir, VOTERS_FILE_NAME), { force: true });
    disk.syncDirectorySync(config.dataDir);
    await new Promise<void>((resolve, reject) => {
      const { journal, members, promisedEpoch, confirmed } = recoverJournal(
        {
          ...config.journal,
          disk,
          directory: journalDirectoryOf(config),
          snapshotDirectory: snapshotDirectoryOf(config),
          sid: config.sid,
          newSeed: () => randomInt(2 ** 32),
          onFailed: reject,
        },
        { begin: () => undefined, apply: () => undefined },
      );
      // Raise the version, or any server that still has the old member list would restore it.
      const versions = [members?.committed, members?.pending].map((it) =>
        parseConfigVersion(it ?? ''),
      );
      const epoch =
        Math.max(promisedEpoch, ...[config.configVersion, ...versions].map(epochOf)) + 1;
      const text = formatMembership({ ...config, configVersion: makeZxid(epoch, 1) });
      const committed = isReconfigurable(config) ? text : null;
      journal.append([{ type: 'members', members: { committed, pending: null } }], confirmed, () =>
        journal.close(resolve),
      );
    });
    return [
      'Forgot the members of the last reconfiguration.',
      'The server now needs only a majority of the servers in its zoo.cfg.',
    ];
  } finally {
    lock.release();
  }
}
