/** Random writes of a ZooKeeper client: single ones, multis, and sessions with ephemerals. */
import { setTimeout as pause } from 'node:timers/promises';
import { hasCode } from '../../../../node/client/session/client-error.ts';
import { createRequest } from '../../../../node/client/session/create-request.ts';
import { ZooKeeperClient } from '../../../../node/client/session/zookeeper-client.ts';
import type { Prng } from '../../../../node/core/prng.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../../node/core/request/requests.ts';

const ZNODES = 50;
const PAUSE_MS_MAX = 30;
const SESSION_TIMEOUT_MS = 5000;
/** NoNode follows a create that was lost with its connection. */
const EXPECTED_ERRORS = [ErrorCode.connectionLoss, ErrorCode.sessionExpired, ErrorCode.noNode];

export class Writer {
  readonly counts = { multis: 0, sessions: 0 };
  private readonly connectString: string;
  private readonly root: string;
  private readonly ephemeralRoot: string;
  private readonly prng: Prng;
  private readonly paths: string[] = [];
  private names = 0;

  constructor(connectString: string, root: string, ephemeralRoot: string, prng: Prng) {
    this.connectString = connectString;
    this.root = root;
    this.ephemeralRoot = ephemeralRoot;
    this.prng = prng;
  }

  /** Writes in one session after another until `stop`. */
  async run(stop: AbortSignal): Promise<void> {
    const { connectString, prng } = this;
    while (!stop.aborted) {
      const client = new ZooKeeperClient({ connectString, sessionTimeoutMs: SESSION_TIMEOUT_MS });
      try {
        await client.connect();
        for (let left = prng.below(200); left > 0 && !stop.aborted; left -= 1) {
          await this.write(client);
          await pause(prng.below(PAUSE_MS_MAX));
        }
      } catch (error) {
        if (!EXPECTED_ERRORS.some((code) => hasCode(error, code))) throw error;
      }
      // Either way, one transaction deletes all ephemerals of the session.
      if (prng.oneIn(4)) client.detach();
      else await client.close();
      this.counts.sessions += 1;
    }
  }

  private async write(client: ZooKeeperClient): Promise<void> {
    const { prng, paths } = this;
    if (paths.length > ZNODES) await client.delete(this.takePath());
    else if (paths.length < 2 || prng.oneIn(5)) await client.create(this.addPath(), this.data());
    else if (prng.oneIn(15)) {
      const flags = CreateMode.ephemeralSequential;
      await client.create(`${this.ephemeralRoot}/e`, this.data(), { flags });
    } else if (prng.oneIn(4)) {
      const deleted = this.takePath();
      const set = { type: OpCode.setData, path: prng.pick(paths), version: -1 } as const;
      await client.multi([
        { ...set, data: this.data() },
        createRequest(OpCode.create, this.addPath(), this.data(), {}),
        { ...set, data: this.data() },
        { type: OpCode.delete, path: deleted, version: -1 },
      ]);
      this.counts.multis += 1;
    } else await client.setData(prng.pick(paths), this.data());
  }

  private addPath(): string {
    this.names += 1;
    const path = `${this.root}/${this.names}`;
    this.paths.push(path);
    return path;
  }

  private takePath(): string {
    return this.paths.splice(this.prng.below(this.paths.length), 1).join('');
  }

  /** Empty data clears the value topic. */
  private data(): Uint8Array {
    const { prng } = this;
    if (prng.oneIn(5)) return new Uint8Array();
    return prng.oneIn(3) ? prng.bytes(1 + prng.below(200)) : Buffer.from(`é${prng.next()}`);
  }
}
