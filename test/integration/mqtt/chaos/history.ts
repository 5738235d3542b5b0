/**
 * The ground truth: every change below one znode in commit order, from a recursive watch. It shares
 * no code with the bridge. Watch events have no zxid, so a change is identified by its kind, path
 * and version, and the workload never creates a path twice.
 */
import assert from 'node:assert/strict';
import type { WatchEvent } from '../../../../node/client/session/watch-registry.ts';
import { ZooKeeperClient } from '../../../../node/client/session/zookeeper-client.ts';
import type { ClientTree } from '../../../helpers/clients/client-tree.ts';
import { describeChange } from '../../../helpers/mqtt/mirror.ts';

export const SESSION_TIMEOUT_MS = 120_000;

export class History {
  readonly changes: { readonly path: string; readonly text: string }[] = [];
  readonly client: ZooKeeperClient;
  private readonly versions = new Map<string, number>();
  private hasDisconnected = false;

  /** The server at `address` must stay up, because a watch misses changes while disconnected. */
  static async start(address: string, root: string): Promise<History> {
    const history = new History(address);
    await history.client.connect();
    await history.client.addWatch(root, 'recursive', (event) => history.record(event));
    return history;
  }

  private constructor(address: string) {
    this.client = new ZooKeeperClient({
      connectString: address,
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      onState: (event) => {
        this.hasDisconnected ||= event === 'Disconnected';
      },
    });
  }

  /** Checks that the recorded changes lead to `tree`. */
  assertComplete(tree: ClientTree): void {
    assert.ok(!this.hasDisconnected, 'the watch was interrupted, so the history may have gaps');
    const versions = new Map(Array.from(tree.values(), ({ path, version }) => [path, version]));
    assert.deepEqual(this.versions, versions, 'the history does not lead to the tree');
  }

  private record({ type, path }: WatchEvent): void {
    const version = type === 'NodeCreated' ? 0 : (this.versions.get(path) ?? 0) + 1;
    if (type === 'NodeDeleted') this.versions.delete(path);
    else this.versions.set(path, version);
    const kind = type.replace(/^Node(Data)?/, '').toLowerCase();
    this.changes.push({ path, text: describeChange(kind, path, version) });
  }
}
