/**
 * The record of one lab run: its events and the verdict on each guarantee. `--json` prints this
 * data, and both the terminal output and the HTML report are derived only from it. Times are
 * milliseconds since the start of the run. Boards are identified by server id.
 */
import type { ElectionStory } from '../../core/elections/story-types.ts';
import type { Figure } from './report/figure.ts';

export interface RunRecord extends RunMetadata {
  readonly durationMs: number;
  /** In chronological order. */
  readonly events: readonly RunEvent[];
  /** In order of completion. */
  readonly requests: readonly TimedRequest[];
  /** The guarantees. `promises` and `exhibits` (figures) are field names of the `--json` format. */
  readonly promises: readonly GuaranteeResult[];
  readonly exhibits: readonly Figure[];
  /** In chronological order. */
  readonly elections: readonly RunElection[];
  /**
   * `broken`: a guarantee that was expected to hold was violated. `not tried`: the run could not
   * test what the scenario is about. `aborted`: the run did not finish.
   */
  readonly outcome: 'as expected' | 'broken' | 'not tried' | 'aborted';
  /** The outcome and its reason, in one sentence. */
  readonly summary: string;
}

/** `atMs` is when the lab first saw the result. */
export type RunElection = ElectionStory & { readonly atMs: number };

/** The part of the record known before the run starts. `lesson` is the scenario's introduction. */
export interface RunMetadata {
  readonly version: string;
  readonly scenario: {
    readonly name: string;
    readonly title: string;
    readonly lesson: string;
    readonly text: string;
  };
  /** The type of boards that the run used. `model` means that the scenario needs none. */
  readonly kind: 'virtual' | 'processes' | 'real' | 'model';
  readonly seed: number;
  /** The command line that repeats the run. */
  readonly command: string;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly boards: readonly BoardMetadata[];
}

export interface BoardMetadata {
  readonly id: number;
  /** A real board's name in the inventory, or its address. */
  readonly name?: string;
  readonly isObserver: boolean;
  readonly rack?: string;
  readonly supply?: string;
}

/**
 * `looking`: the server responds but has no leader. `silent`: the server does not respond.
 * `stopped`: its process has exited. `off`: the board has no power.
 */
export type BoardState =
  | 'leading'
  | 'following'
  | 'observing'
  | 'looking'
  | 'silent'
  | 'stopped'
  | 'off';

/** In order: start, run the steps, recover after all repairs (`settling`), check (`judging`). */
export type Phase = 'starting' | 'running' | 'settling' | 'judging';

/** The values of the log field `event` that the lab records. */
export const LOG_SUBJECTS = ['damaged', 'repaired', 'voters'] as const;

export type EventBody =
  | { readonly type: 'phase'; readonly phase: Phase }
  /** The state lasts until the board's next event. `detail` gives, for example, the exit code. */
  | {
      readonly type: 'board';
      readonly board: number;
      readonly state: BoardState;
      /** Set only for a leader, once the lab has seen it commit a transaction. */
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
      /** How long the operator took to act on the prompt. The name is part of `--json` output. */
      readonly personMs?: number;
      /** No step caused this outage. It has no repair if the board never responded again. */
      readonly isObserved?: true;
    }
  /** Ends the fault with this id. Unless the run was aborted, every injected fault has a repair. */
  | {
      readonly type: 'repair';
      readonly id: number;
      readonly text: string;
      readonly personMs?: number;
    }
  /** A step that could not be executed on these boards, with the reason. */
  | { readonly type: 'not tried'; readonly text: string }
  /** A client exists from its first event. `board` is the board that it is connected to. */
  | {
      readonly type: 'client';
      readonly client: string;
      readonly state: 'connected' | 'disconnected' | 'expired' | 'closed';
      readonly board?: number;
    }
  /** A server's own message about damage, a data repair or a voter change, with the reason. */
  | {
      readonly type: 'log';
      readonly board: number;
      readonly subject: (typeof LOG_SUBJECTS)[number];
      readonly text: string;
    }
  /** With automatic voters: the first voters, and then each change. */
  | { readonly type: 'voters'; readonly voters: readonly number[] }
  /** What the outages mean for the ensemble and its clients. */
  | { readonly type: 'effect'; readonly effect: Effect; readonly text: string }
  | { readonly type: 'note'; readonly text: string };

export type Effect =
  | 'majority lost'
  | 'majority back'
  | 'writes stop'
  | 'writes go on'
  | 'rejoined';

export type RunEvent = EventBody & { readonly atMs: number };

export interface TimedRequest {
  readonly client: string;
  /** The board that the request was sent to. */
  readonly board?: number;
  readonly type: 'read' | 'write';
  readonly atMs: number;
  readonly tookMs: number;
  /** `refused`: an error response, such as NodeExists. `unknown`: no response arrived. */
  readonly outcome: 'ok' | 'refused' | 'unknown';
}

export type Verdict = 'held' | 'broken' | 'not tried';

export interface Finding {
  readonly verdict: Verdict;
  /** Sentences that describe the measurements, the violation, or why the check was skipped. */
  readonly evidence: readonly string[];
  /** True if this finding concerns data loss. The name is part of the `--json` format. */
  readonly isAboutLoss?: boolean;
  /** True if the guarantee broke because no majority of the voters was online. */
  readonly isMajorityLost?: boolean;
  /** When the guarantee was violated, if known. */
  readonly atMs?: number;
}

export interface GuaranteeResult extends Finding {
  /** The guarantee as written in the scenario file: "no acknowledged write is lost". */
  readonly promise: string;
  /** `broken` if the scenario is meant to demonstrate a violation. */
  readonly expected: 'held' | 'broken';
}

export interface RunListener {
  /** `getStatus` may be called at any time until `onEnd`, for example by a redraw timer. */
  onStart(metadata: RunMetadata, getStatus: () => RunStatus): void;
  onEvent(event: RunEvent): void;
  /** Shows an operator prompt; null clears it. The caller reads the Enter key. */
  onPrompt(prompt: string | null): void;
  /** Shows advice for the operator that is not part of the record. */
  onHint?(text: string): void;
  /** Called exactly once, even if the run is aborted. */
  onEnd(record: RunRecord): void;
}

export interface RunStatus {
  readonly atMs: number;
  /** If set, an outage may still be recorded for any time after this one. */
  readonly settledMs?: number | undefined;
  readonly clients: readonly {
    readonly name: string;
    /** Null while the client has no connection. */
    readonly board: number | null;
    readonly answered: number;
    /** How long the client has been waiting for a response or a connection; 0 if it is idle. */
    readonly waitingMs: number;
  }[];
}
