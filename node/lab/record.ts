/**
 * The record of one run of the lab: what happened when, and which promises held. It is plain data:
 * `--json` prints it, and the terminal and the HTML report show nothing that is not in it.
 * Times are milliseconds since the run began. A board is named by its server id.
 */
import type { Exhibit } from './report/exhibit.ts';

export interface RunRecord extends RunHeading {
  readonly durationMs: number;
  /** In order of time. */
  readonly events: readonly RunEvent[];
  /** In the order in which they ended. */
  readonly requests: readonly TimedRequest[];
  readonly promises: readonly JudgedPromise[];
  readonly exhibits: readonly Exhibit[];
  /**
   * `broken`: a promise broke that was expected to hold. `not tried`: the scenario could not show
   * its lesson. `aborted`: the run did not come to its end.
   */
  readonly outcome: 'as expected' | 'broken' | 'not tried' | 'aborted';
  /** The outcome and its reason, in one sentence. */
  readonly summary: string;
}

/** What is known before a run begins. */
export interface RunHeading {
  /** The version of Picket that ran the lab. */
  readonly version: string;
  readonly scenario: {
    readonly name: string;
    readonly title: string;
    readonly lesson: string;
    /** The scenario file. */
    readonly text: string;
  };
  /** `model`: the scenario has no boards. */
  readonly kind: 'virtual' | 'processes' | 'real' | 'model';
  readonly seed: number;
  /** The command line that repeats the run. */
  readonly command: string;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly boards: readonly BoardHeading[];
}

export interface BoardHeading {
  readonly id: number;
  readonly isObserver: boolean;
  readonly rack?: string;
  readonly supply?: string;
}

/**
 * `looking`: the peer answers, but has no leader. `silent`: the lab gets no answer from it.
 * `stopped`: its process has ended. `off`: the board has no power.
 */
export type BoardState =
  | 'leading'
  | 'following'
  | 'observing'
  | 'looking'
  | 'silent'
  | 'stopped'
  | 'off';

/** Boards start; clients work while the steps run; all faults end; the promises are judged. */
export type Phase = 'starting' | 'running' | 'settling' | 'judging';

export type Happening =
  | { readonly type: 'phase'; readonly phase: Phase }
  /** The state lasts until the board's next event. `detail` says, for example, why it stopped. */
  | {
      readonly type: 'board';
      readonly board: number;
      readonly state: BoardState;
      /** Of a leader. It is added once the leader is seen to commit. */
      readonly epoch?: number;
      readonly detail?: string;
    }
  /** `text` is a sentence: "Board 2 (the leader) is unplugged". `label` is short: "no power". */
  | {
      readonly type: 'fault';
      readonly id: number;
      readonly boards: readonly number[];
      readonly label: string;
      readonly text: string;
      /** How long before this event a person was asked to make the fault. */
      readonly personMs?: number;
    }
  /** Ends the fault with this id. Every fault of a run that was not aborted has one. */
  | {
      readonly type: 'repair';
      readonly id: number;
      readonly text: string;
      readonly personMs?: number;
    }
  /** A step that this kind of board cannot carry out, and why. */
  | { readonly type: 'not tried'; readonly text: string }
  /** A client exists from its first event. `board` is the one that it is connected to. */
  | {
      readonly type: 'client';
      readonly client: string;
      readonly state: 'connected' | 'disconnected' | 'expired' | 'closed';
      readonly board?: number;
    }
  | { readonly type: 'note'; readonly text: string };

export type RunEvent = Happening & { readonly atMs: number };

export interface TimedRequest {
  readonly client: string;
  /** The board that it was sent to. */
  readonly board?: number;
  readonly type: 'read' | 'write';
  readonly atMs: number;
  readonly tookMs: number;
  /** `refused` is an answer, such as "znode exists". `unknown`: connection or run ended first. */
  readonly outcome: 'ok' | 'refused' | 'unknown';
}

export type Verdict = 'held' | 'broken' | 'not tried';

export interface Finding {
  readonly verdict: Verdict;
  /** Sentences: what was counted, what contradicts the promise, or why it was not tried. */
  readonly evidence: readonly string[];
  /** This finding answers the question whether anything was lost. */
  readonly isAboutLoss?: boolean;
  /** When the promise broke, if that is known. */
  readonly atMs?: number;
}

export interface JudgedPromise extends Finding {
  /** As in the scenario file: "no acknowledged write is lost". */
  readonly promise: string;
  /** `broken` if the lesson is that this promise breaks. */
  readonly expected: 'held' | 'broken';
}

/** A live view of a run. */
export interface RunListener {
  /** `now` may be asked at any time until `ended`, for example by a timer that redraws. */
  began(heading: RunHeading, now: () => RunMoment): void;
  happened(event: RunEvent): void;
  /** A person is asked to do something; null when they have confirmed it. The run reads Enter. */
  asks(question: string | null): void;
  /** Called once, also for an aborted run. */
  ended(record: RunRecord): void;
}

export interface RunMoment {
  readonly atMs: number;
  readonly clients: readonly {
    readonly name: string;
    /** Null while the client has no connection. */
    readonly board: number | null;
    readonly answered: number;
    /** For how long the client has been waiting for an answer or a connection; 0 if it is not. */
    readonly waitingMs: number;
  }[];
}
