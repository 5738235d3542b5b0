/**
 * Sends the steps of a revert, in batches. A znode that has changed since the preview, or that this
 * client may not write, is skipped, so that one busy znode does not keep the rest from coming back.
 */
import { MultiError, ZooKeeperError } from '../../../client/session/client-error.ts';
import type { ZooKeeperClient } from '../../../client/session/zookeeper-client.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { parentOf } from '../../../core/tree/path.ts';
import { type AclStep, estimateBytes, type RevertSteps, type WriteStep } from './revert-steps.ts';

export type SkipReason = 'changed' | 'denied' | 'invalidAcl';

/** A server applies a multi in one go, and a small board must not miss heartbeats meanwhile. */
const BATCH_STEPS_MAX = 200;
const BATCH_BYTES_MAX = 256 * 1024;

const SKIP_REASONS = new Map<number, SkipReason>([
  [ErrorCode.badVersion, 'changed'],
  [ErrorCode.noNode, 'changed'],
  [ErrorCode.nodeExists, 'changed'],
  [ErrorCode.notEmpty, 'changed'],
  [ErrorCode.noChildrenForEphemerals, 'changed'],
  [ErrorCode.noAuth, 'denied'],
  [ErrorCode.invalidAcl, 'invalidAcl'],
]);

export class RevertWriter {
  /** By path. */
  readonly skipped = new Map<string, SkipReason>();
  private readonly client: ZooKeeperClient;
  private readonly batchBytesMax: number;
  private readonly withInterimAcl = new Set<string>();

  constructor(client: ZooKeeperClient, requestBytesMax: number) {
    this.client = client;
    this.batchBytesMax = Math.min(BATCH_BYTES_MAX, requestBytesMax);
  }

  /** Rejects with a ZooKeeperError, such as for a quota or a lost connection. */
  async run(steps: RevertSteps, onProgress: (fraction: number) => void): Promise<void> {
    const { interimAcls, writes, finalAcls } = steps;
    const total = interimAcls.length + writes.length + finalAcls.length;
    let done = 0;
    const inBatches = async <T extends AclStep | WriteStep>(
      all: readonly T[],
      send: (batch: T[]) => Promise<unknown>,
    ): Promise<void> => {
      for (const batch of this.split(all)) {
        await send(batch);
        done += batch.length;
        onProgress(done / total);
      }
    };
    await inBatches(interimAcls, (batch) => this.setAcls(batch));
    await inBatches(writes, (batch) => this.write(batch));
    await inBatches(finalAcls, (batch) => this.setAcls(batch));
  }

  private *split<T extends AclStep | WriteStep>(steps: readonly T[]): Generator<T[]> {
    let batch: T[] = [];
    let bytes = 0;
    for (const step of steps) {
      const size = 'ops' in step ? step.ops.reduce((sum, op) => sum + estimateBytes(op), 0) : 0;
      if (batch.length === BATCH_STEPS_MAX || (bytes > 0 && bytes + size > this.batchBytesMax)) {
        yield batch;
        [batch, bytes] = [[], 0];
      }
      batch.push(step);
      bytes += size;
    }
    if (batch.length > 0) yield batch;
  }

  private async setAcls(batch: readonly AclStep[]): Promise<void> {
    const { skipped, withInterimAcl } = this;
    // A skipped znode must not keep its interim ACL.
    const due = batch.filter(({ path }) => !skipped.has(path) || withInterimAcl.has(path));
    const set = async ({ path, acl, previousAcl = acl, aversion }: AclStep): Promise<void> => {
      try {
        await this.client.setAcl(path, skipped.has(path) ? previousAcl : acl, aversion);
        withInterimAcl.add(path);
      } catch (error) {
        if (!isSkippable(error)) throw error;
        this.skip(path, error.code);
      }
    };
    await Promise.all((await this.verify(due)).map(set));
  }

  private async write(batch: readonly WriteStep[]): Promise<void> {
    const remaining = (): WriteStep[] => batch.filter(({ path }) => !this.skipped.has(path));
    for (;;) {
      await this.verify(remaining());
      const ops = remaining().flatMap((it) => it.ops);
      const [first] = ops;
      if (first === undefined) return;
      try {
        // The largest values do not fit into a multi.
        if (ops.length === 1 && first.type === OpCode.setData)
          await this.client.setData(first.path, first.data, first.version);
        else await this.client.multi(ops);
        return;
      } catch (error) {
        if (!isSkippable(error)) throw error;
        const failed = ops[error instanceof MultiError ? error.index : 0] ?? first;
        this.skip(failed.path, error.code);
      }
    }
  }

  /** Skips the znodes that are no longer those of the preview, and returns the other steps. */
  private async verify<T extends AclStep | WriteStep>(steps: readonly T[]): Promise<T[]> {
    if (steps.some(({ expected }) => expected !== undefined)) await this.client.sync('/');
    const isExpected = async ({ path, expected }: T): Promise<boolean> => {
      if (expected === undefined) return true;
      try {
        // Unlike `exists`, this also works with only the admin permission of an interim ACL.
        const { stat } = await this.client.getAcl(path);
        const { czxid, version, aversion } = { ...stat, ...expected };
        if (stat.czxid === czxid && stat.version === version && stat.aversion === aversion)
          return true;
        this.skip(path, ErrorCode.badVersion);
      } catch (error) {
        if (!isSkippable(error)) throw error;
        this.skip(path, error.code);
      }
      return false;
    };
    const results = await Promise.all(steps.map(isExpected));
    return steps.filter((_, index) => results[index]);
  }

  private skip(path: string, code: number): void {
    // A child that lacks its parent shares the parent's reason.
    const inherited = code === ErrorCode.noNode ? this.skipped.get(parentOf(path)) : undefined;
    const reason = this.skipped.get(path) ?? inherited ?? SKIP_REASONS.get(code);
    this.skipped.set(path, reason ?? 'changed');
  }
}

function isSkippable(error: unknown): error is ZooKeeperError {
  return error instanceof ZooKeeperError && SKIP_REASONS.has(error.code);
}
