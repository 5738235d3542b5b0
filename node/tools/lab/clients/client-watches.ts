/** Tracks a client's watches, so that it can restore them on another connection. */
import { ErrorCode } from '../../../core/request/error-code.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import type { SetWatchesRequest } from '../../../core/request/requests.ts';
import { WatchEventType } from '../../../core/tree/watches/watches.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { Operation } from './history.ts';

export class ClientWatches {
  private readonly data = new Set<string>();
  private readonly exist = new Set<string>();
  private readonly child = new Set<string>();

  onReply({ request, outcome }: Operation): void {
    if (!('watch' in request) || !request.watch) return;
    const exists = outcome.type === 'ok';
    if (request.type === OpCode.getChildren || request.type === OpCode.getChildren2) {
      if (exists) this.child.add(request.path);
    } else if (exists) this.data.add(request.path);
    else if (request.type === OpCode.exists && outcome.type === 'error') {
      // Only NoNode sets an exists watch; NoAuth does not.
      if (outcome.err === ErrorCode.noNode) this.exist.add(request.path);
    }
  }

  onEvent(type: number, path: string): void {
    if (type === WatchEventType.childrenChanged) this.child.delete(path);
    else {
      this.data.delete(path);
      this.exist.delete(path);
      if (type === WatchEventType.deleted) this.child.delete(path);
    }
  }

  clear(): void {
    for (const paths of [this.data, this.exist, this.child]) paths.clear();
  }

  /** Builds the setWatches request, or returns null if the client has no watches. */
  buildSetWatches(relativeZxid: Zxid): SetWatchesRequest | null {
    if (this.data.size + this.exist.size + this.child.size === 0) return null;
    return {
      type: OpCode.setWatches,
      relativeZxid,
      dataWatches: [...this.data],
      existWatches: [...this.exist],
      childWatches: [...this.child],
      persistentWatches: [],
      recursiveWatches: [],
    };
  }
}
