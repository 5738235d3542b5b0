/**
 * The checker interface. A checker observes a run without changing it, and throws a Violation if
 * its rule is broken. Each rule has its own file.
 */

import type { Incarnation } from '../../../firmware-host/host/incarnation-tracker.ts';
import type { HistoryEntry } from '../../../node/core/zab/history.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import type { AppliedTxn } from '../../../node/storage/replica/replica.ts';
import type { ClientHistory, Operation } from '../../../node/tools/lab/clients/history.ts';
import type { SimEnsemble } from '../ensemble.ts';
import type { Plan } from '../plan.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { SimClient } from '../world/sim-client.ts';
import type { SimMachine } from '../world/sim-machine.ts';

export interface CheckerContext {
  readonly plan: Plan;
  readonly ensemble: SimEnsemble;
  readonly history: ClientHistory;
  readonly clients: readonly SimClient[];
}

export interface Checker {
  /** A process has recovered, but has not sent anything yet. */
  onStart?(board: SimBoard): void;
  /** A board's Zab core has processed an input; the outputs have not been executed yet. */
  onZabStep?(board: SimBoard, input: Input, outputs: readonly Output[]): void;
  /** The board is about to apply a committed transaction. */
  beforeApply?(board: SimBoard, entry: HistoryEntry): void;
  afterApply?(board: SimBoard, applied: AppliedTxn): void;
  /** The board's tree was replaced by a leader's snapshot. */
  onTreeReplaced?(board: SimBoard): void;
  /** A process has reported that it is halting. */
  onHalt?(board: SimBoard): void;
  /** A process sends data to another one. */
  onSend?(host: SimMachine, process: number): void;
  /** A host agent is about to send a dying gasp for this incarnation (one run of a server). */
  onDyingGasp?(sender: SimBoard, incarnation: Incarnation): void;
  /** A host agent is about to kill its server. */
  onAgentKill?(board: SimBoard, reason: string): void;
  /** A client has received a response. */
  onReply?(operation: Operation): void;
  /** Called after every event, so it must be cheap. */
  afterEvent?(): void;
  /** All faults are healed; only pings and session expiries follow. */
  onIdlePhase?(): void;
  /** The run is over and the ensemble is quiescent. */
  finish?(): void;
}
