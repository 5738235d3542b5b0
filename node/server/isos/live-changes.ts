/**
 * Tracks the entries that changed since each subscriber's last update. It uses the commit stream
 * instead of watches, and records only paths that the subscriber may list.
 */
import type { Ids } from '../../core/request/requests.ts';
import { checkAcl } from '../../core/tree/acl/access.ts';
import { Perms } from '../../core/tree/acl/acl.ts';
import { isInSubtree, parentOf } from '../../core/tree/path.ts';
import type { Znode } from '../../core/tree/table/znode.ts';
import type { ChangeRecorder } from '../../storage/replica/replica.ts';
import type { PeerRuntime } from '../runtime/peer-runtime.ts';
import { REGISTRY_LIMITS } from './limits.ts';
import { Level, levelOf, ROOT } from './paths.ts';

export interface LiveSubscriber {
  readonly root: string;
  readonly ids: Ids;
  /** Null if the subscriber needs the whole tree. */
  changed: Set<string> | null;
}

export class LiveChanges implements ChangeRecorder {
  private readonly runtime: PeerRuntime;
  private readonly subscribers = new Set<LiveSubscriber>();

  constructor(runtime: PeerRuntime) {
    this.runtime = runtime;
    runtime.replica.recorders.push(this);
  }

  /** Returns a function that removes the subscriber. */
  add(subscriber: LiveSubscriber): () => void {
    this.subscribers.add(subscriber);
    return () => this.subscribers.delete(subscriber);
  }

  record(kind: string, node: Znode): void {
    if (this.subscribers.size === 0) return;
    const { path } = node;
    if (!isInSubtree(path, ROOT) || levelOf(path) > Level.instance) return;
    const ancestors = this.ancestorsOf(path);
    for (const subscriber of this.subscribers) {
      const { root, changed } = subscriber;
      if (changed === null || !isInSubtree(path, root) || !this.canList(subscriber, ancestors))
        continue;
      // A new ACL can hide or reveal the whole subtree.
      if (kind === 'acl' || changed.size >= REGISTRY_LIMITS.liveChangesMax)
        subscriber.changed = null;
      else changed.add(path);
    }
  }

  clear(): void {
    for (const subscriber of this.subscribers) subscriber.changed = null;
  }

  private ancestorsOf(path: string): Znode[] {
    const parent = path === ROOT ? undefined : this.runtime.replica.tree.get(parentOf(path));
    return parent === undefined ? [] : [parent, ...this.ancestorsOf(parent.path)];
  }

  private canList({ root, ids }: LiveSubscriber, ancestors: readonly Znode[]): boolean {
    const { skipAcl, logins } = this.runtime.config;
    if (skipAcl) return true;
    return ancestors.every(
      ({ path, acl }) =>
        path.length < root.length || checkAcl(acl, Perms.read, ids, logins.anySaslUser),
    );
  }
}
