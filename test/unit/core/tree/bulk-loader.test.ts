/** Loading in bulk must give the same tree, and the same errors, as the general path. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TxnReplay } from '../../../../node/common/jute/txn-replay.ts';
import { decodeTxn, encodeTxn } from '../../../../node/common/jute/txns.ts';
import { JuteWriter } from '../../../../node/common/jute/writer.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import type { WriteRequest } from '../../../../node/core/request/requests.ts';
import { type AclList, OPEN_ACL_UNSAFE, Perms } from '../../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { childPath } from '../../../../node/core/tree/path.ts';
import { initialRecord } from '../../../../node/core/tree/special-znodes.ts';
import type { ZnodeRecord } from '../../../../node/core/tree/table/znode.ts';
import { TreeImage } from '../../../../node/core/tree/tree-image.ts';
import type { SingleTxn, Txn } from '../../../../node/core/tree/txn.ts';
import { NodePacker, unpackNodes } from '../../../../node/storage/log/snapshots/snapshot-nodes.ts';
import {
  CLOSE,
  cloneTree,
  create,
  dump,
  header,
  multi,
  remove,
  SESSION,
  setData,
  TreeDriver,
} from '../../../helpers/tree/tree-driver.ts';

const NAMES = ['a', 'b', '.c', '...', 'ÿ', '中', 'zookeeper', 'x'.repeat(300)];
const ACLS = [
  OPEN_ACL_UNSAFE,
  ...['127.0.0.1', '127.0.0.0/8'].map((id) => [{ perms: Perms.all, id: { scheme: 'ip', id } }]),
];

function inspect(tree: DataTree): unknown {
  const nodes = Array.from(tree.all(), (node) => [
    tree.get(node.path)?.row,
    [node.digest, node.contentDigest, node.numChildren, node.descendants, node.descendantBytes],
    Array.from(node.children(), ({ row }) => row),
  ]);
  return [dump(tree), nodes, tree.digest.text, tree.ephemeralsOf(SESSION), tree.aclListCount];
}

function encode(zxid: number, txn: Txn): Buffer {
  return Buffer.from(encodeTxn(new JuteWriter(), header(zxid), txn));
}

function createTxn(path: string, parentCversion = 1): SingleTxn {
  const data = Uint8Array.of(1, 2);
  return {
    type: OpCode.create,
    path,
    data,
    acl: OPEN_ACL_UNSAFE,
    ephemeral: false,
    parentCversion,
  };
}

function loadPacked(records: readonly ZnodeRecord[], zxid = 1): DataTree {
  const acls: AclList[] = [];
  const packer = new NodePacker({ indexOf: (acl) => acls.push(acl) - 1 });
  for (const record of records) packer.add(record);
  const image = new TreeImage();
  unpackNodes(Buffer.from(packer.take()), records.length, acls, image);
  return image.finish(zxid);
}

function randomWrite(prng: Prng, tree: DataTree): WriteRequest {
  const paths = Array.from(tree.all(), ({ path }) => path);
  const path = prng.pick(prng.oneIn(2) ? paths : paths.slice(0, 8));
  const child = () => ({
    ...create(childPath(path, prng.pick(NAMES)), prng.pick([0, 0, 1, 2, 2, 3]), prng.pick(ACLS)),
    data: prng.oneIn(5)
      ? null
      : new Uint8Array(prng.pick([0, 7, 100, 5000])).map((_, i) => i * 37 + path.length),
  });
  if (prng.oneIn(40)) return CLOSE;
  if (prng.oneIn(3)) return prng.pick([remove(path), setData(path, 'new')]);
  return prng.oneIn(3) ? multi(...Array.from({ length: prng.below(5) }, child)) : child();
}

test('random histories replay, and their snapshots load, to the same tree', () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const prng = new Prng(seed);
    const driver = new TreeDriver();
    const replay = new TxnReplay(new DataTree());
    const write = (request: WriteRequest): void => {
      replay.apply(encode(driver.tree.lastZxid + 1, driver.propose(request)));
      driver.commit();
    };
    write(create('/a'));
    for (let step = 0; step < 250; step += 1) write(randomWrite(prng, driver.tree));
    for (const name of ['', '/zookeeper_limits', '/zookeeper_stats'])
      write(create(`/zookeeper/quota/a${name}`));
    write(create('/a/counted'));
    const { tree } = driver;
    assert.deepEqual(inspect(replay.finish()), inspect(tree), `seed ${seed}`);
    const walk = tree.startWalk();
    const records = Array.from(tree.all()).flatMap(() => walk.next(1));
    assert.deepEqual(inspect(loadPacked(records, tree.lastZxid)), inspect(cloneTree(tree)));
  }
});

test('ordinary znodes bypass the general path', (context) => {
  const paths = Array.from({ length: 300 }, (_, i) => `/p/n${i}`);
  const replay = new TxnReplay(new DataTree());
  const insert = context.mock.method(DataTree.prototype, 'insert');
  replay.apply(encode(1, createTxn('/p')));
  replay.apply(encode(2, { type: OpCode.multi, txns: paths.map((it, i) => createTxn(it, i + 1)) }));
  for (const tree of [replay.finish(), loadPacked(['/', '/p', ...paths].map(initialRecord))])
    assert.ok(paths.every((path) => tree.get(path) !== undefined));
  assert.ok(insert.mock.calls.every((call) => !call.arguments[0].path.startsWith('/p')));
});

test('an invalid snapshot is rejected', () => {
  const ephemeral = { ...initialRecord('/e'), ephemeralOwner: SESSION };
  const load = (path: string) => loadPacked([initialRecord('/'), ephemeral, initialRecord(path)]);
  assert.throws(() => load('/e'), /\/e appears twice/);
  assert.throws(() => load('/'), /\/ appears twice/);
  assert.throws(() => load('/e/child'), /child of an ephemeral/);
  assert.throws(() => load('/a/b'), /before its parent/);
  assert.throws(() => load('/..'), /relative name/);
  assert.throws(() => load('//a'), /empty name/);
  assert.throws(() => load('/a\x7f'), /forbidden character/);
});

test('an altered or truncated transaction has the same outcome on both paths', () => {
  const outcome = (run: (tree: DataTree) => void): unknown => {
    const tree = new DataTree();
    tree.apply(header(1), createTxn('/a'));
    try {
      run(tree);
    } catch {
      return 'rejected';
    }
    return inspect(tree);
  };
  const txns = [createTxn('/b', 2), createTxn('/b/c')];
  for (const intact of [encode(2, createTxn('/b', 2)), encode(2, { type: OpCode.multi, txns })]) {
    for (let at = 0; at < intact.length; at += 1) {
      const altered = [0, 1, 0x2f, 0x61, 0xff].map((it) =>
        Buffer.from(intact).fill(it, at, at + 1),
      );
      for (const bytes of [intact.subarray(0, at), ...altered]) {
        const expected = outcome((tree) =>
          tree.apply(decodeTxn(bytes).header, decodeTxn(bytes).txn),
        );
        const actual = outcome((tree) => {
          const replay = new TxnReplay(tree);
          replay.apply(bytes);
          replay.finish();
        });
        assert.deepEqual(actual, expected, bytes.toString('hex'));
      }
    }
  }
});
