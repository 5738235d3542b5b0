/**
 * The restart after a full disk. A server that halts for ENOSPC or EDQUOT leaves a marker in the
 * runtime directory. While it exists, a start needs enough space to keep running, so that a restart
 * loop neither writes to the disk nor rejoins the ensemble. `picket await-space` waits for that.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { listOrEmpty, statOf } from '../../common/formats/optional-files.ts';
import { formatBytes } from '../../core/quantities.ts';
import { errorCode } from '../../core/system-error.ts';
import { accessErrorCode } from '../../storage/log/denied-access.ts';
import { StorageError } from '../../storage/log/errors.ts';
import { findDeviceNumber, findExistingAncestor } from '../../storage/log/file-system.ts';
import { lastZxidOf } from '../../storage/log/journal/fold.ts';
import { surveyJournal } from '../../storage/log/journal/journal-files.ts';
import { type SegmentBegin, segmentName } from '../../storage/log/journal/segment-header.ts';
import { SPARE_NAME } from '../../storage/log/journal/segment-pool.ts';
import { journalDirectoryOf, snapshotDirectoryOf } from '../../storage/log/layout.ts';
import { OsDisk } from '../../storage/log/os-disk.ts';
import { keptDirectoryOf } from '../../storage/log/snapshots/kept-names.ts';
import {
  bytesOf,
  readKept,
  releaseKept,
  reserveBytes,
  type StoredKept,
} from '../../storage/log/snapshots/kept-space.ts';
import { filterSnapshots, snapshotZxid } from '../../storage/log/snapshots/snapshot-format.ts';
import { RamFile } from '../runtime/board/fault-store.ts';
import { ExitCode } from '../runtime/exit-codes.ts';
import { HaltError } from '../runtime/halt.ts';

type SpaceConfig = Pick<PeerConfig, 'dataDir' | 'dataLogDir' | 'journal'>;

export interface Shortage {
  readonly text: string;
  /** Only an attempt to allocate the space has shown it, as with a quota. */
  readonly isHidden: boolean;
}

/** One for the start, one that is prepared ahead, and one to write to. */
const SEGMENTS_NEEDED = 3;
/** The tree may have grown since the last snapshot. */
const SNAPSHOT_GROWTH = 1.25;
const INODES_NEEDED = 8;
/** A start writes its lock files before it may free anything. */
const LOCK_BYTES = 16 * 1024;

export function fullDiskMarkerOf({ dataDir }: Pick<PeerConfig, 'dataDir'>): RamFile {
  return new RamFile('full', dataDir);
}

export function markFullDisk(config: Pick<PeerConfig, 'dataDir' | 'faults'>): void {
  if (!config.faults.isTrial) fullDiskMarkerOf(config).touch();
}

/** Call before anything is written. Throws HaltError, or returns true if it removed a marker. */
export function refuseFullDisk(config: SpaceConfig): boolean {
  const marker = fullDiskMarkerOf(config);
  const file = marker.paths.find((it) => fs.existsSync(it));
  if (file === undefined) return false;
  const shortage = findShortage(config);
  if (shortage === null) {
    marker.remove();
    return true;
  }
  throw new HaltError(
    ExitCode.journalIo,
    `not enough free space to write after the disk was full: ${shortage.text}. Free up space, ` +
      `but never delete the journal or the snapshots by hand. To try with less, delete ${file}`,
  );
}

/** Gives up kept snapshots, before the lock files need space and before recovery economizes. */
export function makeSpaceToStart(config: SpaceConfig, wasFull: boolean): void {
  const [disk, snapshots] = [new OsDisk(), snapshotDirectoryOf(config)];
  const sizes = { ...config.journal, snapshotBytes: largestSnapshotBytes(snapshots) };
  const neededBytes = reserveBytes(disk.totalBytesSync(snapshots), sizes);
  releaseKept(disk, snapshots, neededBytes - disk.freeBytesSync(snapshots));
  // A quota, or a lack of inodes, does not show in the free space.
  if (wasFull && findShortage(config, { journalBytes: 0, snapshotBytes: 0 }, []) !== null)
    releaseKept(disk, snapshots, Number.POSITIVE_INFINITY);
}

export function findShortage(
  config: SpaceConfig,
  fallback = measureFallback(config),
  kept = readReleasable(snapshotDirectoryOf(config)),
): Shortage | null {
  const snapshots = snapshotDirectoryOf(config);
  const { segmentBytes } = config.journal;
  const snapshotBytes =
    Math.ceil(SNAPSHOT_GROWTH * Math.max(segmentBytes, largestSnapshotBytes(snapshots))) -
    fallback.snapshotBytes;
  const journalBytes = SEGMENTS_NEEDED * segmentBytes - fallback.journalBytes;
  const journal = findExistingAncestor(journalDirectoryOf(config));
  const other = findExistingAncestor(snapshots);
  if (findDeviceNumber(journal) === findDeviceNumber(other))
    return inspect(journal, journalBytes + snapshotBytes, kept);
  return inspect(journal, journalBytes, []) ?? inspect(other, snapshotBytes, kept);
}

/** Estimates what a start frees with `removeFallback`. It reads the head of every segment. */
export function measureFallback(config: SpaceConfig) {
  const [journal, snapshots] = [journalDirectoryOf(config), snapshotDirectoryOf(config)];
  const newest = Math.max(-1, ...listOrEmpty(snapshots).map((it) => snapshotZxid(it) ?? -1));
  const covered = readBegins(journal).filter(({ state }) => lastZxidOf(state) <= newest);
  const segments = covered.flatMap(({ previous }) => (previous ? segmentName(previous.seq) : []));
  const spares = listOrEmpty(journal).filter((name) => SPARE_NAME.test(name));
  const older = filterSnapshots(listOrEmpty(snapshots), (zxid) => zxid < newest);
  const sizeOf = (directory: string, names: readonly string[]): number =>
    names.reduce((sum, name) => sum + (statOf(path.join(directory, name))?.size ?? 0), 0);
  return {
    journalBytes: sizeOf(journal, [...segments, ...spares]),
    snapshotBytes: sizeOf(snapshots, older),
  };
}

function readReleasable(snapshots: string): StoredKept[] {
  const isDenied = accessErrorCode(keptDirectoryOf(snapshots), fs.constants.W_OK) !== '';
  return isDenied ? [] : readKept(new OsDisk(), snapshots);
}

function largestSnapshotBytes(snapshots: string): number {
  const names = filterSnapshots(listOrEmpty(snapshots), () => true);
  return Math.max(0, ...names.map((name) => statOf(path.join(snapshots, name))?.size ?? 0));
}

function readBegins(journal: string): SegmentBegin[] {
  try {
    return [...surveyJournal(new OsDisk(), journal, null, null).begins.values()];
  } catch (error) {
    // The start reports an unreadable journal.
    if (error instanceof StorageError || errorCode(error) !== '') return [];
    throw error;
  }
}

/** `kept` are the files on that disk which a start gives up. */
function inspect(
  directory: string,
  neededBytes: number,
  kept: readonly StoredKept[],
): Shortage | null {
  const bytes = Math.max(neededBytes, LOCK_BYTES) - bytesOf(kept);
  const freeBytes = new OsDisk().freeBytesSync(directory);
  const needs = `${directory} needs ${formatBytes(bytes)}`;
  if (freeBytes < bytes)
    return { text: `${needs}, and has ${formatBytes(freeBytes)}`, isHidden: false };
  const { files, ffree } = fs.statfsSync(directory);
  if (files > 0 && ffree + kept.length < INODES_NEEDED)
    return { text: `${directory} has too few free inodes`, isHidden: false };
  if (bytes > 0 && isAllocationRefused(directory, bytes))
    return { text: `${needs}, which its quota or file system refuses`, isHidden: true };
  return null;
}

/** `fallocate` reserves blocks without writing them. False if it is unavailable or unsupported. */
function isAllocationRefused(directory: string, bytes: number): boolean {
  // Recovery deletes a leftover with this suffix.
  const file = path.join(directory, `space-${process.pid}.tmp`);
  const env = { ...process.env, LC_ALL: 'C' };
  const { stderr } = spawnSync('fallocate', ['-l', `${bytes}`, file], { env });
  if (fs.existsSync(file)) fs.rmSync(file, { force: true });
  return /No space left|quota exceeded/i.test(`${stderr}`);
}
