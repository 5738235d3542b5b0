/**
 * Snapshots of a changing tree. Picket's snapshots are exact: they hold the state at one zxid.
 * Those that a ZooKeeper leader sends are fuzzy, which caused all the bugs below. Picket makes them
 * exact by replaying the transactions committed in the meantime.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../node/core/prng.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import { CreateMode, type WriteRequest } from '../../node/core/request/requests.ts';
import type { SessionId } from '../../node/core/session-id.ts';
import { READ_ACL_UNSAFE } from '../../node/core/tree/acl/acl.ts';
import type { DataTree } from '../../node/core/tree/data-tree.ts';
import { FuzzyReplay } from '../../node/core/tree/fuzzy-replay.ts';
import { recordOf } from '../../node/core/tree/table/znode.ts';
import { TreeImage } from '../../node/core/tree/tree-image.ts';
import type { Txn, TxnHeader } from '../../node/core/tree/txn.ts';
import { WatchTable } from '../../node/core/tree/watches/watches.ts';
import { randomRequest } from '../helpers/tree/random-requests.ts';
import {
  CLOSE,
  create,
  dump,
  header,
  multi,
  remove,
  SESSION,
  setAcl,
  setData,
  TreeDriver,
} from '../helpers/tree/tree-driver.ts';
import { WatchRecorder } from '../helpers/tree/watch-recorder.ts';

const OPEN_SESSION: WriteRequest = { type: OpCode.createSession, timeoutMs: 4000 };
const EPHEMERAL = CreateMode.ephemeral;

interface Scenario {
  readonly title: string;
  readonly before: readonly WriteRequest[];
  /** Applied when half of the znodes have been written. */
  readonly concurrentWrites: readonly WriteRequest[];
}

const SCENARIOS: readonly Scenario[] = [
  {
    title: 'never contains half of a multi (ZOOKEEPER-3127)',
    before: [create('/a'), create('/b'), create('/c'), create('/d')],
    concurrentWrites: [multi(setData('/a', '1'), setData('/d', '1'), remove('/b'), create('/d/e'))],
  },
  {
    title: 'does not count pzxid and cversion of a parent twice (ZOOKEEPER-3125, 3249)',
    before: [create('/p'), create('/p/x'), create('/q'), create('/r')],
    concurrentWrites: [
      remove('/p/x'),
      create('/p/x'),
      create('/r/n-', CreateMode.persistentSequential),
    ],
  },
  {
    title: 'keeps the effect of closeSession on the parents (ZOOKEEPER-3145)',
    before: [OPEN_SESSION, create('/p'), create('/q'), create('/q/e', EPHEMERAL)],
    concurrentWrites: [CLOSE, create('/q/e')],
  },
  {
    title: 'has a session table that matches the tree (ZOOKEEPER-3144)',
    before: [OPEN_SESSION, create('/p'), create('/e', EPHEMERAL), create('/z')],
    concurrentWrites: [CLOSE, OPEN_SESSION, create('/e', EPHEMERAL), create('/f', EPHEMERAL)],
  },
  {
    title: 'contains every ACL that its znodes refer to (ZOOKEEPER-3306, 4689)',
    before: [create('/a'), create('/b'), create('/c')],
    concurrentWrites: [setAcl('/c', READ_ACL_UNSAFE), create('/d', 0, READ_ACL_UNSAFE)],
  },
];

/** A tree with a record of all its transactions. */
class RecordingTree {
  readonly driver = new TreeDriver();
  readonly txns: { readonly header: TxnHeader; readonly txn: Txn }[] = [];

  write(request: WriteRequest, session: SessionId = SESSION): void {
    const txn = this.driver.propose(request, { session });
    this.driver.commit();
    this.txns.push({ header: header(this.tree.lastZxid, session), txn });
  }

  get tree(): DataTree {
    return this.driver.tree;
  }

  /** Serializes like ZooKeeper: reads each znode and its child names when it is visited. */
  fuzzyImage(concurrentWrites: () => void): DataTree {
    const image = new TreeImage();
    const { lastZxid } = this.tree;
    for (const [id, timeoutMs] of this.tree.sessions.entries()) image.addSession(id, timeoutMs);
    const visit = (path: string): void => {
      const node = this.tree.get(path);
      if (node === undefined) return;
      const children = Array.from(node.children(), (child) => child.path);
      image.addNode(recordOf(node));
      concurrentWrites();
      for (const child of children) visit(child);
    };
    visit('/');
    return image.finish(lastZxid);
  }

  /** Replays the transactions over a fuzzy tree, as a learner does. */
  replayOnto(tree: DataTree): void {
    const replay = new FuzzyReplay(tree);
    for (const entry of this.txns) replay.apply(entry.header, entry.txn);
    tree.quotas.rebuild();
  }
}

describe('an exact snapshot', () => {
  for (const { title, before, concurrentWrites } of SCENARIOS) {
    it(title, () => {
      const recorder = new RecordingTree();
      for (const request of before) recorder.write(request);
      const expected = dump(recorder.tree);
      const walk = recorder.tree.startWalk();
      const image = new TreeImage();
      for (const { id, timeoutMs } of walk.sessions) image.addSession(id, timeoutMs);
      for (const node of walk.next(3)) image.addNode(node);
      for (const request of concurrentWrites) recorder.write(request);
      for (const node of walk.next(100)) image.addNode(node);
      const tree = image.finish(walk.zxid);
      assert.deepEqual(dump(tree), expected);
      // Each later transaction is applied exactly once, with all checks.
      for (const { header: head, txn } of recorder.txns.slice(before.length)) tree.apply(head, txn);
      assert.deepEqual(dump(tree), dump(recorder.tree));
      assert.equal(tree.digest.text, recorder.tree.digest.text);
    });
  }
});

describe('a fuzzy snapshot from a ZooKeeper leader', () => {
  for (const { title, before, concurrentWrites } of SCENARIOS) {
    it(title, () => {
      for (let writePoint = 0; writePoint <= before.length + 4; writePoint += 1) {
        const recorder = new RecordingTree();
        for (const request of before) recorder.write(request);
        let visited = 0;
        const tree = recorder.fuzzyImage(() => {
          if (visited === writePoint)
            for (const request of concurrentWrites) recorder.write(request);
          visited += 1;
        });
        recorder.replayOnto(tree);
        assert.deepEqual(dump(tree), dump(recorder.tree), `after ${writePoint} znodes`);
      }
    });
  }

  it('does not hide a new child from a reconnecting client (ZOOKEEPER-3145)', () => {
    // A closeSession was replayed over a parent that already had a newer child, and reset its pzxid
    // to before that child. The watch of a client that had seen that zxid did not fire.
    const recorder = new RecordingTree();
    for (const request of [OPEN_SESSION, create('/p'), create('/p/e', EPHEMERAL)]) {
      recorder.write(request);
    }
    const relativeZxid = recorder.tree.lastZxid + 1;
    const tree = recorder.fuzzyImage(() => {
      if (recorder.tree.lastZxid >= relativeZxid) return;
      recorder.write(CLOSE);
      recorder.write(create('/p/new'));
    });
    recorder.replayOnto(tree);
    const client = new WatchRecorder();
    const noWatches = {
      dataWatches: [],
      existWatches: [],
      persistentWatches: [],
      recursiveWatches: [],
    };
    new WatchTable().setWatches({ ...noWatches, relativeZxid, childWatches: ['/p'] }, tree, client);
    assert.deepEqual(client.events, ['childrenChanged /p -1']);
  });

  it('closes a session whose ephemeral was replaced by a znode with children', () => {
    const recorder = new RecordingTree();
    for (const request of [OPEN_SESSION, create('/e', EPHEMERAL)]) recorder.write(request);
    let hasWritten = false;
    const tree = recorder.fuzzyImage(() => {
      if (hasWritten) return;
      hasWritten = true;
      for (const request of [CLOSE, create('/e'), create('/e/child')]) recorder.write(request);
    });
    recorder.replayOnto(tree);
    assert.deepEqual(dump(tree), dump(recorder.tree));
  });

  it("converges to the leader's tree under random concurrent writes", () => {
    for (let seed = 1; seed <= 200; seed += 1) {
      const prng = new Prng(seed);
      const recorder = new RecordingTree();
      const write = (): void => {
        const { request, session } = randomRequest(prng);
        recorder.write(request, session);
      };
      for (let i = 0; i < 60; i += 1) write();
      const tree = recorder.fuzzyImage(() => {
        for (let n = prng.below(7); n > 0; n -= 1) write();
      });
      recorder.replayOnto(tree);
      assert.deepEqual(dump(tree), dump(recorder.tree), `seed ${seed}`);
      assert.equal(tree.digest.text, recorder.tree.digest.text, `seed ${seed}`);
    }
  });
});
