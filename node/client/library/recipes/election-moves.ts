/**
 * Limits how often an election moves for health, because the work may itself cause the fault. The
 * election's empty child `last-move` is the record: its `mtime` is the time of the last move, and
 * its version the number of doublings of the wait.
 */
import { OpCode } from '../../../core/request/op-code.ts';
import type { MultiOp } from '../../../core/request/requests.ts';
import { INHERITED_ACL } from '../../../core/tree/acl/inheritance.ts';
import { childPath } from '../../../core/tree/path.ts';
import { createRequest } from '../../session/create-request.ts';
import type { Acl } from '../api.ts';
import type { Connection } from '../connection.ts';
import { NO_DEADLINE } from '../deadline.ts';
import { isError } from '../errors.ts';
import { aclChangesOf, sendMulti } from '../parent-acls.ts';
import type { HeldLock } from './held-lock.ts';

const WAIT_MS_MIN = 600_000;
/** An election that has been free to move for this long starts again with the shortest wait. */
const WAIT_MS_MAX = 6 * 3_600_000;
/** Curator takes every child for a contender, and sorts this name after all sequence numbers. */
const RECORD_NAME = 'last-move';

interface LastMove {
  readonly mzxid: number;
  readonly version: number;
  /** When the next move is allowed, on this client's monotonic clock. */
  readonly nextAtMs: number;
}

export class ElectionMoves {
  private readonly connection: Connection;
  private readonly path: string;
  private readonly acl: Acl | undefined;
  private last: LastMove | undefined;

  constructor(connection: Connection, root: string, acl: Acl | undefined) {
    this.connection = connection;
    this.path = childPath(root, RECORD_NAME);
    this.acl = acl;
  }

  /**
   * Records a move and resolves to 0, or resolves to the time until one is allowed. `readClock`
   * gets the time of the servers' leader, which is the only clock that all contenders share.
   */
  async claim(own: HeldLock, readClock: () => Promise<number>): Promise<number> {
    const { connection, path } = this;
    const { env } = connection;
    const stat = await connection.read(path, NO_DEADLINE, (it) => it.exists(path), own.session);
    if (stat === null) this.last = undefined;
    else if (stat.mzxid !== this.last?.mzxid) {
      const { mzxid, version, mtime } = stat;
      // A clock that was set back must not prolong the wait without limit.
      const elapsedMs = Math.max(0, (await readClock()) - mtime);
      const waitMs = Math.min(WAIT_MS_MIN * 2 ** version, WAIT_MS_MAX);
      this.last = { mzxid, version, nextAtMs: env.nowMs() - elapsedMs + waitMs };
    }
    const remainingMs = (this.last?.nextAtMs ?? 0) - env.nowMs();
    if (this.last !== undefined && remainingMs > 0) return remainingMs;
    await this.record(own, -remainingMs > WAIT_MS_MAX);
    return 0;
  }

  private async record(own: HeldLock, isExpired: boolean): Promise<void> {
    const { connection, path, last } = this;
    const acl = connection.aclOrDefault(this.acl) ?? INHERITED_ACL;
    const ops: MultiOp[] = [{ type: OpCode.check, path: own.path, version: -1 }];
    if (last !== undefined) {
      const type = isExpired ? OpCode.delete : OpCode.setData;
      ops.push({ type, path, data: new Uint8Array(0), version: last.version });
    }
    if (last === undefined || isExpired) ops.push(createRequest(OpCode.create, path, '', { acl }));
    const details = { aclChanges: aclChangesOf(ops) };
    await connection
      .read(path, NO_DEADLINE, (it, _, acls) => sendMulti(it, ops, acls), own.session, details)
      // Only the leader writes the record, so this was a repeat after a lost reply.
      .catch((error) => isError(error, 'NodeExists', 'BadVersion') || Promise.reject(error));
  }
}
