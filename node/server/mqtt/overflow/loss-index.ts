/**
 * Records, within a memory limit, the last dropped change of each subtree. Where it has to forget
 * a znode, it assumes the loss for all of that znode's unlisted siblings, so it errs only toward
 * reporting the loss of a subtree.
 */
import type { Zxid } from '../../../core/zxid.ts';
import { shareFairly } from './fair-share.ts';

/** Deeper znodes are not told apart. */
export const DEPTH_MAX = 16;
/** Further children are not told apart either, which spares a burst of them the records. */
const CHILDREN_MAX = 256;
/** Approximate overhead per record, excluding the path, which its name can keep in memory. */
const RECORD_BYTES = 256;

/** The zxids of the last dropped changes. */
export interface Losses {
  /** Only what is known: 0 if the znode has been forgotten. */
  readonly ofZnode: Zxid;
  readonly ofSubtree: Zxid;
}

interface LossRecord {
  readonly name: string;
  readonly bytes: number;
  /** The bytes of this record and all below it, as last counted. */
  size: number;
  ofZnode: Zxid;
  ofSubtree: Zxid;
  /** Applies to every child that has no record. */
  ofUnlisted: Zxid;
  children: Map<string, LossRecord> | undefined;
}

export class LossIndex {
  private readonly bytesMax: number;
  private readonly root = createRecord('', 0, 0);
  private bytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get byteCount(): number {
    return this.bytes;
  }

  add(path: string, zxid: Zxid): void {
    let record = this.root;
    for (let start = 1, depth = 0; ; depth += 1) {
      record.ofSubtree = Math.max(record.ofSubtree, zxid);
      if (start >= path.length) {
        record.ofZnode = Math.max(record.ofZnode, zxid);
        break;
      }
      const name = nameAt(path, start);
      start += name.length + 1;
      let child = record.children?.get(name);
      if (child === undefined && depth < DEPTH_MAX && (record.children?.size ?? 0) < CHILDREN_MAX) {
        child = createRecord(name, RECORD_BYTES + 2 * path.length, record.ofUnlisted);
        record.children = (record.children ?? new Map()).set(name, child);
        this.bytes += child.bytes;
      }
      if (child === undefined) {
        record.ofUnlisted = Math.max(record.ofUnlisted, zxid);
        break;
      }
      record = child;
    }
    if (this.bytes <= this.bytesMax) return;
    countSizes(this.root);
    this.bytes = shrink(this.root, this.bytesMax / 2);
  }

  get(path: string): Losses {
    let record = this.root;
    for (let start = 1; start < path.length; start += record.name.length + 1) {
      const child = record.children?.get(nameAt(path, start));
      if (child === undefined) return { ofZnode: 0, ofSubtree: record.ofUnlisted };
      record = child;
    }
    return record;
  }
}

/** The name in `path` that begins at `start`; empty at its end. */
export function nameAt(path: string, start: number): string {
  const end = path.indexOf('/', start);
  return path.slice(start, end === -1 ? path.length : end);
}

function createRecord(name: string, bytes: number, zxid: Zxid): LossRecord {
  return {
    name,
    bytes,
    size: bytes,
    ofZnode: 0,
    ofSubtree: zxid,
    ofUnlisted: zxid,
    children: undefined,
  };
}

function countSizes(record: LossRecord): number {
  record.size = record.bytes;
  for (const child of record.children?.values() ?? []) record.size += countSizes(child);
  return record.size;
}

function shrink(record: LossRecord, budget: number): number {
  const { bytes, children } = record;
  const below = shareFairly(children?.values() ?? [], budget - bytes, (child, share) => {
    if (child.bytes <= share) return shrink(child, share);
    record.ofUnlisted = Math.max(record.ofUnlisted, child.ofSubtree);
    children?.delete(child.name);
    return 0;
  });
  return bytes + below;
}
