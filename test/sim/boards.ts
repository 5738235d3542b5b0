/** Simulated boards without a fault plan; the test injects faults directly. */
import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import type { EnsembleView } from '../../node/core/boards/board-report.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import { ClientHistory } from '../../node/tools/lab/clients/history.ts';
import { SimEnsemble } from './ensemble.ts';
import { generatePlan, type Plan } from './plan.ts';
import { SimClient } from './world/sim-client.ts';

export interface BoardsOptions {
  readonly seed?: number;
  readonly observers?: number;
  /** The servers have no cluster key, so they cannot send dying gasp datagrams. */
  readonly isWithoutKey?: boolean;
  /** Each board has a host agent; the test must start `ensemble.hosts`. */
  readonly hasHosts?: boolean;
  /** Overrides of the environment and the ensemble's setup. */
  readonly plan?: Partial<Plan>;
}

export class Boards {
  readonly ensemble: SimEnsemble;
  /** The view that each server last passed to its MQTT bridge, by sid. */
  readonly publishedViews = new Map<number, EnsembleView>();
  private readonly history = new ClientHistory();
  private clients = 0;

  /** `config` has extra zoo.cfg lines. */
  constructor(participants: number, config: readonly string[] = [], options: BoardsOptions = {}) {
    this.ensemble = new SimEnsemble({
      plan: {
        ...generatePlan(1),
        seed: options.seed ?? 1,
        participants,
        observers: options.observers ?? 0,
        tickTimeMs: 2000,
        delayMaxMs: 2,
        lateMaxMs: 2,
        diskLatencyMaxMs: 5,
        faults: [],
        remembersFaults: true,
        hasHosts: options.hasHosts === true,
        ...options.plan,
      },
      config,
      isWithoutKey: options.isWithoutKey === true,
      linesMax: 0,
      echo: null,
      onStarted: () => undefined,
      onHalted: () => undefined,
      hooks: ({ sid }) => ({ onBoards: (view) => this.publishedViews.set(sid, view) }),
    });
  }

  /** Starts a client that connects only to server `sid`. */
  client(sid: number, timeoutMs = 30_000): SimClient {
    this.clients += 1;
    const client = new SimClient({
      name: `c${this.clients}`,
      address: `10.0.1.${this.clients}`,
      time: this.ensemble.time,
      network: this.ensemble.network,
      prng: this.ensemble.clientPrng(this.clients),
      servers: [this.ensemble.board(sid).host.address],
      timeoutMs,
      history: this.history,
      onIdle: () => undefined,
    });
    client.start();
    return client;
  }

  /** Creates a znode through server `sid`, and asserts success. */
  async create(sid: number, path: string): Promise<void> {
    const client = this.client(sid);
    await this.runFor(500);
    const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
    const operation = client.request({
      type: OpCode.create,
      path,
      data: null,
      acl,
      flags: 0,
      ttlMs: 0,
    });
    await this.runFor(500);
    client.stop();
    assert.equal(operation?.outcome.type, 'ok');
  }

  async runFor(ms: number): Promise<void> {
    const { time } = this.ensemble;
    const endMs = time.nowMs + ms;
    // The product's start and stop use promises, which must settle between events.
    do await setImmediate();
    while (time.runNext(endMs));
    time.nowMs = endMs;
  }
}
