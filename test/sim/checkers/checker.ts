/**
 * What a checker is: it is told what happens and says what must not. Each rule has its own file.
 * A checker never changes what it looks at.
 */

import type { Run } from '../../../firmware-host/host/last-words.ts';
import type { HistoryEntry } from '../../../node/core/zab/history.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import type { ClientHistory, Operation } from '../../../node/lab/clients/history.ts';
import type { Applied } from '../../../node/replica/replica.ts';
import type { SimEnsemble } from '../ensemble.ts';
import type { Plan } from '../plan.ts';
import type { SimHost } from '../world/host.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { SimClient } from '../world/sim-client.ts';

export interface Scene {
  readonly plan: Plan;
  readonly ensemble: SimEnsemble;
  readonly history: ClientHistory;
  readonly clients: readonly SimClient[];
}

export interface Checker {
  /** A process has recovered; its peer is there and has not begun to talk. */
  started?(board: SimBoard): void;
  /** The Zab core of a board has taken an input; the outputs are not carried out yet. */
  zabStepped?(board: SimBoard, input: Input, outputs: readonly Output[]): void;
  /** The board is about to apply a committed transaction. */
  applying?(board: SimBoard, entry: HistoryEntry): void;
  applied?(board: SimBoard, applied: Applied): void;
  /** The board's tree was replaced by a leader's snapshot. */
  replaced?(board: SimBoard): void;
  /** A process has said that it halts. */
  halted?(board: SimBoard): void;
  /** A process says something to another one. */
  sent?(host: SimHost, process: number): void;
  /** The host of a board is about to announce that this run has ended. */
  announced?(by: SimBoard, run: Run): void;
  /** The host of a board is about to kill its peer. */
  killedByHost?(board: SimBoard, reason: string): void;
  /** A client has its answer. */
  replied?(operation: Operation): void;
  /** Something has happened, at whichever board. Called after every event: keep it cheap. */
  stepped?(): void;
  /** Everything was healed and works; from now on nothing happens but pings and expiries. */
  resting?(): void;
  /** All is over and has come to rest. */
  finished?(): void;
}
