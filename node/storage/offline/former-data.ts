/**
 * Finds the epochs and ensemble ids of the data that a board had before a restore or recovery. That
 * data is often damaged, so each file is read on its own, and an unreadable one is skipped.
 */
import fs from 'node:fs';
import path from 'node:path';
import { isEnsembleIdText } from '../../core/zab/identity.ts';
import { epochOf } from '../../core/zxid.ts';
import { DAMAGED_SUFFIX } from '../log/damaged-files.ts';
import { RecordType } from '../log/journal/record.ts';
import { decodeRecord } from '../log/journal/record-body.ts';
import { segmentName, segmentSeq } from '../log/journal/segment-header.ts';
import { decodePayload, openSegment, scanSegment } from '../log/journal/segment-reader.ts';
import {
  type DataDirs,
  ENSEMBLE_FILE_NAME,
  JOURNAL_NAME,
  SET_ASIDE_NAME,
  SNAPSHOTS_NAME,
} from '../log/layout.ts';
import { OsDisk } from '../log/os-disk.ts';
import { snapshotZxid } from '../log/snapshots/snapshot-format.ts';
import { fieldOf, readStateLines } from '../replica/state-file.ts';
import { readSuccessor } from '../replica/superseded-file.ts';
import { unlessUnreadable } from './picket-data.ts';

export interface FormerData {
  /** The highest epoch found; 0 if there is no data. */
  readonly epoch: number;
  /** The latest first. */
  readonly ensembleIds: readonly string[];
  /** What recoveries have replaced. Set-aside data may be of an undone one, and does not count. */
  readonly previousIds: readonly string[];
  /** The ensemble of the data that is not set aside, and those that it has replaced. */
  readonly currentIds: readonly string[];
}

const DATA_FOLDER = new RegExp(`^(${JOURNAL_NAME}|${SNAPSHOTS_NAME}|${SET_ASIDE_NAME}\\.\\d+)$`);
/** As in `set-aside.N/journal`. */
const FOLDER_DEPTH = 2;

const disk = new OsDisk();

/** Includes what was set aside, by the operator, a repair, or an interrupted or earlier restore. */
export function readFormerData({ dataDir, dataLogDir }: DataDirs): FormerData {
  const folders = [...new Set([dataDir, dataLogDir])].flatMap((it) => findFolders(it));
  const ensembles = folders.flatMap(readEnsemble).sort((a, b) => b.epoch - a.epoch);
  const epochs = [
    ...ensembles.map(({ epoch }) => epoch),
    ...folders
      .flatMap(list)
      .map((name) => epochOf(snapshotZxid(path.basename(name, DAMAGED_SUFFIX)) ?? 0)),
    ...folders.flatMap((it) => [readPromisedEpoch(it, ''), readPromisedEpoch(it, DAMAGED_SUFFIX)]),
    ...folders.map((it) => unlessUnreadable(() => readSuccessor(disk, it, null))?.epoch ?? 0),
  ];
  const ensembleIds = [...new Set(ensembles.flatMap(({ ids }) => ids))];
  const current = unlessUnreadable(() => readStateLines(disk, dataDir, ENSEMBLE_FILE_NAME)) ?? [];
  const previousIds = fieldOf(current, 'previousIds').split(',').filter(isEnsembleIdText);
  const currentIds = [...readEnsemble(dataDir).flatMap(({ ids }) => ids), ...previousIds];
  return { epoch: Math.max(0, ...epochs), ensembleIds, previousIds, currentIds };
}

function findFolders(directory: string, depth = FOLDER_DEPTH): string[] {
  const names = depth === 0 ? [] : list(directory).filter((name) => DATA_FOLDER.test(name));
  return [directory, ...names.flatMap((it) => findFolders(path.join(directory, it), depth - 1))];
}

/** A provisional id counts too, because another server may have settled it. */
function readEnsemble(folder: string): { ids: string[]; epoch: number }[] {
  const lines = unlessUnreadable(() => readStateLines(disk, folder, ENSEMBLE_FILE_NAME)) ?? [];
  const ids = [fieldOf(lines, 'id'), ...fieldOf(lines, 'replacedIds').split(',')];
  const epoch = fieldOf(lines, 'epoch');
  if (!/^\d{1,7}$/.test(epoch)) return [];
  return [{ ids: ids.filter(isEnsembleIdText), epoch: Number(epoch) }];
}

/** Each segment begins with the promise so far, so the last readable one is enough. */
function readPromisedEpoch(folder: string, suffix: string): number {
  const seqs = list(folder).flatMap((name) => segmentSeq(path.basename(name, suffix)) ?? []);
  for (const seq of seqs.sort((a, b) => b - a)) {
    const file = path.join(folder, `${segmentName(seq)}${suffix}`);
    const segment = unlessUnreadable(() => openSegment(file, disk.readFileSync(file)));
    if (!segment?.begin) continue;
    let epoch = segment.begin.state.promisedEpoch;
    for (const placed of unlessUnreadable(() => scanSegment(segment, null).records) ?? []) {
      if (placed.type !== RecordType.promise) continue;
      const decode = () => decodePayload(segment.path, placed, () => decodeRecord(placed));
      const record = unlessUnreadable(decode);
      if (record?.type === 'promise') epoch = Math.max(epoch, record.epoch);
    }
    return epoch;
  }
  return 0;
}

function list(directory: string): string[] {
  return unlessUnreadable(() => fs.readdirSync(directory)) ?? [];
}
