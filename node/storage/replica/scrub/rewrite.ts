/**
 * Makes every stored file obsolete while the server keeps serving:
 *
 * 1. Start a new segment. Its begin record carries the epochs, the vote and the members.
 * 2. Wait until the last proposal of the older segments, or a later one, is committed.
 * 3. Write a snapshot, and read it and the new segment back from the device.
 * 4. Record the snapshot in the journal, and then purge what it covers.
 *
 * These are the journal's ordinary operations, so a power loss between them loses nothing.
 */
import type { DataTree } from '../../../core/tree/data-tree.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { Store } from '../store.ts';
import type { StoredFile, StoredFiles } from './stored-files.ts';
import { call, type Task } from './task.ts';

export interface RewriteContext {
  readonly store: Store;
  readonly files: StoredFiles;
  /** Null unless the server is serving, because only then is its tree known to be committed. */
  readonly servedTree: () => DataTree | null;
  /** Waits before a condition is tested again. */
  readonly wait: () => Task;
}

/** Returns false, and removes nothing, if the new files are damaged too. */
export function* rewrite(context: RewriteContext): Task<boolean> {
  const { store, files, servedTree, wait } = context;
  const { journal } = store;
  const seq = yield* startSegment(context);
  const { sealedZxid } = journal;
  for (; ; yield* wait()) {
    const tree = servedTree();
    if (tree === null || !store.canSnapshot) continue;
    if (tree.lastZxid < sealedZxid) continue;
    const unlock = store.lockSnapshots();
    try {
      const zxid = yield* writeSnapshot(context, tree);
      if (zxid === null) continue;
      const snapshot = files.snapshot(zxid);
      const segments = files.list().filter((it) => it.kind === 'segment' && it.seq >= seq);
      if ((yield* files.findDamage(snapshot)) !== null) return false;
      if (yield* isAnyDamaged(files, segments)) return false;
      journal.remover.damaged.delete(snapshot.path);
      yield* call((done) => store.log({ type: 'snapshot', zxid, isReset: false }, zxid, done));
      while (!journal.canPurge) yield* wait();
      yield* call((done) => journal.purge(done, zxid));
      // Restore the second snapshot, on which a restart can fall back.
      store.requestSnapshot();
      return true;
    } finally {
      unlock();
    }
  }
}

/** Returns the number of the new segment. One that was prepared earlier may itself be damaged. */
function* startSegment({ store, files, wait }: RewriteContext): Task<number> {
  const { journal } = store;
  const isInUse = (file: StoredFile): boolean =>
    file.kind === 'segment' && !file.isSealed && journal.remover.damaged.has(file.path);
  do {
    while (!journal.prepareSegment()) yield* wait();
    yield* call((done) => journal.append([], 0, done, true));
  } while (files.list().some(isInUse));
  return journal.end.seq;
}

/** An idle server may already have a snapshot of this zxid. It is replaced only if it is damaged. */
function* writeSnapshot({ store, files }: RewriteContext, tree: DataTree): Task<Zxid | null> {
  const file = files.snapshot(tree.lastZxid);
  if (files.includes(file) && !store.journal.remover.damaged.has(file.path)) return tree.lastZxid;
  const [zxid] = yield* call<[Zxid | null]>((done) => store.writeThrottled(tree, done));
  return zxid;
}

function* isAnyDamaged(files: StoredFiles, candidates: readonly StoredFile[]): Task<boolean> {
  for (const file of candidates) {
    if ((yield* files.findDamage(file)) !== null && files.includes(file)) return true;
  }
  return false;
}
