/**
 * A lock that is granted once per period. Each start claims a stretch of time of one period that
 * contains it, and the lock's child `once-per` records the end of the last one. A call before that
 * end is skipped. Stretches never overlap, so frequent calls get one start per period.
 *
 * A stretch is centered on its start, unless the previous one is in the way. A schedule thus keeps
 * the boundaries away from its calls, at whatever minute: calls less than half a period apart get
 * one start, and calls that are late by less than that do not displace the next ones.
 */

import os from 'node:os';
import { OpCode } from '../../../core/request/op-code.ts';
import { INHERITED_ACL } from '../../../core/tree/acl/inheritance.ts';
import { childPath } from '../../../core/tree/path.ts';
import { createRequest } from '../../session/create-request.ts';
import type { ZooKeeperClient } from '../../session/zookeeper-client.ts';
import type { OncePerOptions } from '../api.ts';
import type { Connection } from '../connection.ts';
import type { Deadline } from '../deadline.ts';
import { isError, PicketError } from '../errors.ts';
import { aclChangesOf, sendMulti } from '../parent-acls.ts';
import { readZnode } from '../reads.ts';
import { toBytes } from '../records.ts';
import type { HeldLock } from './held-lock.ts';
import { acquireLock, MARKERS, type WaitCondition } from './locks.ts';

export const PERIOD_MS_MIN = 100;
export const PERIOD_MS_MAX = 31 * 24 * 3_600_000;

/** Curator takes every child for a contender, and sorts this name after all sequence numbers. */
const RECORD_NAME = 'once-per';

/** Ends the attempt of a call whose period another call has claimed. */
export class PeriodTaken extends Error {}

interface Claim {
  readonly untilMs: number;
  /** Identifies the call that made the claim. */
  readonly call: unknown;
}

/** Resolves to the lock once this call has claimed a period, or rejects with PeriodTaken. */
export async function acquirePeriod(
  connection: Connection,
  path: string,
  options: OncePerOptions,
): Promise<HeldLock> {
  const attempt = new Attempt(connection, path, options);
  const { deadline } = attempt;
  for (;;) {
    const marker = MARKERS.exclusive;
    const hooks = { condition: attempt };
    const lock = await acquireLock(connection, path, marker, options, deadline, path, hooks);
    let isGranted = false;
    try {
      await attempt.claim(lock);
      isGranted = lock.isHeld;
      if (isGranted) return lock;
    } catch (error) {
      // The lock or the record is gone. The next round recognizes a claim that has taken effect.
      if (!isError(error, 'SessionExpired', 'NoNode', 'NodeExists')) throw error;
    } finally {
      if (!isGranted) lock.release().catch((error) => connection.report(error));
    }
  }
}

/**
 * The time of a call. A board's own clock shows the same time for each call of a schedule, however
 * it is skewed, and whichever server leads. But if it is far off, the leader's clock is better even
 * when that is the wrong one, because all callers share it.
 */
export function timeOfCall(ownMs: number, leaderMs: number, periodMs: number): number {
  return Math.abs(ownMs - leaderMs) < periodMs / 2 ? ownMs : leaderMs;
}

/** The end of the period that a call at `nowMs` claims; null if it falls into the last one. */
export function nextEnd(lastEndMs: number | undefined, nowMs: number, periodMs: number) {
  const centeredMs = nowMs + Math.ceil(periodMs / 2);
  // A claim ends at most a period after its call, and the times of two calls under one leader
  // differ by less than another. So an end beyond that stems from a wrong clock.
  if (lastEndMs === undefined || lastEndMs > nowMs + 2 * periodMs) return centeredMs;
  return nowMs < lastEndMs ? null : Math.max(centeredMs, lastEndMs + periodMs);
}

class Attempt implements WaitCondition {
  /** The record's path. */
  readonly path: string;
  readonly deadline: Deadline;
  private readonly connection: Connection;
  private readonly root: string;
  private readonly options: OncePerOptions;
  private readonly call: string;

  constructor(connection: Connection, root: string, options: OncePerOptions) {
    this.connection = connection;
    this.root = root;
    this.options = options;
    this.path = childPath(root, RECORD_NAME);
    this.call = connection.env.uuid();
    // Limited, or calls would pile up behind a hung job, and a late one would take the next
    // period. But the wait must outlast a dead contender.
    const { sessionTimeoutMs } = connection.session.client;
    const { timeoutMs = Math.max(options.periodMs / 4, 2 * sessionTimeoutMs), signal } = options;
    this.deadline = connection.deadline({ timeoutMs, signal });
  }

  /** A contender waits only while its period is free, in case those ahead of it never claim it. */
  check: WaitCondition['check'] = async (own) => {
    const { session } = own;
    const last = await this.connection.read(
      this.path,
      this.deadline,
      async (client) => (await client.exists(this.path, session.watcher)) && this.read(client),
      session,
    );
    const stat = await own.created();
    if (stat !== null) this.endAfter(last, stat.ctime);
  };

  async claim(lock: HeldLock): Promise<void> {
    const { connection, path, options, call } = this;
    const { id = os.hostname() } = options;
    const deadline = { ...this.deadline, session: lock.session };
    // This write changes nothing, but shows the leader's clock as of after the last claim.
    const { mtime } = await connection
      .read(lock.path, deadline, (client) => client.setData(lock.path, toBytes(id), -1))
      .catch((error) => {
        if (!isError(error, 'NoAuth')) throw error;
        const detail = 'recording a period needs the permission to write; add "w" to the ACL';
        throw new PicketError('NoAuth', { path: this.root, detail });
      });
    const last = await connection.read(path, deadline, (client) => this.read(client));
    const endMs = this.endAfter(last, mtime);
    if (endMs === null) return;
    const data = toBytes(JSON.stringify({ until: new Date(endMs), id, call }));
    const write =
      last === null
        ? createRequest(OpCode.create, path, data, {
            acl: connection.aclOrDefault(options.acl) ?? INHERITED_ACL,
          })
        : { type: OpCode.setData, path, data, version: -1 };
    // The guard keeps out other writers, so the request is safe to repeat after a lost reply.
    const guard = { type: OpCode.check, path: lock.path, version: -1 };
    const ops = [guard, write];
    await connection.read(path, deadline, (it, _, acls) => sendMulti(it, ops, acls), undefined, {
      aclChanges: aclChangesOf(ops),
    });
  }

  /** Like `nextEnd`, but null only if the last claim is this call's own. */
  private endAfter(last: Claim | null, leaderMs: number): number | null {
    const { periodMs } = this.options;
    const nowMs = timeOfCall(this.connection.env.wallMs(), leaderMs, periodMs);
    const endMs = nextEnd(last?.untilMs, nowMs, periodMs);
    if (endMs === null && last?.call !== this.call) throw new PeriodTaken();
    return endMs;
  }

  private async read(client: ZooKeeperClient): Promise<Claim | null> {
    const znode = await readZnode(client, this.path);
    if (znode === null) return null;
    try {
      const { until, call } = Object(znode.json());
      const untilMs = typeof until === 'string' ? Date.parse(until) : Number.NaN;
      if (!Number.isNaN(untilMs)) return { untilMs, call };
    } catch {
      // Reported below.
    }
    const detail = 'this is not the record of a period; delete it, or use another lock';
    throw new PicketError('InvalidData', { path: this.path, detail });
  }
}
