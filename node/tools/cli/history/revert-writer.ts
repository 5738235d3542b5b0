/**
 * Sends the steps of a revert, in batches. A znode that has changed since the preview, or that this
 * client may not write, is skipped, so that one busy znode does not keep the rest from coming back.
 */
import { MultiError, ZooKeeperError } from '../../../client/session/client-error.ts';
import type { ZooKeeperClient } from '../../../client/session/zookeeper-client.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { parentOf } from '../../../core/tree/path.ts';
import { estimateBytes } from './revert-plan.ts';
import type { AclStep, Expected, RevertSteps, WriteStep } from './revert-steps.ts';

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

/** The errors after which the connection still works, and nothing of the batch was applied. */
const REFUSALS = new Map<number, string>([
  [ErrorCode.quotaExceeded, 'a quota is exceeded'],
  [ErrorCode.systemError, 'the tree is full'],
]);

export class RevertWriter {
  /** By path. */
  readonly skipped = new Map<string, SkipReason>();
  /** The znodes that have an interim ACL, or may have. */
  readonly withInterimAcl = new Set<string>();
  private readonly client: ZooKeeperClient;
  private readonly batchBytesMax: number;

  constructor(client: ZooKeeperClient, requestBytesMax: number) {
    this.client = client;
    this.batchBytesMax = Math.min(BATCH_BYTES_MAX, requestBytesMax);
  }

  /** Resolves to why it stopped early, or null. Rejects with a ZooKeeperError. */
  async run(steps: RevertSteps, onProgress: (fraction: number) => void): Promise<string | null> {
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
    let refusal: string | null = null;
    const withFinalAcl = new Set(finalAcls.map(({ path }) => path));
    await inBatches(interimAcls, (batch) => this.setAcls(batch, false));
    try {
      await inBatches(writes, (batch) => this.write(batch, withFinalAcl));
    } catch (error) {
      if (!(error instanceof ZooKeeperError) || !REFUSALS.has(error.code)) throw error;
      refusal = `${REFUSALS.get(error.code)} at ${error.path}`;
      for (const step of writes.slice(done - interimAcls.length)) this.skip(step, error.code);
    }
    await inBatches(finalAcls, (batch) => this.setAcls(batch, true));
    return refusal;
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

  private async setAcls(batch: readonly AclStep[], isFinal: boolean): Promise<void> {
    const { skipped, withInterimAcl } = this;
    await this.verify(batch.filter(({ path }) => !skipped.has(path)));
    const set = async (step: AclStep): Promise<void> => {
      const { path, acl, previousAcl = acl, aversion } = step;
      // A skipped znode must not keep its interim ACL.
      if (skipped.has(path) && !withInterimAcl.has(path)) return;
      if (!isFinal) withInterimAcl.add(path);
      try {
        await this.client.setAcl(path, skipped.has(path) ? previousAcl : acl, aversion);
        if (isFinal) withInterimAcl.delete(path);
      } catch (error) {
        if (!isSkippable(error)) throw error;
        if (!isFinal) withInterimAcl.delete(path);
        this.skip(step, error.code);
      }
    };
    await Promise.all(batch.map(set));
  }

  private async write(batch: readonly WriteStep[], withFinalAcl: Set<string>): Promise<void> {
    const remaining = (): WriteStep[] => batch.filter(({ path }) => !this.skipped.has(path));
    for (;;) {
      await this.verify(remaining());
      const parts = remaining().flatMap((step) => step.ops.map((op) => ({ step, op })));
      const [first] = parts;
      if (first === undefined) return;
      try {
        // The largest values do not fit into a multi.
        if (parts.length === 1 && first.op.type === OpCode.setData)
          await this.client.setData(first.op.path, first.op.data, first.op.version);
        else await this.client.multi(parts.map(({ op }) => op));
        for (const { op } of parts)
          if ('acl' in op && withFinalAcl.has(op.path)) this.withInterimAcl.add(op.path);
        return;
      } catch (error) {
        if (!isSkippable(error)) throw error;
        const failed = parts[error instanceof MultiError ? error.index : 0] ?? first;
        this.skip(failed.step, error.code);
      }
    }
  }

  /** Skips the znodes that are no longer those of the preview. */
  private async verify(steps: readonly (AclStep | WriteStep)[]): Promise<void> {
    if (steps.some(({ expected }) => expected.length > 0)) await this.client.sync('/');
    const check = async (step: AclStep | WriteStep, expected: Expected): Promise<void> => {
      try {
        // Unlike `exists`, this also works with only the admin permission of an interim ACL.
        const { stat } = await this.client.getAcl(expected.path);
        const fields = ['czxid', 'version', 'aversion'] as const;
        if (fields.some((it) => stat[it] !== expected[it])) this.skip(step, ErrorCode.badVersion);
      } catch (error) {
        if (!isSkippable(error)) throw error;
        this.skip(step, error.code);
      }
    };
    await Promise.all(steps.flatMap((step) => step.expected.map((it) => check(step, it))));
  }

  private skip({ path, expected }: AclStep | WriteStep, code: number): void {
    if (this.skipped.has(path)) return;
    // A child that lacks its parent shares the parent's reason.
    const inherited = code === ErrorCode.noNode ? this.skipped.get(parentOf(path)) : undefined;
    const reason = inherited ?? SKIP_REASONS.get(code) ?? 'changed';
    for (const it of [{ path }, ...expected]) this.skipped.set(it.path, reason);
  }
}

function isSkippable(error: unknown): error is ZooKeeperError {
  return error instanceof ZooKeeperError && SKIP_REASONS.has(error.code);
}
