/** The incrementally maintained digest equals the recomputed one. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { crc32 as zlibCrc32 } from 'node:zlib';
import { Prng } from '../../../../node/core/prng.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { crc32 } from '../../../../node/core/tree/digest/crc32.ts';
import { treeDigest } from '../../../../node/core/tree/digest/digest.ts';
import {
  CHECKPOINTS_MAX,
  DigestLog,
  RECENT_MAX,
} from '../../../../node/core/tree/digest/digest-log.ts';
import { formatDigest, RunningDigest } from '../../../../node/core/tree/digest/running-digest.ts';
import { FuzzyReplay } from '../../../../node/core/tree/fuzzy-replay.ts';
import { randomRequest } from '../../../helpers/tree/random-requests.ts';
import { bytes, cloneTree, header, TreeDriver } from '../../../helpers/tree/tree-driver.ts';

function assertCorrect(tree: DataTree, message: string): void {
  assert.equal(tree.digest.text, treeDigest(tree).toString(16).padStart(16, '0'), message);
  for (const node of tree.all()) {
    if (!node.path.startsWith('/zookeeper/')) assert.ok(RunningDigest.verify(node), node.path);
  }
}

describe('the digest of a tree', () => {
  it('is correct after every transaction, and in a copy of the tree', () => {
    for (let seed = 1; seed <= 40; seed += 1) {
      const prng = new Prng(seed);
      const driver = new TreeDriver();
      for (let i = 0; i < 300; i += 1) {
        const { request, session } = randomRequest(prng);
        driver.write(request, { session });
        assertCorrect(driver.tree, `seed ${seed}, transaction ${i}`);
      }
      const image = cloneTree(driver.tree);
      assertCorrect(image, `image of seed ${seed}`);
      assert.equal(image.digest.text, driver.tree.digest.text);
    }
  });

  it('is correct after a fuzzy snapshot is replayed', () => {
    for (let seed = 1; seed <= 40; seed += 1) {
      const prng = new Prng(seed);
      const driver = new TreeDriver();
      const replay = new FuzzyReplay(cloneTree(driver.tree));
      const txns: { zxid: number; txn: ReturnType<TreeDriver['propose']> }[] = [];
      let fuzzy = driver.tree;
      for (let i = 0; i < 200; i += 1) {
        const { request, session } = randomRequest(prng);
        txns.push({ zxid: i + 1, txn: driver.propose(request, { session }) });
        driver.commit();
        if (i === 100) fuzzy = cloneTree(driver.tree);
      }
      assert.notEqual(fuzzy, driver.tree);
      for (const { zxid, txn } of txns) replay.apply(header(zxid), txn);
      for (const { zxid, txn } of txns.slice(80)) {
        new FuzzyReplay(fuzzy).apply(header(zxid), txn);
      }
      assertCorrect(fuzzy, `seed ${seed}`);
    }
  });

  it('excludes the znodes that each server writes locally', () => {
    const tree = new DataTree();
    const before = tree.digest.text;
    tree.setConfig('server.1=a:1:2:participant', 7);
    assert.equal(tree.digest.text, before);
    assertCorrect(tree, 'with a configuration');
  });

  it('is unchanged by memory corruption, which verify detects', () => {
    const driver = new TreeDriver();
    driver.tree.apply(header(1), {
      type: 1,
      path: '/a',
      data: bytes('sound'),
      acl: [],
      ephemeral: false,
      parentCversion: 1,
    });
    const node = driver.tree.get('/a');
    assert.ok(node?.data instanceof Uint8Array);
    const before = driver.tree.digest.text;
    const corrupted = new Uint8Array(node.data);
    corrupted[0] = (corrupted[0] ?? 0) ^ 4;
    node.data = corrupted;
    assert.equal(driver.tree.digest.text, before);
    assert.equal(RunningDigest.verify(node), false);
  });
});

describe('the digest log', () => {
  it('keeps all recent digests, and every 128th for longer', () => {
    const log = new DigestLog();
    const { digest } = new DataTree();
    const last = 128 * (CHECKPOINTS_MAX + 3) + 5;
    for (let zxid = 0; zxid <= last; zxid += 1) log.record(zxid, digest);
    assert.equal(log.at(last), digest.text);
    assert.equal(log.at(last - RECENT_MAX + 1), digest.text);
    assert.equal(log.at(last - RECENT_MAX - 1), undefined);
    assert.equal(log.at(last + 1), undefined);
    assert.equal(log.checkpoints.length, CHECKPOINTS_MAX);
    assert.equal(log.checkpoints[0]?.zxid, 128 * 4);
    assert.equal(log.at(128 * 4), digest.text);
    assert.equal(log.at(128 * 3), undefined);
    log.clear();
    assert.equal(log.at(last), undefined);
    assert.deepEqual(log.checkpoints, []);
  });
});

it('formatDigest joins the two halves of the sum', () => {
  assert.equal(formatDigest(1, 0xffffffff), '00000001ffffffff');
});

it("CRC-32 matches zlib's", () => {
  const prng = new Prng(9);
  for (let length = 0; length < 70; length += 1) {
    const data = Uint8Array.from({ length }, () => prng.below(256));
    assert.equal(~crc32(-1, data) >>> 0, zlibCrc32(data), `${length} bytes`);
  }
});
