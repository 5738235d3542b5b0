/**
 * A client that writes sequentially through server failures and counts the acknowledged writes.
 * After a lost connection it checks whether the last write was applied, so that each write must end
 * up applied exactly once.
 *
 * Writer `w` creates /load/w/0, /load/w/1 and so on. Every fourth write instead sets /load/w, with
 * the expected version.
 */
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { hasCode } from '../../../node/client/session/client-error.ts';
import type { ZooKeeperClientOptions } from '../../../node/client/session/client-options.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import type { ClientTree } from './client-tree.ts';

export const LOAD = '/load';
const SET_EVERY = 4;

/** Pauses for `run`: a light background load, and one that always has a write in flight. */
export const LIGHT_MS = 20;
export const STEADY_MS = 1;

export class Writer {
  readonly root: string;
  readonly client: ZooKeeperClient;
  acknowledged = 0;
  /** Writes that were applied although their response was lost. */
  recovered = 0;
  /** The longest time between two writes, milliseconds. */
  longestGapMs = 0;
  private creates = 0;
  private sets = 0;
  private lastAtMs = 0;

  constructor(
    name: string,
    connectString: string,
    sessionTimeoutMs = 30_000,
    options: Partial<ZooKeeperClientOptions> = {},
  ) {
    this.root = `${LOAD}/${name}`;
    this.client = new ZooKeeperClient({ connectString, sessionTimeoutMs, ...options });
  }

  /** Creates the writer's znode; /load must exist. */
  async start(): Promise<void> {
    await this.client.connect();
    await this.client.create(this.root, '');
    this.lastAtMs = performance.now();
  }

  /** Writes while `shouldContinue` returns true. A pause between writes reduces the CPU load. */
  async run(shouldContinue: () => boolean, pauseMs = 0): Promise<void> {
    while (shouldContinue()) {
      const isSet = (this.creates + this.sets) % SET_EVERY === SET_EVERY - 1;
      await this.write(isSet);
      if (isSet) this.sets += 1;
      else this.creates += 1;
      const nowMs = performance.now();
      this.longestGapMs = Math.max(this.longestGapMs, nowMs - this.lastAtMs);
      this.lastAtMs = nowMs;
      if (pauseMs > 0) await setTimeout(pauseMs);
    }
  }

  /** Fails unless `tree` holds exactly what was written, each write once. */
  assertAllApplied(tree: ClientTree): void {
    const root = tree.get(this.root);
    assert.ok(root !== undefined, `${this.root} exists`);
    assert.equal(root.version, this.sets, `${this.root} was set once for each set`);
    const actual = [...tree.keys()].filter((path) => path.startsWith(`${this.root}/`));
    const expected = Array.from({ length: this.creates }, (_, i) => `${this.root}/${i}`);
    assert.deepEqual(new Set(actual), new Set(expected), `the children of ${this.root}`);
    for (const path of expected) {
      assert.equal(String(tree.get(path)?.data), path, `the data of ${path}`);
    }
    assert.equal(this.creates + this.sets, this.acknowledged + this.recovered);
  }

  /**
   * Like `assertAllApplied`, for a writer that was interrupted: its last write may or may not
   * exist.
   */
  assertAcknowledgedApplied(tree: ClientTree): void {
    const root = tree.get(this.root);
    assert.ok(root !== undefined, `${this.root} exists`);
    const extra = root.version - this.sets;
    assert.ok(extra === 0 || extra === 1, `${this.root}: ${root.version} for ${this.sets} sets`);
    for (let i = 0; i < this.creates; i += 1) {
      const path = `${this.root}/${i}`;
      assert.equal(String(tree.get(path)?.data), path, `the data of ${path}`);
    }
  }

  private async write(isSet: boolean): Promise<void> {
    for (let isRetry = false; ; isRetry = true) {
      try {
        if (isRetry && (await this.isDone(isSet))) {
          this.recovered += 1;
          return;
        }
        if (isSet) await this.client.setData(this.root, String(this.sets), this.sets);
        else await this.client.create(this.nextPath, this.nextPath);
        this.acknowledged += 1;
        return;
      } catch (error) {
        if (!hasCode(error, ErrorCode.connectionLoss)) throw error;
      }
    }
  }

  /** Whether the last write was applied. Syncs first, so that it cannot still be in flight. */
  private async isDone(isSet: boolean): Promise<boolean> {
    await this.client.sync(this.root);
    if (!isSet) return (await this.client.exists(this.nextPath)) !== null;
    const stat = await this.client.exists(this.root);
    return stat !== null && stat.version === this.sets + 1;
  }

  private get nextPath(): string {
    return `${this.root}/${this.creates}`;
  }
}
