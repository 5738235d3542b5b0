/**
 * How a workload plugs into a run. A scenario file names it (`workload: vector`), and may then use
 * its steps and promises beside those that every scenario has.
 */
import type { ZooKeeperClient } from '../client/zookeeper-client.ts';
import type { Prng } from '../core/prng.ts';
import type { HistoryEntry } from '../core/zab/history.ts';
import type { Board, OverheardVote, Readable } from './boards/boards.ts';
import type { Fault } from './boards/faults.ts';
import type { Finding, RunEvent, TimedRequest } from './record.ts';
import type { Exhibit } from './report/exhibit.ts';
import type { Znodes } from './run/own-tree.ts';
import type { Recorder } from './run/recorder.ts';

export interface Workload {
  readonly name: string;
  /** Sentences that a scenario may list under `must hold` or `must break`. */
  readonly promises: readonly string[];
  /** The promises that break without any fault. `the usual promises` leaves them out. */
  readonly meantToBreak?: readonly string[];
  /** Sentences that a scenario may list under `steps`. */
  readonly steps?: readonly string[];
  /** Its clients do not keep writing, so the flow of writes during a fault cannot be judged. */
  readonly writesSeldom?: boolean;
  /** A model runs without boards: its scenario has no `boards`, and only the model's steps. */
  readonly isModel?: boolean;
  /** Overhearing the election messages for `Stage.votes` costs the peers time. */
  readonly hearsVotes?: boolean;
  /** What it does that the lab cannot do to real boards, such as `overhears votes`. */
  readonly localOnly?: string;
  /** Keys of zoo.cfg that open a further port, which is then in `Board.ports`. */
  readonly portKeys?: readonly string[];
  /** Lines for every board's zoo.cfg. */
  readonly settings?: Readonly<Record<string, string>>;
  /** The boards that it needs, in words; null if these will do. */
  needs?(boards: readonly Pick<Board, 'sid' | 'isObserver'>[]): string | null;
  /** Called when the boards serve. Resolves when the clients are at work; then the steps begin. */
  start(stage: Stage): Promise<RunningWorkload>;
}

export interface RunningWorkload {
  /** Carries out one of `Workload.steps`. The next step waits for it. */
  step?(sentence: string): Promise<void>;
  /**
   * Called when all faults have ended and the boards serve again: stops the clients, looks at the
   * tree and judges. The run turns `held` into `not tried` if a step could not be carried out.
   */
  finish(): Promise<WorkloadResult>;
}

export interface WorkloadResult {
  /** By the sentences of `Workload.promises`. */
  readonly findings: Readonly<Record<string, Finding>>;
  readonly exhibits?: readonly Exhibit[];
  /** Boards that it has given wrong data, so that their peers rightly stop for it. */
  readonly falsified?: readonly number[];
  /** Further findings, once the run has read the boards. */
  judgeRemains?(remains: Remains): Readonly<Record<string, Finding>>;
}

/** What the boards hold in the end. */
export interface Remains {
  /** Of the boards that serve. */
  readonly trees: ReadonlyMap<number, Znodes>;
  /** Every committed transaction, from a journal. */
  readonly committed: Readable<readonly HistoryEntry[]>;
  readonly isPicketOnly: boolean;
}

/** What a run lends to its workload. */
export interface Stage {
  readonly prng: Prng;
  readonly boardIds: readonly number[];
  /** Addresses and recorder are for a workload that brings a client of its own kind. */
  readonly boards: readonly Board[];
  readonly recorder: Pick<Recorder, 'connection' | 'request'>;
  /** How long to wait for something that has to happen. */
  readonly patienceMs: number;
  /** `clients` of the scenario file. */
  readonly clientCount: number;
  /** The record so far. */
  readonly events: readonly RunEvent[];
  /** Aborted when the run ends, however it ends: every loop of a workload must end with it. */
  readonly signal: AbortSignal;
  nowMs(): number;
  /**
   * A connected client of these boards, or of all. Its connections go into the record, and the run
   * closes it. After its session has expired, ask again with the same name. On real boards its
   * root is the lab's own subtree.
   */
  connect(name: string, boards?: readonly number[]): Promise<ZooKeeperClient>;
  /** Passes the answer to a request on, and records how long the client waited for it. */
  timed<T>(client: string, type: TimedRequest['type'], answer: Promise<T>): Promise<T>;
  /** Makes and records a fault. Resolves to its repair, or to null if the boards cannot make it. */
  inject(fault: Fault): Promise<(() => Promise<void>) | null>;
  /** The faults that have not been repaired yet. */
  lastingFaults(): readonly Fault[];
  dataDir(board: number): Readable<string>;
  /** Puts a sentence on the timeline. */
  note(text: string): void;
  /** Resolves early when the run ends. */
  pause(ms: number): Promise<void>;
  /** Polls until the condition gives something. Null after `timeoutMs`, or when the run ends. */
  until<T>(timeoutMs: number, condition: () => Maybe<T> | Promise<Maybe<T>>): Promise<T | null>;
  /** A board's answer to a four-letter word; empty if there is none. */
  askWord(board: number, word: string): Promise<string>;
  /** The election messages so far, in the time of the run. */
  readonly votes: readonly OverheardVote[];
}

export type Maybe<T> = T | null | undefined | false;
