/**
 * The checker interface. A checker observes a run without changing it, and throws a Violation if
 * its rule is broken. Each rule has its own file.
 */

import type { Incarnation } from '../../../firmware-host/host/incarnation-tracker.ts';
import type { HistoryEntry } from '../../../node/core/zab/history.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import type { ClientHistory, Operation } from '../../../node/lab/clients/history.ts';
import type { Applied } from '../../../node/replica/replica.ts';
import type { SimEnsemble } from '../ensemble.ts';
import type { Plan } from '../plan.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { SimClient } from '../world/sim-client.ts';
import type { SimMachine } from '../world/sim-machine.ts';

export interface Scene {
  readonly plan: Plan;
  readonly ensemble: SimEnsemble;
  readonly history: ClientHistory;
  readonly clients: readonly SimClient[];
}

export interface Checker {
  /** A process has recovered, but has not sent anything yet. */
  started?(board: SimBoard): void;
  /** A board's Zab core has processed an input; the outputs have not been executed yet. */
  zabStepped?(board: SimBoard, input: Input, outputs: readonly Output[]): void;
  /** The board is about to apply a committed transaction. */
  applying?(board: SimBoard, entry: HistoryEntry): void;
  applied?(board: SimBoard, applied: Applied): void;
  /** The board's tree was replaced by a leader's snapshot. */
  replaced?(board: SimBoard): void;
  /** A process has reported that it is halting. */
  halted?(board: SimBoard): void;
  /** A process sends data to another one. */
  sent?(host: SimMachine, process: number): void;
  /** A host agent is about to send a dying gasp for this incarnation. */
  announced?(by: SimBoard, run: Incarnation): void;
  /** A host agent is about to kill its server. */
  killedByHost?(board: SimBoard, reason: string): void;
  /** A client has received a response. */
  replied?(operation: Operation): void;
  /** Called after every event, so it must be cheap. */
  stepped?(): void;
  /** All faults are healed; only pings and session expiries follow. */
  resting?(): void;
  /** The run is over and the ensemble is quiescent. */
  finished?(): void;
}
