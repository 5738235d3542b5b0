/** An application of `picket-zk/mqtt` that records what it is told, for comparison with the tree. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { connect, type IClientOptions, type MqttClient } from 'mqtt';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { followTree } from '../../../node/server/mqtt/subscriber/mqtt.ts';
import { readTree } from '../clients/client-tree.ts';
import { until } from '../system/processes.ts';
import { cleanups } from './mqtt-bridge.ts';

const WAIT_MS = 90_000;

/** One call of `onState`, and the calls of `onChange` up to the next. */
export interface Load {
  readonly reload: string | undefined;
  readonly versions: ReadonlyMap<string, number>;
  readonly changes: string[];
}

/** Such as `changed /lamp 3`. */
export function describeChange(kind: string, path: string, version?: number): string {
  return kind === 'changed' ? `changed ${path} ${version}` : `${kind} ${path}`;
}

export class Mirror {
  readonly client: MqttClient;
  readonly tree: ReturnType<typeof followTree>;
  readonly loads: Load[] = [];
  readonly problems: (string | undefined)[] = [];
  /** The number of events that arrived in replies to catch-up requests. */
  replayed = 0;
  readonly path: string;

  /** Waits for the first state. `cleanUp` disconnects. */
  static async start(url: string, path: string, options: IClientOptions = {}): Promise<Mirror> {
    const mirror = new Mirror(url, path, options);
    await mirror.until('the first state', () => mirror.loads.length > 0);
    return mirror;
  }

  constructor(url: string, path: string, options: IClientOptions = {}) {
    this.path = path;
    this.client = connect(url, { reconnectPeriod: 100, ...options });
    this.client.on('error', () => undefined);
    this.client.on('message', (topic, payload) => {
      if (!topic.startsWith('picket/catchup/reply/')) return;
      this.replayed += JSON.parse(String(payload)).events?.length ?? 0;
    });
    this.tree = followTree(this.client, {
      path,
      onState: (znodes, reload) => {
        const versions = new Map(Array.from(znodes.values(), (it) => [it.path, it.version]));
        this.loads.push({ reload, versions, changes: [] });
      },
      onChange: (it) => {
        const version = it.event === 'deleted' ? undefined : it.version;
        this.changes.push(describeChange(it.event, it.path, version));
      },
      onStatus: (problem) => this.problems.push(problem),
    });
    cleanups.push(() => this.stop());
  }

  /** The changes since the last state. */
  get changes(): string[] {
    return (this.loads.at(-1) ?? assert.fail('there is no state yet')).changes;
  }

  async until(what: string, condition: () => boolean): Promise<void> {
    await until(what, WAIT_MS, condition).catch((error) => {
      assert.fail(`${error}; ${this.loads.length} loads; problems: ${this.problems.join('; ')}`);
    });
  }

  /** Waits until the mirror equals the subtree, which must have stopped changing. */
  async awaitEqual(client: ZooKeeperClient): Promise<void> {
    const expected = Array.from((await readTree(client, this.path)).values(), (it) =>
      [it.path, it.mzxid, it.version, Buffer.from(it.data ?? []).toString('hex')].join(' '),
    ).sort();
    const actual = (): string[] =>
      Array.from(this.tree.znodes, ([path, { zxid, version, data, encoding }]) =>
        [path, Number(zxid), version, Buffer.from(data ?? '', encoding).toString('hex')].join(' '),
      ).sort();
    await until('the mirror', WAIT_MS, () => isDeepStrictEqual(actual(), expected)).catch(() =>
      assert.deepEqual(actual(), expected),
    );
  }

  async stop(): Promise<void> {
    this.tree.close();
    await this.client.endAsync(true);
  }
}
