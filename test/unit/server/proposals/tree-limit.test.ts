/** The leader's behavior when the tree reaches its memory limit. */
import assert from 'node:assert/strict';
import { totalmem } from 'node:os';
import { test } from 'node:test';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { Preparer } from '../../../../node/core/request/prepare.ts';
import type { WriteRequest } from '../../../../node/core/request/requests.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { TreeLimit } from '../../../../node/server/proposals/tree-limit.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import {
  create,
  errOf,
  header,
  multi,
  remove,
  setData,
} from '../../../helpers/tree/tree-driver.ts';

const BYTES_MAX = 1_000_000;

class Leader {
  readonly clock = new VirtualClock();
  readonly warnings: string[] = [];
  readonly tree = new DataTree();
  private readonly preparer: Preparer;

  constructor() {
    const ignore = (): void => {};
    const warn = (message: string): void => {
      this.warnings.push(message);
    };
    const log = { debug: ignore, info: ignore, warn, error: ignore };
    const limit = new TreeLimit(BYTES_MAX, this.clock, log);
    this.preparer = new Preparer(this.tree, { skipAcl: true, isTreeFull: (t) => limit.isFull(t) });
  }

  write(request: WriteRequest): number {
    const head = header(this.tree.lastZxid + 1);
    const ok = { sessionError: ErrorCode.ok, ephemeralError: ErrorCode.ok };
    const txn = this.preparer.prepare(request, { ...head, ids: [], ...ok });
    this.tree.apply(head, txn);
    this.preparer.applied(head.zxid);
    return errOf(txn);
  }

  /** Creates znodes until one is rejected, and returns the count. */
  fill(): number {
    for (let i = 0; ; i += 1) {
      const err = this.write({ ...create(`/n${i}`), data: Buffer.alloc(100) });
      if (err === 0) continue;
      assert.equal(err, ErrorCode.systemError);
      return i;
    }
  }
}

test('a full tree rejects writes that grow it, and accepts the rest', () => {
  const leader = new Leader();
  const znodes = leader.fill();
  assert.ok(znodes > 3500 && znodes < 5000, `${znodes} znodes of 100 bytes in a megabyte`);
  assert.equal(leader.write(setData('/n1', 'x'.repeat(101))), ErrorCode.systemError);
  assert.equal(
    leader.write(multi(create('/a'), create('/b'))),
    0,
    'a failed multi has no top-level error',
  );
  assert.equal(leader.tree.get('/a'), undefined);
  assert.equal(leader.write(setData('/n1', 'x'.repeat(100))), 0);
  assert.equal(leader.write(remove('/n2')), 0);
  assert.equal(leader.write(remove('/n3')), 0);
  assert.equal(leader.write(create('/room')), 0);
});

test('the warning is logged once a minute, with the key and the remedy', () => {
  const leader = new Leader();
  leader.fill();
  assert.equal(leader.write(create('/y')), ErrorCode.systemError);
  assert.equal(leader.warnings.length, 1);
  assert.match(leader.warnings[0] ?? '', /SystemError.*delete znodes.*picket\.tree\.bytesMax/);
  leader.clock.time.runFor(60_000);
  leader.write(create('/x'));
  assert.equal(leader.warnings.length, 2);
});

test('the limit is configurable, and defaults to at most half of the memory', () => {
  const bytesMax = (lines: string): number =>
    loadConfig(`dataDir=/data\nclientPort=1\n${lines}`, { file: 'zoo.cfg' }).config.treeBytesMax;
  assert.equal(bytesMax('picket.tree.bytesMax=2000000'), 2_000_000);
  assert.ok(bytesMax('') <= totalmem() / 2);
  assert.throws(() => bytesMax('picket.tree.bytesMax=99'), /picket\.tree\.bytesMax.*bytes/);
});
