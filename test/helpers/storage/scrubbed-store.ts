/** A store with its scrubber and a real tree, on a simulated disk that takes virtual time. */
import assert from 'node:assert/strict';
import { decodeTxn, encodeTxn } from '../../../node/common/jute/txns.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { MetricsRegistry } from '../../../node/common/metrics/metrics.ts';
import type { DataTree } from '../../../node/core/tree/data-tree.ts';
import type { HistoryEntry } from '../../../node/core/zab/history.ts';
import type { JournalRecord } from '../../../node/core/zab/journal-record.ts';
import { Scrubber } from '../../../node/storage/replica/scrub/scrubber.ts';
import { SnapshotKeeper } from '../../../node/storage/replica/snapshot-keeper.ts';
import { type OpenedStore, Store } from '../../../node/storage/replica/store.ts';
import { VirtualClock } from '../sim/virtual-time.ts';
import { create, header, TreeDriver } from '../tree/tree-driver.ts';
import { SimDisk } from './sim-disk.ts';

const DEFAULTS = {
  sid: 1,
  isEnabled: true,
  scrubIntervalMs: 1000,
  isPacked: false,
  segmentBytes: 128 * 1024,
  snapshotLogBytesMin: Number.POSITIVE_INFINITY,
  days: 0,
};

export class ScrubbedStore {
  readonly clock = new VirtualClock();
  readonly disk: SimDisk;
  readonly opened: OpenedStore;
  readonly store: Store;
  readonly tree: DataTree;
  readonly scrubber: Scrubber;
  readonly keeper: SnapshotKeeper;
  /** The `event` fields of the log. */
  readonly events: unknown[] = [];
  /** The messages of the log's errors, of which only some have an event. */
  readonly errors: string[] = [];
  readonly failures: Error[] = [];
  readonly pending: HistoryEntry[] = [];
  isServing = true;
  /** The last proposal that was reported as durable. */
  acknowledged = 0;

  constructor(overrides: Partial<typeof DEFAULTS> = {}, disk = new SimDisk()) {
    const settings = { ...DEFAULTS, ...overrides };
    const { clock } = this;
    const record = (_text: string, { event }: Record<string, unknown> = {}): void => {
      if (event !== undefined) this.events.push(event);
    };
    const recordError: typeof record = (text, fields) => {
      this.errors.push(text);
      record(text, fields);
    };
    const log = { debug: record, info: record, warn: record, error: recordError };
    const dirs = { file: '/zoo.cfg', dataDir: '/data', dataLogDir: '/data' };
    const members = { mode: 'standalone', servers: [], isObserver: false } as const;
    const config = { ...settings, ...dirs, ...members, repair: settings };
    const onFailed = (error: Error): void => {
      this.failures.push(error);
      this.store.abandon();
      this.scrubber.stop();
    };
    this.disk = disk;
    const snapshotDirectory = '/data/snapshots';
    this.keeper = new SnapshotKeeper({ ...settings, disk, snapshotDirectory, clock, log });
    this.opened = Store.open({
      ...config,
      disk,
      log,
      journal: { ...settings, flushIntervalMs: 0 },
      onDurable: (token) => {
        this.acknowledged = token;
      },
      onFailed,
      onFull: onFailed,
      onSnapshotFailed: onFailed,
      metrics: new MetricsRegistry(),
      newSeed: undefined,
      defer: (run) => run(),
      timers: clock,
      keeper: this.keeper,
    });
    const { store, tree } = this.opened;
    this.store = store;
    this.keeper.start(() => store.snapshotBytes);
    this.tree = tree;
    const servedTree = (): DataTree | null => (this.isServing ? tree : null);
    this.scrubber = new Scrubber({ config, disk, clock, log, store, servedTree, stateFiles: [] });
  }

  append(record: JournalRecord): void {
    const token = 'zxid' in record ? record.zxid : this.store.journal.last;
    this.store.append({ records: [record], committed: this.tree.lastZxid, token });
  }

  /** Logs the creation of a znode that is named after its zxid. */
  propose(data: Uint8Array = Buffer.alloc(101, 7)): void {
    const zxid = this.store.journal.last + 1;
    const txn = new TreeDriver(this.tree).propose({ ...create(`/n${zxid}`), data });
    const entry = { zxid, txn: Buffer.from(encodeTxn(new JuteWriter(), header(zxid), txn)) };
    this.pending.push(entry);
    this.append({ type: 'txn', ...entry });
  }

  commit(): void {
    for (const entry of this.pending.splice(0)) {
      const decoded = decodeTxn(entry.txn);
      this.tree.apply(decoded.header, decoded.txn);
    }
    this.store.snapshotIfDue(this.tree, () => this.tree.lastZxid);
  }

  truncate(): void {
    this.pending.length = 0;
    this.append({ type: 'truncate', zxid: this.tree.lastZxid });
  }

  /** Commits `count` proposals, each in a batch of its own. */
  write(count: number): void {
    for (let i = 0; i < count; i += 1) {
      this.propose();
      this.disk.run();
      this.commit();
    }
  }

  snapshot(): void {
    this.store.requestSnapshot();
    this.commit();
    this.run(100);
  }

  /** The disk completes one operation per millisecond. */
  run(ms: number): void {
    for (let i = 0; i < ms && !this.disk.hasCrashed; i += 1) {
      this.disk.runNext();
      this.clock.time.runFor(1);
    }
  }

  runUntil(isDone: () => boolean): void {
    for (let ms = 0; !isDone(); ms += 1) {
      if (ms > 20_000) assert.fail(`${JSON.stringify(this.scrubber.status)} ${this.failures}`);
      this.run(1);
    }
  }

  /** Runs until the next pass and any repair have ended. */
  scrub(): void {
    const { scrubber } = this;
    const { scrubs } = scrubber.status;
    scrubber.start();
    this.runUntil(() => scrubber.status.scrubs > scrubs);
    this.run(900);
  }

  files(suffix: string): string[] {
    return ['/data/journal', '/data/snapshots']
      .flatMap((directory) => this.disk.listSync(directory).map((name) => `${directory}/${name}`))
      .filter((file) => file.endsWith(suffix));
  }

  file(suffix: string, index: number): string {
    return this.files(suffix).at(index) ?? assert.fail(`no ${suffix} file at ${index}`);
  }

  /** Flips a bit on the device. The page cache keeps the correct byte. */
  flip(file: string, offset: number): void {
    this.disk.corrupt(file, offset, Uint8Array.of((this.disk.peek(file)[offset] ?? 0) ^ 1), true);
  }
}
