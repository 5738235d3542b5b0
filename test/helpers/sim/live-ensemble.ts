/**
 * Three simulated boards and one client, without faults, for testing checkers that inspect boards.
 */
import assert from 'node:assert/strict';
import type { DataTree } from '../../../node/core/tree/data-tree.ts';
import { ClientHistory } from '../../../node/tools/lab/clients/history.ts';
import { Agreement } from '../../sim/checkers/agreement.ts';
import type { Checker, CheckerContext } from '../../sim/checkers/checker.ts';
import { Digests } from '../../sim/checkers/digests.ts';
import { PrimaryOrder } from '../../sim/checkers/primary-order.ts';
import { Sessions } from '../../sim/checkers/sessions.ts';
import { addressOf, SimEnsemble } from '../../sim/ensemble.ts';
import { generatePlan, type Plan } from '../../sim/plan.ts';
import { attachCheckers } from '../../sim/run.ts';
import { SimClient } from '../../sim/world/sim-client.ts';

const FAULT_FREE_PLAN: Plan = {
  ...generatePlan(1),
  participants: 3,
  observers: 0,
  faults: [],
  tickTimeMs: 200,
  lateOneIn: 0,
  delayMaxMs: 1,
  diskLatencyMaxMs: 1,
  vanishes: true,
};
const TIMEOUT_MS = 4000;
const LIMIT_MS = 60_000;

export class LiveEnsemble {
  readonly history = new ClientHistory();
  readonly ensemble: SimEnsemble;
  readonly client: SimClient;
  readonly scene: CheckerContext;
  readonly agreement: Agreement;
  readonly primaryOrder: PrimaryOrder;
  readonly sessions: Sessions;
  readonly digests: Digests;
  private readonly checkers: readonly Checker[];

  constructor() {
    this.ensemble = new SimEnsemble({
      plan: FAULT_FREE_PLAN,
      linesMax: 0,
      echo: null,
      onStarted: (board) => attachCheckers(board, this.checkers),
      onHalted: () => undefined,
      hooks: () => ({}),
    });
    const { ensemble, history } = this;
    this.client = new SimClient({
      name: 'c1',
      address: '10.0.1.1',
      time: ensemble.time,
      network: ensemble.network,
      prng: ensemble.clientPrng(0),
      servers: ensemble.boards.map(({ sid }) => addressOf(sid)),
      timeoutMs: TIMEOUT_MS,
      history,
      onIdle: () => undefined,
    });
    this.scene = { plan: FAULT_FREE_PLAN, ensemble, history, clients: [this.client] };
    this.agreement = new Agreement(this.scene);
    this.primaryOrder = new PrimaryOrder(this.scene, this.agreement);
    this.sessions = new Sessions(this.scene);
    this.digests = new Digests(this.agreement);
    this.checkers = [this.agreement, this.primaryOrder, this.sessions, this.digests];
  }

  /** Runs until the predicate holds for every board's tree. */
  async awaitTrees(predicate: (tree: DataTree) => boolean): Promise<void> {
    const { boards } = this.ensemble;
    await this.runUntil(() =>
      boards.every(({ peer }) => peer !== null && predicate(peer.replica.tree)),
    );
  }

  async runUntil(isDone: () => boolean): Promise<void> {
    const { time } = this.ensemble;
    const endMs = time.nowMs + LIMIT_MS;
    while (!isDone() && time.runNext(endMs)) {
      await null;
      for (const checker of this.checkers) checker.afterEvent?.();
    }
    assert.ok(isDone(), 'the condition was never met');
  }
}

/** Resolves once there is a leader and every tree has the client's session. */
export async function startLiveEnsemble(): Promise<LiveEnsemble> {
  const live = new LiveEnsemble();
  for (const board of live.ensemble.boards) board.start();
  live.client.start();
  await live.runUntil(() => live.client.isConnected);
  await live.awaitTrees(({ sessions }) => sessions.size > 0);
  return live;
}
