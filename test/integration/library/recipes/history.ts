/** What the workers of a recipe trial do, and what they report. */

/** PICKET_SLOWDOWN stretches all times, for a machine so busy that sessions expire unaided. */
const { PICKET_SLOWDOWN = '1' } = process.env;
export const SESSION_TIMEOUT_MS = 4_000 * Number(PICKET_SLOWDOWN);
export const PERMITS = 2;

/**
 * Each has the znode of its name. `shared` and `write` are both read-write locks, named after the
 * mode in which the victim of a fault holds them.
 */
export const LOCKS = ['exclusive', 'shared', 'write', 'semaphore', 'election'] as const;
export type LockName = (typeof LOCKS)[number];
/** The id of a contender that gives up after a few milliseconds. */
export const IMPATIENT = 'impatient';

/** One holder's time with a lock. Times are by the monotonic clock, which all processes share. */
export interface Hold {
  readonly lock: LockName;
  readonly worker: string;
  readonly isShared: boolean;
  readonly token: number;
  readonly startMs: number;
  /** The last time at which `isHeld` was true. */
  heldUntilMs: number;
  abortedAtMs: number;
  /** The process did not run for a quarter of the session timeout, so its signal may be late. */
  wasPaused: boolean;
  /** The zxids of the guarded writes that succeeded, including those after the loss. */
  readonly writeZxids: number[];
  wasFenced: boolean;
}

/** An attempt to append a unique id to a list with `update`. */
export interface Update {
  readonly id: string;
  readonly outcome: 'done' | 'not-done' | 'unknown';
}

/** A worker's local copies, as sorted lines. */
export type Views = Readonly<
  Record<'cache' | 'group' | 'discovery' | 'value watch' | 'leader watch', readonly string[]>
>;

export interface Report {
  readonly views: Views;
  /** The line that the worker's registrations should add to the group and the service. */
  readonly registration: string;
  /** The children of /jobs in which the worker has stored a value, above a recipe's path. */
  readonly jobs: readonly string[];
}

/**
 * `keep` holds every lock until `release`, even after losing it. `rest` stops all activity but
 * keeps the sessions, so that nothing but the library removes its znodes.
 */
export type Command = 'work' | 'keep' | 'release' | 'rest' | 'report';

export type Message =
  | { readonly type: 'ready' | 'resting' }
  | { readonly type: 'acquired' | 'kept' | 'lost'; readonly lock: LockName }
  | { readonly type: 'hold'; readonly hold: Hold }
  | { readonly type: 'update'; readonly update: Update }
  | ({ readonly type: 'report' } & Report)
  | { readonly type: 'error' | 'violation'; readonly text: string };
