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
  readonly what: string;
  readonly before: readonly WriteRequest[];
  /** Applied when half of the znodes have been written. */
  readonly meanwhile: readonly WriteRequest[];
}

const SCENARIOS: readonly Scenario[] = [
  {
    what: 'never contains half of a multi (ZOOKEEPER-3127)',
    before: [create('/a'), create('/b'), create('/c'), create('/d')],
    meanwhile: [multi(setData('/a', '1'), setData('/d', '1'), remove('/b'), create('/d/e'))],
  },
  {
    what: 'does not count pzxid and cversion of a parent twice (ZOOKEEPER-3125, 3249)',
    before: [create('/p'), create('/p/x'), create('/q'), create('/r')],
    meanwhile: [remove('/p/x'), create('/p/x'), create('/r/n-', CreateMode.persistentSequential)],
  },
  {
    what: 'keeps the effect of closeSession on the parents (ZOOKEEPER-3145)',
    before: [OPEN_SESSION, create('/p'), create('/q'), create('/q/e', EPHEMERAL)],
    meanwhile: [CLOSE, create('/q/e')],
  },
  {
    what: 'has a session table that matches the tree (ZOOKEEPER-3144)',
    before: [OPEN_SESSION, create('/p'), create('/e', EPHEMERAL), create('/z')],
    meanwhile: [CLOSE, OPEN_SESSION, create('/e', EPHEMERAL), create('/f', EPHEMERAL)],
  },
  {
    what: 'contains every ACL that its znodes refer to (ZOOKEEPER-3306, 4689)',
    before: [create('/a'), create('/b'), create('/c')],
    meanwhile: [setAcl('/c', READ_ACL_UNSAFE), create('/d', 0, READ_ACL_UNSAFE)],
  },
];

/** A tree with a record of all its transactions. */
class Recorded {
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
  fuzzyImage(meanwhile: () => void): DataTree {
    const image = new TreeImage();
    const { lastZxid } = this.tree;
    for (const [id, timeoutMs] of this.tree.sessions.entries()) image.addSession(id, timeoutMs);
    const visit = (path: string): void => {
      const node = this.tree.get(path);
      if (node === undefined) return;
      const children = Array.from(node.children(), (child) => child.path);
      image.addNode(recordOf(node));
      meanwhile();
      for (const child of children) visit(child);
    };
    visit('/');
    return image.finish(lastZxid);
  }

  /** Replays the transactions over a fuzzy tree, as a learner does. */
  replayOver(tree: DataTree): void {
    const replay = new FuzzyReplay(tree);
    for (const one of this.txns) replay.apply(one.header, one.txn);
    tree.quotas.rebuild();
  }
}

describe('an exact snapshot', () => {
  for (const { what, before, meanwhile } of SCENARIOS) {
    it(what, () => {
      const recorded = new Recorded();
      for (const request of before) recorded.write(request);
      const then = dump(recorded.tree);
      const walk = recorded.tree.startWalk();
      const image = new TreeImage();
      for (const { id, timeoutMs } of walk.sessions) image.addSession(id, timeoutMs);
      for (const node of walk.next(3)) image.addNode(node);
      for (const request of meanwhile) recorded.write(request);
      for (const node of walk.next(100)) image.addNode(node);
      const tree = image.finish(walk.zxid);
      assert.deepEqual(dump(tree), then);
      // Each later transaction is applied exactly once, with all checks.
      for (const { header: head, txn } of recorded.txns.slice(before.length)) tree.apply(head, txn);
      assert.deepEqual(dump(tree), dump(recorded.tree));
      assert.equal(tree.digest.text, recorded.tree.digest.text);
    });
  }
});

describe('a fuzzy snapshot from a ZooKeeper leader', () => {
  for (const { what, before, meanwhile } of SCENARIOS) {
    it(what, () => {
      for (let moment = 0; moment <= before.length + 4; moment += 1) {
        const recorded = new Recorded();
        for (const request of before) recorded.write(request);
        let visited = 0;
        const tree = recorded.fuzzyImage(() => {
          if (visited === moment) for (const request of meanwhile) recorded.write(request);
          visited += 1;
        });
        recorded.replayOver(tree);
        assert.deepEqual(dump(tree), dump(recorded.tree), `after ${moment} znodes`);
      }
    });
  }

  it('does not hide a new child from a reconnecting client (ZOOKEEPER-3145)', () => {
    // A closeSession was replayed over a parent that already had a newer child, and reset its pzxid
    // to before that child. The watch of a client that had seen that zxid did not fire.
    const recorded = new Recorded();
    for (const request of [OPEN_SESSION, create('/p'), create('/p/e', EPHEMERAL)]) {
      recorded.write(request);
    }
    const relativeZxid = recorded.tree.lastZxid + 1;
    const tree = recorded.fuzzyImage(() => {
      if (recorded.tree.lastZxid >= relativeZxid) return;
      recorded.write(CLOSE);
      recorded.write(create('/p/new'));
    });
    recorded.replayOver(tree);
    const client = new WatchRecorder();
    const none = { dataWatches: [], existWatches: [], persistentWatches: [], recursiveWatches: [] };
    new WatchTable().setWatches({ ...none, relativeZxid, childWatches: ['/p'] }, tree, client);
    assert.deepEqual(client.events, ['childrenChanged /p -1']);
  });

  it('closes a session whose ephemeral was replaced by a znode with children', () => {
    const recorded = new Recorded();
    for (const request of [OPEN_SESSION, create('/e', EPHEMERAL)]) recorded.write(request);
    let isOver = false;
    const tree = recorded.fuzzyImage(() => {
      if (isOver) return;
      isOver = true;
      for (const request of [CLOSE, create('/e'), create('/e/child')]) recorded.write(request);
    });
    recorded.replayOver(tree);
    assert.deepEqual(dump(tree), dump(recorded.tree));
  });

  it("converges to the leader's tree under random concurrent writes", () => {
    for (let seed = 1; seed <= 200; seed += 1) {
      const prng = new Prng(seed);
      const recorded = new Recorded();
      const write = (): void => {
        const { request, session } = randomRequest(prng);
        recorded.write(request, session);
      };
      for (let i = 0; i < 60; i += 1) write();
      const tree = recorded.fuzzyImage(() => {
        for (let n = prng.below(7); n > 0; n -= 1) write();
      });
      recorded.replayOver(tree);
      assert.deepEqual(dump(tree), dump(recorded.tree), `seed ${seed}`);
      assert.equal(tree.digest.text, recorded.tree.digest.text, `seed ${seed}`);
    }
  });
});
