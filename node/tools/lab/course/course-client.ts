/**
 * The client for the workloads in this folder, which are demonstrations for a distributed systems
 * course. It records its requests and replaces expired sessions.
 */
import { hasCode } from '../../../client/session/client-error.ts';
import type { ZooKeeperClient } from '../../../client/session/zookeeper-client.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { BoardsError } from '../boards/boards.ts';
import type { TimedRequest } from '../record.ts';
import type { WorkloadContext } from '../workload.ts';

type Call<T> = (session: ZooKeeperClient) => Promise<T>;

export class CourseClient {
  readonly name: string;
  private readonly context: WorkloadContext;
  private readonly boards: readonly number[] | undefined;
  private session: ZooKeeperClient | undefined;

  /** Without `boards`, the client connects to any board. */
  constructor(context: WorkloadContext, name: string, boards?: readonly number[]) {
    this.context = context;
    this.name = name;
    this.boards = boards;
  }

  /** Null without a response: a write may or may not have applied. Rejects on an error response. */
  async attempt<T>(type: TimedRequest['type'], call: Call<T>): Promise<T | null> {
    try {
      if (this.session === undefined || this.session.state === 'CLOSED') {
        this.session = await this.context.connect(this.name, this.boards);
      }
      return await this.context.recordRequest(this.name, type, call(this.session));
    } catch (error) {
      const { connectionLoss, sessionExpired, sessionMoved } = ErrorCode;
      const isConnectionError = [connectionLoss, sessionExpired, sessionMoved].some((it) =>
        hasCode(error, it),
      );
      if (isConnectionError || error instanceof BoardsError || this.context.signal.aborted)
        return null;
      throw error;
    }
  }

  /** Retries until there is a response, so the request must be idempotent. */
  async retry<T>(type: TimedRequest['type'], call: Call<T>): Promise<T> {
    const boxed: Call<{ value: T }> = async (session) => ({ value: await call(session) });
    const result = await this.context.until(this.context.waitTimeoutMs, () =>
      this.attempt(type, boxed),
    );
    if (result === null) throw new BoardsError(`${this.name} got no response from the boards`);
    return result.value;
  }

  async create(path: string, data = ''): Promise<void> {
    const creation = this.retry('write', (zk) => zk.create(path, data));
    await ignoreError(ErrorCode.nodeExists, creation);
  }

  /** Reads the znode after a sync. Undefined if it does not exist. */
  readLatest(path: string): Promise<string | undefined> {
    const read: Call<string> = async (zk) => {
      await zk.sync('/');
      return String((await zk.getData(path)).data);
    };
    return ignoreError(ErrorCode.noNode, this.retry('read', read));
  }

  async close(): Promise<void> {
    await this.session?.close();
  }
}

/** Resolves to undefined if the request fails with `code`. */
export async function ignoreError<T>(code: ErrorCode, result: Promise<T>): Promise<T | undefined> {
  try {
    return await result;
  } catch (error) {
    if (hasCode(error, code)) return undefined;
    throw error;
  }
}
