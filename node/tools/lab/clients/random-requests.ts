/**
 * Generates random client requests: writes to a few contended znodes, sequential and ephemeral
 * creates, multis, reads with and without watches, and an occasional sync.
 */
import type { Prng } from '../../../core/prng.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { CreateMode, type MultiOp, type Request } from '../../../core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../../core/tree/acl/acl.ts';
import type { RecordingClient } from './recording-client.ts';

const KEYS = ['/a', '/b', '/c', '/d', '/d/e'];
const WATCHED_KEYS = 3;
const SEQUENCE_PARENT = '/q';
const SEQUENTIAL_MAX = 200;

export interface RandomRequestsOptions {
  /** The maximum pause between a client's bursts of requests. */
  readonly thinkMaxMs: number;
  /** The maximum number of requests in flight per client. */
  readonly window: number;
  readonly dataBytesMax: number;
  /** The znode under which the clients work. Default: the root. */
  readonly root?: string;
  /** If not set, clients occasionally close their sessions. */
  readonly keepsSessions?: boolean;
}

/**
 * Avoids BadVersion errors for a client that reuses xids, because the checkers could not match such
 * a failed write to its request.
 */
function dropVersionCheck(request: Request): Request {
  return 'version' in request ? { ...request, version: -1 } : request;
}

export class RandomRequests {
  private readonly options: RandomRequestsOptions;
  private readonly root: string;
  private readonly keys: readonly string[];
  private readonly queue: string;
  private isStopped = false;
  private serial = 0;
  private sequentialCount = 0;

  constructor(options: RandomRequestsOptions) {
    const { root = '' } = options;
    this.options = options;
    this.root = root || '/';
    this.keys = KEYS.map((key) => root + key);
    this.queue = root + SEQUENCE_PARENT;
  }

  stop(): void {
    this.isStopped = true;
  }

  startClient(client: RecordingClient): void {
    client.environment.schedule(client.prng.below(this.options.thinkMaxMs), () =>
      this.sendBurst(client),
    );
  }

  /** Random watches fire so soon that a client seldom has one to restore after a fault. */
  setWatches(client: RecordingClient): void {
    client.request({ type: OpCode.getChildren2, path: this.root, watch: true });
    for (const path of this.keys.slice(0, WATCHED_KEYS))
      client.request({ type: OpCode.getData, path, watch: true });
  }

  readFinalState(client: RecordingClient): void {
    for (const path of this.paths()) {
      client.request({ type: OpCode.exists, path, watch: false });
      client.request({ type: OpCode.getData, path, watch: false });
      client.request({ type: OpCode.getChildren2, path, watch: false });
    }
  }

  protected paths(): readonly string[] {
    return [...this.keys, this.root, this.queue];
  }

  private sendBurst(client: RecordingClient): void {
    if (this.isStopped) return;
    const { prng } = client;
    if (client.isConnected) {
      const burst = 1 + prng.below(this.options.window);
      for (let i = 0; i < burst && client.pending < this.options.window; i += 1) {
        for (const request of this.requests(prng)) {
          client.request(client.restartsXids ? dropVersionCheck(request) : request);
        }
      }
    }
    client.environment.schedule(1 + prng.below(this.options.thinkMaxMs), () =>
      this.sendBurst(client),
    );
  }

  /** The next requests, which are all sent even if that exceeds `window`. */
  protected requests(prng: Prng): readonly Request[] {
    return [this.next(prng)];
  }

  private next(prng: Prng): Request {
    const path = prng.pick(this.keys);
    const watch = prng.oneIn(3);
    switch (prng.below(16)) {
      case 0:
      case 1:
        return this.create(path, CreateMode.persistent);
      case 2:
        return this.create(path, CreateMode.ephemeral);
      case 3:
        // Limit these znodes: they are never deleted, and the recorded history keeps every
        // getChildren reply.
        this.sequentialCount += 1;
        if (this.sequentialCount > SEQUENTIAL_MAX) return this.setData(path, -1);
        return this.create(`${this.queue}/n-`, CreateMode.persistentSequential);
      case 4:
        return this.create(`${this.queue}/e-`, CreateMode.ephemeralSequential);
      case 5:
        return this.create(this.queue, CreateMode.persistent);
      case 6:
        return { type: OpCode.delete, path, version: prng.oneIn(3) ? prng.below(4) : -1 };
      case 7:
      case 8:
      case 9:
        return this.setData(path, prng.oneIn(3) ? prng.below(4) : -1);
      case 10:
        return { type: OpCode.multi, ops: this.multi(prng) };
      case 11:
      case 12:
        return { type: OpCode.getData, path, watch };
      case 13:
        return { type: OpCode.exists, path, watch };
      case 14:
        return { type: OpCode.getChildren2, path: prng.oneIn(2) ? this.root : this.queue, watch };
      default:
        if (!this.options.keepsSessions && prng.oneIn(20)) return { type: OpCode.closeSession };
        return { type: OpCode.sync, path };
    }
  }

  private multi(prng: Prng): MultiOp[] {
    const ops: MultiOp[] = [];
    for (let i = 1 + prng.below(3); i > 0; i -= 1) {
      const path = prng.pick(this.keys);
      const kind = prng.below(4);
      if (kind === 0) ops.push(this.create(path, CreateMode.persistent));
      else if (kind === 1) ops.push({ type: OpCode.delete, path, version: -1 });
      else if (kind === 2) ops.push(this.setData(path, -1));
      else ops.push({ type: OpCode.check, path, version: prng.below(3) - 1 });
    }
    return ops;
  }

  protected create(path: string, flags: number) {
    const data = this.data();
    return { type: OpCode.create2, path, data, acl: OPEN_ACL_UNSAFE, flags, ttlMs: 0 } as const;
  }

  protected setData(path: string, version: number) {
    return { type: OpCode.setData, path, data: this.data(), version } as const;
  }

  /** Data that uniquely identifies its request. */
  protected data(): Uint8Array {
    this.serial += 1;
    const text = `${this.serial} `;
    // Vary the size without consuming a random number.
    const length = (this.serial * 7919) % this.options.dataBytesMax;
    return Buffer.alloc(Math.max(text.length, length), text);
  }
}
