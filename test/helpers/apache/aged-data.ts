/** ZooKeeper data whose counters are near their ends, and Picket data imported from it. */
import fs from 'node:fs';
import path from 'node:path';
import { NO_SESSION } from '../../../node/core/session-id.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../node/core/tree/data-tree.ts';
import { newRecord, recordOf, type ZnodeRecord } from '../../../node/core/tree/table/znode.ts';
import { TreeImage } from '../../../node/core/tree/tree-image.ts';
import { COUNTER_MAX, makeZxid } from '../../../node/core/zxid.ts';
import { writeApacheSnapshot } from '../../../node/storage/apache/write-snapshot.ts';
import { picketOutput } from '../commands/run-picket.ts';
import { tempDir } from '../system/temp-dir.ts';

export const INT32_MAX = 2 ** 31 - 1;

/** By path, parents first. `cversion` is the stored one, which counts only creates. */
export type AgedZnodes = Readonly<Record<string, Partial<ZnodeRecord>>>;

/** Its zxid is the last of `epoch`. */
export function agedTree(znodes: AgedZnodes, epoch = 1): DataTree {
  const image = new TreeImage();
  for (const node of new DataTree().all()) image.addNode(recordOf(node));
  const zxid = makeZxid(epoch, COUNTER_MAX);
  const header = { session: NO_SESSION, cxid: 0, zxid, timeMs: 0 };
  for (const [path, fields] of Object.entries(znodes)) {
    const znode = { path, data: new Uint8Array(), acl: OPEN_ACL_UNSAFE };
    image.addNode({ ...newRecord(header, znode, NO_SESSION), ...fields });
  }
  return image.finish(zxid);
}

/** Returns a new dataDir of ZooKeeper. */
export function writeAgedData(znodes: AgedZnodes, epoch = 1): string {
  const dataDir = tempDir();
  const files = path.join(dataDir, 'version-2');
  const tree = agedTree(znodes, epoch);
  fs.mkdirSync(files);
  const snapshot = path.join(files, `snapshot.${tree.lastZxid.toString(16)}`);
  writeApacheSnapshot(snapshot, tree, () => undefined, epoch);
  for (const name of ['currentEpoch', 'acceptedEpoch'])
    fs.writeFileSync(path.join(files, name), `${epoch}`);
  return dataDir;
}

/** Returns a new dataDir of Picket for each sid. */
export function importForEach(source: string, sids: readonly number[]): Promise<string[]> {
  return Promise.all(
    sids.map(async (sid) => {
      const dataDir = tempDir();
      await picketOutput(['import', source, '--to', dataDir, '--sid', `${sid}`]);
      return dataDir;
    }),
  );
}
