/** Runs a test's script with library clients and simulated boards, on virtual time. */
import assert from 'node:assert/strict';
import type { Client, ConnectOptions } from '../../../node/client/library/api.ts';
import { delay } from '../../../node/client/session/environment.ts';
import { Boards } from '../boards.ts';
import type { SimEnsemble } from '../ensemble.ts';
import { ClientMachine } from '../world/client-machine.ts';
import type { SimBoard } from '../world/sim-board.ts';
import { StockClient } from '../world/stock-client.ts';
import type { StockName } from './setup.ts';

const RUN_MS_MAX = 1_800_000;

export class Stage {
  readonly ensemble: SimEnsemble;
  private readonly clock: ClientMachine;
  private machineCount = 0;

  static async run(script: (stage: Stage) => Promise<void>, boards = new Boards(3)): Promise<void> {
    const { ensemble } = boards;
    const stage = new Stage(ensemble);
    for (const board of ensemble.boards) board.start();
    let isDone = false;
    const result = stage.advance(2000).then(() => script(stage));
    void Promise.allSettled([result]).then(() => {
      isDone = true;
    });
    while (!isDone) {
      assert.ok(ensemble.time.runNext(RUN_MS_MAX), 'the script does not end');
      await new Promise((resolve) => process.nextTick(resolve));
    }
    await result;
  }

  private constructor(ensemble: SimEnsemble) {
    this.ensemble = ensemble;
    this.clock = new ClientMachine(ensemble, 0);
  }

  get leader(): SimBoard {
    return this.ensemble.leader ?? assert.fail('there is no leader');
  }

  get follower(): SimBoard {
    const isFollower = ({ peer }: SimBoard): boolean => peer?.role === 'following';
    return this.ensemble.boards.find(isFollower) ?? assert.fail('there is no follower');
  }

  /** A client that knows all servers, and starts on this one. */
  async connect(board: SimBoard, options?: ConnectOptions): Promise<[Client, ClientMachine]> {
    const machine = new ClientMachine(this.ensemble, ++this.machineCount);
    const heal = machine.cutOff(this.ensemble.boards.filter((it) => it !== board));
    const zk = await machine.connect(options);
    await zk.sync();
    heal();
    return [zk, machine];
  }

  /** A client that runs on this board, and uses any server. */
  async connectFrom(board: SimBoard): Promise<[Client, ClientMachine]> {
    const machine = new ClientMachine(this.ensemble, ++this.machineCount);
    machine.placeOn(board);
    return [await machine.connect(), machine];
  }

  async connectStock(name: StockName, board: SimBoard, timeoutMs: number): Promise<StockClient> {
    const machine = new ClientMachine(this.ensemble, ++this.machineCount);
    const client = new StockClient(this.ensemble, machine, name, timeoutMs);
    client.connect(board);
    while (!client.isConnected) await client.changed();
    return client;
  }

  advance(ms: number): Promise<void> {
    return delay(this.clock, ms);
  }

  /** The virtual time that the work takes. */
  async measure(work: Promise<unknown>): Promise<number> {
    const startMs = this.clock.nowMs();
    await work;
    return this.clock.nowMs() - startMs;
  }
}
