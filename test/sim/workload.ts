/**
 * The simulator's workload: the lab's random requests plus, depending on the plan, registers for
 * the linearizability check, large multis, reads after a sync, or the znodes of `regions.ts`.
 */
import type { Prng } from '../../node/core/prng.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import { CreateMode, type Request } from '../../node/core/request/requests.ts';
import { SYNC_PROBE_PATH } from '../../node/core/request/sync-probe.ts';
import { RandomRequests } from '../../node/tools/lab/clients/random-requests.ts';
import type { RecordingClient } from '../../node/tools/lab/clients/recording-client.ts';
import { lockRequests } from './lock-requests.ts';
import type { Plan } from './plan.ts';
import { RACE_PATHS, RaceRequests } from './regions.ts';
import { SimClient } from './world/sim-client.ts';

/** Number of keys in use at a time, and requests per key. */
const REGISTERS = 3;
const REQUESTS_PER_REGISTER = 60;

/** Enough changes in one transaction that its MQTT publication can be interrupted. */
const LARGE_MULTI = 300;
const LARGE_MULTI_PATH = '/m';
const LARGE_MULTIS_MAX = 3;

/** An MQTT subscriber follows this znode, which changes rarely beside the others. */
export const QUIET_PATH = '/door';
const REQUESTS_PER_QUIET_CHANGE = 80;

const PROBE: Request = { type: OpCode.sync, path: SYNC_PROBE_PATH };
const SYNCED_READ: readonly Request[] = [PROBE, { type: OpCode.getData, path: '/', watch: false }];

export type WorkloadOptions = Pick<Plan, 'workload' | 'thinkMaxMs' | 'window' | 'dataBytesMax'> &
  Partial<Pick<Plan, 'publishes' | 'hasLocks'>>;

export class Workload extends RandomRequests {
  private readonly kind: Plan['workload'];
  private readonly publishes: boolean;
  private readonly hasLocks: boolean;
  private readonly raceRequests = new RaceRequests(() => this.data());
  private readonly clients = new Map<Prng, SimClient>();
  private registerRequests = 0;
  private largeMultis = 0;
  private requestCount = 0;
  /** Identifies the first client. In the `syncs` workload only it writes. */
  private writerPrng: Prng | null = null;

  constructor(options: WorkloadOptions) {
    const { workload, thinkMaxMs, window, dataBytesMax, publishes = false } = options;
    super({ thinkMaxMs, dataBytesMax, window: workload === 'registers' ? 1 : window });
    this.publishes = publishes;
    this.hasLocks = publishes && options.hasLocks === true;
    this.kind = workload;
  }

  override startClient(client: RecordingClient): void {
    this.writerPrng ??= client.prng;
    if (client instanceof SimClient) this.clients.set(client.prng, client);
    super.startClient(client);
  }

  protected override paths(): readonly string[] {
    return [...super.paths(), ...(this.kind === 'wide' ? RACE_PATHS : [])];
  }

  protected override requests(prng: Prng): readonly Request[] {
    if (this.kind === 'registers') return [this.register(prng)];
    if (this.kind === 'syncs') {
      this.clients.get(prng)?.renew();
      // A large window lets a client keep sending while its syncs wait, but few requests suffice.
      if (!prng.oneIn(32)) return [];
      return prng === this.writerPrng ? [this.setData('/', -1)] : SYNCED_READ;
    }
    this.requestCount += 1;
    if (this.publishes && this.requestCount % REQUESTS_PER_QUIET_CHANGE === 1) {
      const [path, data] = [QUIET_PATH, Uint8Array.of(0x31)];
      const create = { ...this.create(path, CreateMode.persistent), data };
      return [create, { type: OpCode.setData, path, data, version: -1 }];
    }
    if (this.publishes && this.largeMultis < LARGE_MULTIS_MAX && prng.oneIn(64)) {
      this.largeMultis += 1;
      const path = LARGE_MULTI_PATH;
      const ops = Array.from({ length: LARGE_MULTI }, () => this.setData(path, -1));
      return [this.create(path, CreateMode.persistent), { type: OpCode.multi, ops }];
    }
    if (this.hasLocks && prng.oneIn(4)) return lockRequests(prng);
    if (this.kind === 'wide' && !prng.oneIn(3)) return this.raceRequests.next(prng);
    return super.requests(prng).map((request) => (request.type === OpCode.sync ? PROBE : request));
  }

  /** A request on a short-lived key under the root. */
  private register(prng: Prng): Request {
    const generation = Math.floor(this.registerRequests / (REGISTERS * REQUESTS_PER_REGISTER));
    this.registerRequests += 1;
    const path = `/r${generation * REGISTERS + prng.below(REGISTERS)}`;
    const version = prng.oneIn(3) ? -1 : prng.below(5);
    switch (prng.below(8)) {
      case 0:
      case 1:
        return this.create(path, CreateMode.persistent);
      case 2:
        return { type: OpCode.delete, path, version };
      default:
        return this.setData(path, version);
    }
  }
}
