/** Finds the files that hold the whole tree at one zxid, and loads a subtree from one of them. */
import fs from 'node:fs';
import path from 'node:path';
import { listOrEmpty, statOf } from '../../common/formats/optional-files.ts';
import { initialRecord, SPECIAL_PATHS } from '../../core/tree/special-znodes.ts';
import type { ZnodeRecord } from '../../core/tree/table/znode.ts';
import type { Zxid } from '../../core/zxid.ts';
import { readBackup } from '../apache/backup-file.ts';
import { OsDisk } from '../log/os-disk.ts';
import { readKept } from '../log/snapshots/kept-space.ts';
import { type SnapshotSink, snapshotZxid } from '../log/snapshots/snapshot-format.ts';
import { loadSnapshotFile } from '../log/snapshots/snapshot-reader.ts';
import type { ReadScope } from './read-scope.ts';
import type { Subtree } from './subtree.ts';

export interface Moment {
  readonly zxid: Zxid;
  /** By a clock that may be wrong, so only the zxid orders moments. */
  readonly timeMs: number;
}

export interface StoredState extends Moment {
  readonly source: 'snapshot' | 'backup';
  readonly file: string;
}

/** The files in `snapshots` itself. Only the journal tells which of them were committed. */
export function listCurrentSnapshots(directory: string): StoredState[] {
  return listOrEmpty(directory).flatMap((name) => {
    const [file, zxid] = [path.join(directory, name), snapshotZxid(name)];
    const timeMs = statOf(file)?.mtimeMs;
    if (zxid === null || timeMs === undefined) return [];
    return [{ source: 'snapshot', file, zxid, timeMs }];
  });
}

export function listKeptSnapshots(
  snapshotDirectory: string,
  ensembleId: string | null,
): StoredState[] {
  return readKept(new OsDisk(), snapshotDirectory)
    .filter((it) => it.ensembleId === ensembleId)
    .map(({ file, zxid, timeMs }) => ({ source: 'snapshot', file, zxid, timeMs }));
}

export function initialSubtree(scope: ReadScope): Subtree {
  const paths = SPECIAL_PATHS.filter((it) => scope.includes(it));
  return new Map(paths.map((it) => [it, initialRecord(it)]));
}

/** Rejects with a StorageError or a system error. */
export async function loadSubtree(
  { source, file, zxid }: StoredState,
  scope: ReadScope,
  onProgress: (fraction: number) => void,
): Promise<Subtree> {
  const subtree: Subtree = new Map();
  const sink: SnapshotSink = {
    addSession() {},
    addNode: (znode) => addIfInScope(subtree, znode, scope),
    loader: skipOtherParents(scope),
  };
  if (source === 'backup') await readBackup(file, sink, onProgress);
  else {
    const { size } = fs.statSync(file);
    loadSnapshotFile(new OsDisk(), file, zxid, sink, (bytes) => onProgress(bytes / size));
  }
  return subtree;
}

export function addIfInScope(subtree: Subtree, znode: ZnodeRecord, scope: ReadScope): void {
  if (!scope.includes(znode.path)) return;
  subtree.set(znode.path, { ...znode, data: scope.keep(znode.path, znode.data) });
  scope.onZnodes(subtree.size);
}

/** Saves decoding the znodes whose parent is neither above nor below the scope's path. */
function skipOtherParents(scope: ReadScope): NonNullable<SnapshotSink['loader']> {
  const root = Buffer.from(scope.path);
  return {
    selectParent(bytes, start, end) {
      const length = Math.min(root.length, end - start);
      for (let i = 0; i < length; i += 1) if (bytes[start + i] !== root[i]) return true;
      return false;
    },
    add: () => true,
  };
}
