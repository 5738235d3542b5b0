/** Corrupts a stopped server by writing a snapshot with one wrong znode but valid checksums. */

import { MetricsRegistry } from '../../../common/metrics/metrics.ts';
import { systemTimers } from '../../../common/system/system-clock.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { Store } from '../../../storage/replica/store.ts';
import { BoardsError } from '../boards/boards.ts';

export async function corruptSnapshot(
  dataDir: string,
  sid: number,
  znode: string,
  data: string,
): Promise<void> {
  let settle: (error?: Error) => void = () => undefined;
  const onError = (error: Error): void => settle(error);
  const { store, tree, history } = Store.open({
    disk: new OsDisk(),
    dataDir,
    dataLogDir: dataDir,
    sid,
    journal: { segmentBytes: 1024 * 1024, isPacked: false, flushIntervalMs: 0 },
    log: { debug() {}, info() {}, warn() {}, error() {} },
    onFailed: onError,
    onFull: onError,
    onSnapshotFailed: onError,
    metrics: new MetricsRegistry(),
    newSeed: undefined,
    defer: setImmediate,
    timers: systemTimers,
    onDurable: () => settle(),
  });
  try {
    const node = tree.get(znode);
    if (node === undefined) throw new BoardsError(`${znode} does not exist on board ${sid}`);
    node.data = Buffer.from(data);
    await new Promise<void>((resolve, reject) => {
      settle = (error) => (error === undefined ? resolve() : reject(error));
      const { zxid } = store.writeTree(tree, (error) => {
        if (error !== null) return reject(error);
        const records = [{ type: 'snapshot', zxid, isReset: false }] as const;
        store.append({ records, committed: history.committed, token: 1 });
      });
    });
  } finally {
    await new Promise<void>((resolve) => store.close(resolve));
  }
}
