/**
 * Records, within a memory limit, the last dropped change of each subtree. Where it has to forget
 * a znode, it assumes the loss for all of that znode's unlisted siblings, so it errs only toward
 * reporting a loss.
 */
import type { Zxid } from '../../core/zxid.ts';
import { shareFairly } from './fair-share.ts';

/** Deeper znodes are not told apart. */
export const DEPTH_MAX = 16;
/** Approximate overhead per record, excluding the path, which its name can keep in memory. */
const RECORD_BYTES = 256;

/** The zxids of the last dropped changes. */
export interface Losses {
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
    const names = namesOf(path);
    let record = this.root;
    for (const name of names.slice(0, DEPTH_MAX)) {
      record.ofSubtree = Math.max(record.ofSubtree, zxid);
      record.children ??= new Map();
      let child = record.children.get(name);
      if (child === undefined) {
        child = createRecord(name, RECORD_BYTES + 2 * path.length, record.ofUnlisted);
        record.children.set(name, child);
        this.bytes += child.bytes;
      }
      record = child;
    }
    record.ofSubtree = Math.max(record.ofSubtree, zxid);
    if (names.length > DEPTH_MAX) record.ofUnlisted = Math.max(record.ofUnlisted, zxid);
    else record.ofZnode = Math.max(record.ofZnode, zxid);
    if (this.bytes <= this.bytesMax) return;
    countSizes(this.root);
    this.bytes = shrink(this.root, this.bytesMax / 2);
  }

  get(path: string): Losses {
    let record = this.root;
    for (const name of namesOf(path)) {
      const child = record.children?.get(name);
      if (child === undefined) return { ofZnode: record.ofUnlisted, ofSubtree: record.ofUnlisted };
      record = child;
    }
    return record;
  }
}

function namesOf(path: string): string[] {
  return path === '/' ? [] : path.slice(1).split('/', DEPTH_MAX + 1);
}

function createRecord(name: string, bytes: number, zxid: Zxid): LossRecord {
  return {
    name,
    bytes,
    size: bytes,
    ofZnode: zxid,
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
