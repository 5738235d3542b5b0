/**
 * The interface between a run and its workload. A scenario file selects a workload by name and can
 * then use its steps and guarantees in addition to the standard ones.
 */
import type { ZooKeeperClient } from '../../client/session/zookeeper-client.ts';
import type { Prng } from '../../core/prng.ts';
import type { HistoryEntry } from '../../core/zab/history.ts';
import type { Board, CapturedVote, ValueOrReason } from './boards/boards.ts';
import type { Fault } from './boards/faults.ts';
import type { Finding, RunEvent, TimedRequest } from './record.ts';
import type { Figure } from './report/figure.ts';
import type { Znodes } from './run/lab-tree.ts';
import type { Recorder } from './run/recorder.ts';
import type { Maybe } from './run/run-clock.ts';

export interface Workload {
  readonly name: string;
  /** Sentences that a scenario may list under `must hold` or `must break`. */
  readonly guarantees: readonly string[];
  /** Guarantees that fail even without a fault. The shorthand `the usual promises` omits them. */
  readonly expectedToBreak?: readonly string[];
  /** Sentences that a scenario may list under `steps`. */
  readonly steps?: readonly string[];
  /** The clients do not write continuously, so write availability cannot be checked. */
  readonly writesRarely?: boolean;
  /** A simulation without servers. Its scenario has no `boards` key and uses only these `steps`. */
  readonly isModel?: boolean;
  /** Enables `WorkloadContext.votes`. It is off by default, because it slows the servers down. */
  readonly capturesVotes?: boolean;
  /** The reason why it cannot run on real boards, such as `captures election messages`. */
  readonly localOnlyReason?: string;
  /** zoo.cfg keys that open an additional port, which then appears in `Board.ports`. */
  readonly portKeys?: readonly string[];
  /** Returns null if these boards are suitable; otherwise a description of the required boards. */
  checkBoards?(boards: readonly Pick<Board, 'sid' | 'isObserver'>[]): string | null;
  /** Called once the boards are serving. The steps start when the returned promise resolves. */
  start(context: WorkloadContext): Promise<RunningWorkload>;
}

export interface RunningWorkload {
  /** Executes one of `Workload.steps`. The next step waits for it. */
  step?(sentence: string): Promise<void>;
  /**
   * Called when all faults are repaired and the boards are serving again. Stops the clients and
   * checks the guarantees. If a step was not executed, a `held` verdict becomes `not tried`.
   */
  finish(): Promise<WorkloadResult>;
}

export interface WorkloadResult {
  /** The keys are the sentences in `Workload.guarantees`. */
  readonly findings: Readonly<Record<string, Finding>>;
  /** Tables and diagrams for the report. */
  readonly exhibits?: readonly Figure[];
  /** Boards whose data the workload corrupted, so that their servers are expected to halt. */
  readonly corrupted?: readonly number[];
  /** Additional checks that need the final state of the boards. */
  checkFinalState?(finalState: FinalState): Readonly<Record<string, Finding>>;
}

export interface FinalState {
  /** The tree of each serving board. */
  readonly trees: ReadonlyMap<number, Znodes>;
  /** Every committed transaction, from a journal. */
  readonly committed: ValueOrReason<readonly HistoryEntry[]>;
  readonly isPicketOnly: boolean;
}

export interface WorkloadContext {
  readonly prng: Prng;
  readonly boardIds: readonly number[];
  /** `boards` and `recorder` are for workloads that use a custom client. */
  readonly boards: readonly Board[];
  readonly recorder: Pick<Recorder, 'recordConnection' | 'startRequest'>;
  /** The timeout for anything that must eventually happen. */
  readonly waitTimeoutMs: number;
  readonly clientCount: number;
  readonly events: readonly RunEvent[];
  /** Aborted when the run finishes for any reason. Every workload loop must stop then. */
  readonly signal: AbortSignal;
  nowMs(): number;
  /**
   * Connects a client to the given boards (default: all). The run records its connections and
   * closes it. After a session expiry, call this again with the same name. On real boards, the
   * client is chrooted to the lab's subtree.
   */
  connect(name: string, boards?: readonly number[]): Promise<ZooKeeperClient>;
  /** Records the latency and outcome of a request, and returns `response` unchanged. */
  recordRequest<T>(client: string, type: TimedRequest['type'], response: Promise<T>): Promise<T>;
  /** Injects and records a fault. Resolves to its repair function, or null if unsupported. */
  inject(fault: Fault): Promise<(() => Promise<void>) | null>;
  activeFaults(): readonly Fault[];
  dataDir(board: number): ValueOrReason<string>;
  note(text: string): void;
  /** Resolves early if the run finishes. */
  sleep(ms: number): Promise<void>;
  /** Polls until the condition returns a value. Null after `timeoutMs` or if the run finishes. */
  until<T>(timeoutMs: number, condition: () => Maybe<T> | Promise<Maybe<T>>): Promise<T | null>;
  /** A board's response to a four-letter word; empty if it does not respond. */
  sendFourLetterWord(board: number, word: string): Promise<string>;
  /** The election messages captured so far, with times relative to the start of the run. */
  readonly votes: readonly CapturedVote[];
}
