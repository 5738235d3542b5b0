/**
 * The boards of a lab as a scenario sees them: one interface for plain processes, virtual boards
 * and real ones. All times are `performance.now()` of this process.
 */
import { errorCode } from '../../core/system-error.ts';
import type { Notification } from '../../core/zab/election/vote.ts';
import type { HistoryEntry } from '../../core/zab/history.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { HostPort } from '../../net/sockets.ts';
import type { Fault, Program } from './faults.ts';

export interface Boards {
  readonly kind: BoardKind;
  /** By rising sid. Real boards are as many as there are, whatever the layout says. */
  readonly all: readonly Board[];
  /** Starts the peers, and does not wait until they serve. Faults may be injected before. */
  start(): Promise<void>;
  ability(fault: Fault): Ability;
  /** Faults may overlap, also on one board. Rejects one that these boards cannot do. */
  inject(fault: Fault): Promise<Injected>;
  /** The last lines of a peer's log, over all its starts. */
  log(sid: number, lines: number): Readable<readonly string[]>;
  /** Where this process finds a peer's data. It may be changed while the peer is stopped. */
  dataDir(sid: number): Readable<string>;
  /** Ends the peers that the lab has started, all at once, and reads their journals. */
  journals(): Promise<ReadonlyMap<number, Readable<Journal>>>;
  /** Gives all boards their power back, and removes what was made. May be called at any time. */
  close(): Promise<void>;
}

export type BoardKind = 'processes' | 'virtual' | 'real';

export interface Board {
  readonly sid: number;
  /** `board 2`, or the name that the inventory has for it. */
  readonly name: string;
  readonly isObserver: boolean;
  /** For clients and four-letter words, by plain TCP. Falls silent with the board. */
  readonly client: HostPort;
  /** The same for each of `Layout.portKeys`. */
  readonly ports: ReadonlyMap<string, HostPort>;
  readonly domains: Domains;
}

/** Where a board stands, as in `picket.domain.N`: `{ rack: 'a', power: 'ups1' }`. */
export type Domains = Readonly<Record<string, string>>;

/** The boards that a scenario asks for. */
export interface Layout {
  /** The first has sid 1. */
  readonly boards: readonly BoardPlan[];
  /** Keys of every `zoo.cfg`. They override the lab's defaults, such as `tickTime=500`. */
  readonly config?: Readonly<Record<string, string>>;
  /** Keys of `zoo.cfg` that take a further TCP port for clients. The lab chooses the numbers. */
  readonly portKeys?: readonly string[];
}

export interface BoardPlan {
  readonly domains?: Domains;
  /** `this` unless given. */
  readonly program?: Program;
  /** The sids in its `server.N` lines; all unless given. */
  readonly servers?: readonly number[];
  readonly isObserver?: boolean;
  /** Keys of this board's `zoo.cfg` alone. */
  readonly config?: Readonly<Record<string, string>>;
}

/** `why` is a sentence for the report: what is different from the real thing, or is missing. */
export type Ability =
  | { readonly can: 'fully' }
  | { readonly can: 'partly' | 'not'; readonly why: string };

export interface Injected extends Effect {
  /** Waits for a real board to answer, but not for a peer to serve. Safe to repeat. */
  undo(): Promise<Effect>;
}

/** The time between the two is the delay of a relay or of a person. */
export interface Effect {
  readonly askedMs: number;
  /** When it took effect: for a fault at the first board, for a repair at the last. */
  readonly atMs: number;
  /** By sid, where boards are switched one after the other. */
  readonly eachAtMs?: SwitchTimes;
}

export type SwitchTimes = ReadonlyMap<number, number>;

export type Readable<T> = { readonly value: T } | { readonly whyNot: string };

export interface Journal {
  /** What lies up to here is in a snapshot; 0 where the journal goes back to the beginning. */
  readonly base: Zxid;
  /** The last ones need not be committed. */
  readonly entries: readonly HistoryEntry[];
}

/** Only boards that the lab has started tell of events. */
export type BoardEvent = { readonly atMs: number; readonly sid: number } & (
  | { readonly type: 'started'; readonly program: Program }
  /** `how` is an exit code or a signal. `isAsked`: the lab ended it, and not the peer itself. */
  | { readonly type: 'ended'; readonly how: number | string; readonly isAsked: boolean }
);

/** An election message, as `to` reads it. Those of different readers are ordered by `atMs`. */
export interface OverheardVote {
  readonly atMs: number;
  readonly from: number;
  readonly to: number;
  readonly notification: Notification;
}

export interface BoardsOptions {
  readonly kind: BoardKind;
  readonly layout: Layout;
  /** The folder or tarball of the program `other`. Ignored unless a board begins with it. */
  readonly other?: string | undefined;
  /** Needed for real boards. */
  readonly real?: RealOptions | undefined;
  readonly onEvent?: ((event: BoardEvent) => void) | undefined;
  /** Not called for what real boards or Apache's servers read. */
  readonly onVote?: ((vote: OverheardVote) => void) | undefined;
}

export interface RealOptions {
  /** A file with the output of `ansible-inventory --list`, or `host[:port],…`. */
  readonly from: { readonly inventory: string } | { readonly addresses: string };
  /** `picket power` with this `zoo.cfg`, or a person. */
  readonly switching: { readonly powerConfig: string } | { readonly ask: Ask };
  /** The znode below which the lab's clients work. A tree with anything else in it is refused. */
  readonly ownZnode: string;
}

/** Shows a request to a person. Resolves at Enter, or once `signal` is aborted. */
export type Ask = (request: string, signal: AbortSignal) => Promise<void>;

/** The message is for the user: what is wrong, and what to do. */
export class BoardsError extends Error {}

/** These boards cannot be laid out as the scenario asks, so it is not tried. */
export class LayoutError extends BoardsError {}

export const DISK_REMEDY = 'free some space, or set TMPDIR to another folder';

/** Gives a remedy to the errors of this machine's disk; returns all others as they are. */
export function explained(error: unknown): unknown {
  const isOfDisk = ['ENOSPC', 'EDQUOT', 'EROFS', 'EACCES'].includes(errorCode(error));
  if (!isOfDisk || !(error instanceof Error)) return error;
  return new BoardsError(`the lab cannot write its files (${error.message}): ${DISK_REMEDY}`);
}
