/** Examines data that recovery has rejected, to decide whether to repair it. It writes nothing. */
import path from 'node:path';
import type { PeerConfig, ServerSpec } from '../../../common/config/peer-config.ts';
import { boardCommand } from '../../../common/config/remedies.ts';
import { CborError } from '../../../common/formats/cbor.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { decodeFields } from '../../../common/jute/trailer.ts';
import { membersIn } from '../../../core/zab/journal-record.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import { parseVoterList } from '../../../core/zab/voter-list.ts';
import { REPAIRS_MAX, readRepairCount, TOO_MANY_REPAIRS } from '../../log/damaged-files.ts';
import type { Disk } from '../../log/disk.ts';
import { JournalDamagedError, NotRepairedError, SnapshotDamagedError } from '../../log/errors.ts';
import { isHighWaterMarkFile } from '../../log/journal/high-water-mark.ts';
import { readSegment } from '../../log/journal/journal-files.ts';
import { findRecord, HEADER_KEY, RecordType, readSegmentRecord } from '../../log/journal/record.ts';
import { decodeRecord } from '../../log/journal/record-body.ts';
import { SEGMENT_VERSION, segmentSeq } from '../../log/journal/segment-header.ts';
import {
  type DataDirs,
  journalDirectoryOf,
  snapshotDirectoryOf,
  VOTERS_FILE_NAME,
} from '../../log/layout.ts';
import {
  FRAME_HEADER_BYTES,
  frameHeader,
  SNAPSHOT_VERSION,
  snapshotZxid,
} from '../../log/snapshots/snapshot-format.ts';
import { peekEnsembleId, peekJournalId } from '../ensemble-file.ts';
import { readStateLines } from '../state-file.ts';
import { readSuccessor } from '../superseded-file.ts';

export type Damage = JournalDamagedError | SnapshotDamagedError;

const HEADER_BYTES_MAX = 4096;
const NEWER_FORMAT = 'a newer version of Picket has written the data; install that version';

export function isDamage(error: unknown): error is Damage {
  return error instanceof JournalDamagedError || error instanceof SnapshotDamagedError;
}

/** The error with which the server must exit, or null if it may wait for a repair. */
export function refuseRepair(disk: Disk, config: PeerConfig, damage: Damage): Error | null {
  if (config.mode === 'standalone' || isOnlyServer(disk, config)) {
    const reason = 'No other server has a copy of the data';
    return new NotRepairedError(
      damage,
      reason,
      `Restore a backup: see ${helpCommand('operate/backup')}`,
    );
  }
  const obstacle = findObstacle(disk, config);
  if (!config.repair.isEnabled) {
    const hint = 'With picket.repair=true, the server repairs such damage by itself';
    const remedy = `To copy the leader's data now, run: ${boardCommand(config, 'set-aside')}`;
    return obstacle === null ? new NotRepairedError(damage, hint, remedy) : damage;
  }
  if (obstacle === null) return null;
  // Setting the data aside would let the failing disk vote again.
  const remedy =
    obstacle === TOO_MANY_REPAIRS ? `See ${helpCommand('operate/recovery#limits')}` : damage.remedy;
  return new NotRepairedError(damage, `Not repaired: ${obstacle}`, remedy);
}

/** The last readable members in the journal. They may be outdated, and only help find a leader. */
export function salvageServers(disk: Disk, dirs: DataDirs): readonly ServerSpec[] {
  const directory = journalDirectoryOf(dirs);
  const seqs = disk.listSync(directory).flatMap((name) => segmentSeq(name) ?? []);
  for (const seq of seqs.reverse()) {
    try {
      const { bytes, header, key, begin } = readSegment(disk, directory, seq);
      let members = begin?.state.members;
      for (let it = findRecord(bytes, header.start, key); it; it = findRecord(bytes, it.end, key)) {
        if (it.type === RecordType.members || it.type === RecordType.snapshot)
          members = membersIn(decodeRecord(it)) ?? members;
      }
      if (members || begin) return parseConfiguration(members?.committed ?? '')?.servers ?? [];
    } catch (error) {
      if (!isDamage(error) && !(error instanceof CborError)) throw error;
    }
  }
  return [];
}

/** zoo.cfg alone cannot tell, because servers may have joined since it was written. */
function isOnlyServer(disk: Disk, config: PeerConfig): boolean {
  const isAlone = (servers: readonly ServerSpec[]): boolean =>
    servers.every(({ sid }) => sid === config.sid);
  const voters = readStateLines(disk, config.dataDir, VOTERS_FILE_NAME) ?? [];
  const lists = voters.map((list) => [...(parseVoterList(list)?.participants ?? [])]);
  const hasServedAlone = lists.length > 0 && lists.every((it) => `${it}` === `${config.sid}`);
  return hasServedAlone && isAlone(config.servers) && isAlone(salvageServers(disk, config));
}

function findObstacle(disk: Disk, config: PeerConfig): string | null {
  const [journal, snapshots] = [journalDirectoryOf(config), snapshotDirectoryOf(config)];
  // Recovery stops at the first damage, which can hide what the other headers show.
  for (const head of readHeads(disk, journal, segmentSeq)) {
    const header = readSegmentRecord(head, 0, HEADER_KEY);
    if (header === null) continue;
    const fields = decodeFields(header.payload);
    if (Number(fields.get('version')) > SEGMENT_VERSION) return NEWER_FORMAT;
    const sid = Number(fields.get('sid'));
    if (sid !== config.sid) return `the journal belongs to server ${sid}`;
  }
  if (readHeads(disk, snapshots, snapshotZxid).some(isNewerSnapshot)) return NEWER_FORMAT;
  if (!disk.listSync(snapshots).some(isHighWaterMarkFile))
    return `${snapshots} is empty; mount its disk`;
  const id = peekJournalId(disk, config) && peekEnsembleId(disk, config);
  if (id === null) return 'the data has no settled ensemble id';
  if (readSuccessor(disk, config.dataDir, id) !== null)
    return "a recovery has replaced this server's ensemble";
  return readRepairCount(disk, config) >= REPAIRS_MAX ? TOO_MANY_REPAIRS : null;
}

function readHeads(
  disk: Disk,
  directory: string,
  parse: (name: string) => number | null,
): Buffer[] {
  const names = disk.listSync(directory).filter((name) => parse(name) !== null);
  return names.map((name) => {
    const head = Buffer.alloc(HEADER_BYTES_MAX);
    const file = disk.openSync(path.join(directory, name), 'read');
    file.readSync(head, 0);
    file.closeSync();
    return head;
  });
}

function isNewerSnapshot(head: Buffer): boolean {
  const payload = head.subarray(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + head.readUInt32BE(0));
  const isIntact = frameHeader(payload, 0).equals(head.subarray(0, FRAME_HEADER_BYTES));
  return isIntact && Number(decodeFields(payload).get('version')) > SNAPSHOT_VERSION;
}
