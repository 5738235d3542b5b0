/** The verification of a backup beyond its checksums. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { verifyBackup } from '../../../../node/storage/apache/backup-file.ts';
import { ApacheSnapshot } from '../../../../node/storage/apache/write-snapshot.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

it("rejects a backup whose znodes differ from the server's digest", async () => {
  const dir = tempDir();
  const file = path.join(dir, 'tree.backup');
  const tree = new DataTree();
  tree.startAt(7);
  const verifyWith = (digest: { low?: number }) => {
    const snapshot = new ApacheSnapshot(tree, { exportEpoch: 1, hasLastZxid: true });
    Object.assign(snapshot.digest, digest);
    fs.writeFileSync(file, Buffer.concat([...snapshot.chunks(1024)]));
    return verifyBackup(file, () => undefined);
  };
  assert.equal((await verifyWith({})).digest, tree.digest.text);
  await assert.rejects(verifyWith({ low: 1 }), /differs from its digest/);
});
