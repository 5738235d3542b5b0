/**
 * Tracks the entries that changed since each subscriber's last update. It uses the commit stream
 * instead of watches, and records only paths that the subscriber may list.
 */
import type { Ids } from '../core/request/requests.ts';
import { checkAcl } from '../core/tree/acl/access.ts';
import { Perms } from '../core/tree/acl/acl.ts';
import { parentOf } from '../core/tree/path.ts';
import type { Znode } from '../core/tree/table/znode.ts';
import type { ChangeRecorder } from '../replica/replica.ts';
import type { PeerRuntime } from '../runtime/peer-runtime.ts';
import { REGISTRY_LIMITS } from './limits.ts';
import { isWithin, Level, levelOf, ROOT } from './paths.ts';

export interface LiveReader {
  readonly top: string;
  readonly ids: Ids;
  /** Null if the subscriber needs the whole tree. */
  changed: Set<string> | null;
}

export class LiveChanges implements ChangeRecorder {
  private readonly runtime: PeerRuntime;
  private readonly readers = new Set<LiveReader>();

  constructor(runtime: PeerRuntime) {
    this.runtime = runtime;
    runtime.replica.recorders.push(this);
  }

  /** Returns a function that removes the subscriber. */
  add(reader: LiveReader): () => void {
    this.readers.add(reader);
    return () => this.readers.delete(reader);
  }

  record(kind: string, node: Znode): void {
    if (this.readers.size === 0) return;
    const { path } = node;
    if (!isWithin(path, ROOT) || levelOf(path) > Level.instance) return;
    const above = this.znodesAbove(path);
    for (const reader of this.readers) {
      const { top, changed } = reader;
      if (changed === null || !isWithin(path, top) || !this.mayList(reader, above)) continue;
      // A new ACL can hide or reveal the whole subtree.
      if (kind === 'acl' || changed.size >= REGISTRY_LIMITS.liveChangesMax) reader.changed = null;
      else changed.add(path);
    }
  }

  clear(): void {
    for (const reader of this.readers) reader.changed = null;
  }

  private znodesAbove(path: string): Znode[] {
    const parent = path === ROOT ? undefined : this.runtime.replica.tree.get(parentOf(path));
    return parent === undefined ? [] : [parent, ...this.znodesAbove(parent.path)];
  }

  private mayList({ top, ids }: LiveReader, above: readonly Znode[]): boolean {
    if (this.runtime.config.skipAcl) return true;
    return above.every(
      ({ path, acl }) => path.length < top.length || checkAcl(acl, Perms.read, ids),
    );
  }
}
