/**
 * The names of the replaced snapshots that are kept for `picket history` and `picket revert`. A
 * snapshot's header has neither a time nor an ensemble id, so its name has both.
 */
import path from 'node:path';
import type { Zxid } from '../../../core/zxid.ts';

const NAME = /^([0-9a-f]{16})-(\d{1,16})-([0-9a-f]{16})\.snap$/;

export interface KeptSnapshot {
  readonly name: string;
  readonly zxid: Zxid;
  /** When the tree had this state. Clocks can be wrong, so only the zxid orders snapshots. */
  readonly timeMs: number;
  readonly ensembleId: string;
}

/** Recovery ignores folders below `snapshots`. */
export function keptDirectoryOf(snapshotDirectory: string): string {
  return path.join(snapshotDirectory, 'history');
}

export function keptName({ zxid, timeMs, ensembleId }: Omit<KeptSnapshot, 'name'>): string {
  const time = Math.max(0, Math.floor(timeMs));
  return `${zxid.toString(16).padStart(16, '0')}-${time}-${ensembleId}.snap`;
}

/** Oldest first. Other files are ignored. */
export function listKept(names: readonly string[]): KeptSnapshot[] {
  return names.toSorted().flatMap((name) => {
    const [, zxid, time, ensembleId = ''] = NAME.exec(name) ?? [];
    if (zxid === undefined) return [];
    return [{ name, zxid: Number.parseInt(zxid, 16), timeMs: Number(time), ensembleId }];
  });
}
