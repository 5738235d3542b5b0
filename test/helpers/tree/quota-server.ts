/** A tree that prepares and applies writes at once, for tests of quotas. */
import assert from 'node:assert/strict';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { Preparer } from '../../../node/core/request/prepare.ts';
import type { WriteRequest } from '../../../node/core/request/requests.ts';
import { NO_SESSION } from '../../../node/core/session-id.ts';
import { OPEN_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { DataTree } from '../../../node/core/tree/data-tree.ts';

export class Server {
  readonly tree = new DataTree();
  private readonly preparer: Preparer;

  constructor(enforcesQuota = true) {
    this.preparer = new Preparer(this.tree, { skipAcl: false, enforcesQuota });
  }

  write(request: WriteRequest): number {
    const zxid = this.tree.lastZxid + 1;
    const header = { session: NO_SESSION, cxid: 0, zxid, timeMs: 0 };
    const context = { ...header, ids: [], sessionError: ErrorCode.ok };
    const { err } = this.tree.apply(header, this.preparer.prepare(request, context));
    this.preparer.applied(zxid);
    return err;
  }

  create(path: string, text = ''): number {
    const data = Buffer.from(text);
    const acl = OPEN_ACL_UNSAFE;
    return this.write({ type: OpCode.create, path, data, acl, flags: 0, ttlMs: 0 });
  }

  set(path: string, text: string): number {
    return this.write({ type: OpCode.setData, path, data: Buffer.from(text), version: -1 });
  }

  delete(path: string): number {
    return this.write({ type: OpCode.delete, path, version: -1 });
  }

  /** Sets a quota like zkCli's setquota. */
  quota(path: string, limits: string): void {
    let parent = '/zookeeper/quota';
    for (const name of path.slice(1).split('/')) {
      parent += `/${name}`;
      this.create(parent);
    }
    assert.equal(this.create(`${parent}/zookeeper_limits`, limits), 0);
    assert.equal(this.create(`${parent}/zookeeper_stats`, 'count=0,bytes=0'), 0);
  }

  stats(path: string): string {
    const node = this.tree.get(`/zookeeper/quota${path}/zookeeper_stats`);
    return Buffer.from(node?.data ?? []).toString();
  }
}
