/**
 * Sends steps in batches, whose writes are one transaction each. A znode that has changed since the
 * preview, or that this client may not write, is skipped.
 */
import { MultiError, ZooKeeperError } from '../../client/session/client-error.ts';
import type { ZooKeeperClient } from '../../client/session/zookeeper-client.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { parentOf } from '../../core/tree/path.ts';
import { type AclStep, type Expected, estimateBytes, type Steps, type WriteStep } from './steps.ts';

export type SkipReason = 'changed' | 'denied' | 'invalidAcl' | 'untried';

export interface WriterOptions {
  /** A server applies a multi in one go, and a small board must not miss heartbeats meanwhile. */
  readonly batchStepsMax: number;
  readonly batchBytesMax: number;
  /** Whether the first skipped znode ends the run. Otherwise the others are still written. */
  readonly isStrict: boolean;
}

type Client = Pick<ZooKeeperClient, 'getAcl' | 'multi' | 'setAcl' | 'setData' | 'sync'>;
type Step = AclStep | WriteStep;

/** A failed write takes a block of the journal too, which must keep the state for the next run. */
const FAILED_WRITES_MAX = 100;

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

export class Writer {
  /** By path. */
  readonly skipped = new Map<string, SkipReason>();
  /** The znodes that have an interim ACL, or may have. */
  readonly withInterimAcl = new Set<string>();
  /** The operations that have taken effect. */
  writtenCount = 0;
  /** The cause of the first skip. */
  firstError: ZooKeeperError | undefined;
  private readonly client: Client;
  private readonly options: WriterOptions;
  /** The parents that are missing, or refuse new children. */
  private readonly barren = new Map<string, SkipReason>();
  /** The parents of skipped znodes, which cannot be deleted. */
  private readonly nonEmpty = new Map<string, SkipReason>();
  private failedWrites = 0;

  constructor(client: Client, options: WriterOptions) {
    this.client = client;
    this.options = options;
  }

  /** Skips those that have changed. Before `run`, this spares a strict writer a partial result. */
  async check(znodes: readonly Expected[]): Promise<void> {
    const steps = znodes.map((it) => ({ path: it.path, expected: [it], ops: [] }));
    for (const batch of splitIntoBatches(steps, this.options)) await this.verify(batch);
  }

  /** Resolves to why it stopped early, or null. Rejects with a ZooKeeperError. */
  async run(steps: Steps, onProgress?: (fraction: number) => void): Promise<string | null> {
    const { interimAcls, finalAcls } = steps;
    const writes = steps.writes.flat();
    const total = interimAcls.length + writes.length + finalAcls.length;
    let done = 0;
    const inBatches = async <T extends Step>(
      all: readonly T[],
      send: (batch: T[]) => Promise<unknown>,
    ): Promise<void> => {
      for (const batch of splitIntoBatches(all, this.options)) {
        // A znode that has got its data must still get its ACL.
        for (const step of this.isStopped ? batch : [])
          if ('ops' in step || !this.withInterimAcl.has(step.path)) this.skip(step, 'untried');
        await send(batch);
        done += batch.length;
        onProgress?.(done / total);
      }
    };
    let refusal: string | null = null;
    const withFinalAcl = new Set(finalAcls.map(({ path }) => path));
    await inBatches(interimAcls, (batch) => this.setAcls(batch, false));
    try {
      for (const phase of steps.writes)
        await inBatches(phase, (batch) => this.write(batch, withFinalAcl));
    } catch (error) {
      if (!(error instanceof ZooKeeperError) || !REFUSALS.has(error.code)) throw error;
      this.firstError ??= error;
      refusal = `${REFUSALS.get(error.code)} at ${error.path}`;
      for (const step of writes.slice(done - interimAcls.length)) this.skip(step, 'untried');
    }
    await inBatches(finalAcls, (batch) => this.setAcls(batch, true));
    return refusal;
  }

  private get isStopped(): boolean {
    return this.options.isStrict && this.skipped.size > 0;
  }

  private async setAcls(batch: readonly AclStep[], isFinal: boolean): Promise<void> {
    const { skipped, withInterimAcl } = this;
    await this.verify(batch.filter(({ path }) => !skipped.has(path)));
    const set = async (step: AclStep): Promise<void> => {
      const { path, acl, previousAcl = acl, aversion } = step;
      const [isSkipped, [stat]] = [skipped.has(path), step.expected];
      // A skipped znode must not keep its interim ACL.
      if (isSkipped && !withInterimAcl.has(path)) return;
      if (!isFinal) withInterimAcl.add(path);
      try {
        if (!isSkipped) await this.client.setAcl(path, acl, aversion, stat);
        else
          await this.client.setAcl(path, previousAcl, aversion, stat && { ...stat, version: -1 });
        this.writtenCount += 1;
        if (isFinal) withInterimAcl.delete(path);
      } catch (error) {
        if (!isSkippable(error)) throw error;
        if (!isFinal) withInterimAcl.delete(path);
        this.fail(step, error);
        if (!isSkipped && error.code === ErrorCode.badVersion) await set(step);
      }
    };
    await Promise.all(batch.map(set));
  }

  private async write(batch: readonly WriteStep[], withFinalAcl: Set<string>): Promise<void> {
    const remaining = (): WriteStep[] => batch.filter(({ path }) => !this.skipped.has(path));
    for (;;) {
      await this.verify(remaining());
      for (const step of remaining()) this.skipIfFutile(step);
      const parts = remaining().flatMap((step) => step.ops.map((op) => ({ step, op })));
      const [first] = parts;
      if (first === undefined) return;
      try {
        // The largest values do not fit into a multi.
        if (parts.length === 1 && first.op.type === OpCode.setData)
          await this.client.setData(
            first.op.path,
            first.op.data,
            first.op.version,
            first.op.expected,
          );
        else await this.client.multi(parts.map(({ op }) => op));
        this.writtenCount += parts.length;
        for (const { op } of parts)
          if ('acl' in op && withFinalAcl.has(op.path)) this.withInterimAcl.add(op.path);
        return;
      } catch (error) {
        if (!isSkippable(error)) throw error;
        const { step, op } = parts[error instanceof MultiError ? error.index : 0] ?? first;
        const reason = this.fail(step, error);
        this.failedWrites += 1;
        if (!('acl' in op) || error.code === ErrorCode.nodeExists) continue;
        this.barren.set(op.path, reason);
        if (reason !== 'invalidAcl') this.barren.set(parentOf(op.path), reason);
      }
    }
  }

  private skipIfFutile(step: WriteStep): void {
    for (const op of step.ops) {
      const [map, path] = 'acl' in op ? [this.barren, parentOf(op.path)] : [this.nonEmpty, op.path];
      const reason = op.type === OpCode.setData ? undefined : map.get(path);
      if (reason === undefined) continue;
      this.skip(step, reason);
      map.set(op.path, reason);
    }
    if (this.isStopped || this.failedWrites >= FAILED_WRITES_MAX) this.skip(step, 'untried');
  }

  /** Skips the znodes that are no longer those of the preview, which not every leader checks. */
  private async verify(steps: readonly Step[]): Promise<void> {
    if (steps.some(({ expected }) => expected.length > 0)) await this.client.sync('/');
    const check = async (step: Step, expected: Expected): Promise<void> => {
      try {
        // Unlike `exists`, this also works with only the admin permission of an interim ACL.
        const { stat } = await this.client.getAcl(expected.path);
        const { path, czxid, version, aversion } = expected;
        const isSame = stat.czxid === czxid && stat.aversion === aversion;
        if (!isSame || (version !== -1 && stat.version !== version))
          this.fail(step, new ZooKeeperError(ErrorCode.badVersion, path));
      } catch (error) {
        if (!isSkippable(error)) throw error;
        this.fail(step, error);
      }
    };
    await Promise.all(steps.flatMap((step) => step.expected.map((it) => check(step, it))));
  }

  private fail(step: Step, error: ZooKeeperError): SkipReason {
    const reason = SKIP_REASONS.get(error.code) ?? 'changed';
    this.firstError ??= error;
    this.skip(step, reason);
    return reason;
  }

  private skip({ path, expected }: Step, reason: SkipReason): void {
    if (this.skipped.has(path)) return;
    for (const it of [{ path }, ...expected]) this.skipped.set(it.path, reason);
    this.nonEmpty.set(parentOf(path), reason);
  }
}

export function splitIntoBatches<T extends Step>(
  steps: readonly T[],
  { batchStepsMax, batchBytesMax }: WriterOptions,
): T[][] {
  const batches: T[][] = [];
  let bytesLeft = -1;
  for (const step of steps) {
    const bytes = 'ops' in step ? step.ops.reduce((sum, op) => sum + estimateBytes(op), 0) : 0;
    if (bytes > bytesLeft || batches.at(-1)?.length === batchStepsMax) {
      batches.push([]);
      bytesLeft = batchBytesMax;
    }
    batches.at(-1)?.push(step);
    bytesLeft -= bytes;
  }
  return batches;
}

function isSkippable(error: unknown): error is ZooKeeperError {
  return error instanceof ZooKeeperError && SKIP_REASONS.has(error.code);
}
