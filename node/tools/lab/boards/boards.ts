/**
 * The common interface of the three kinds of lab boards: plain processes, virtual boards and real
 * boards. All times are `performance.now()` values of this process.
 */

import type { Endpoint } from '../../../client/session/transport.ts';
import { errorCode } from '../../../core/system-error.ts';
import type { Notification } from '../../../core/zab/election/vote.ts';
import type { HistoryEntry } from '../../../core/zab/history.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { NetAddress } from '../../../server/net/sockets.ts';
import { describeInodeShortage } from '../../../storage/log/errors.ts';
import type { Command } from './commands.ts';
import type { Fault, Program } from './faults.ts';

export interface Boards {
  readonly kind: BoardKind;
  /** Sorted by sid. The number of real boards may differ from the scenario's layout. */
  readonly all: readonly Board[];
  /** Starts the servers without waiting for them to serve. Faults may be injected before this. */
  start(): Promise<void>;
  support(fault: Fault): FaultSupport;
  /** Faults may overlap, even on the same board. Rejects if the fault is unsupported. */
  inject(fault: Fault): Promise<InjectionHandle>;
  /** Runs `picket members replace`. Rejects with a BoardsError. Absent for real boards. */
  replace?(leaving: number, joining: number): Promise<void>;
  /** Starts or resumes the servers that someone else killed or froze. Absent for real boards. */
  revive?(): void;
  /** The process id of a running server. Absent for real boards. */
  pidOf?(sid: number): number | undefined;
  /** The last lines of a server's log, across restarts. */
  log(sid: number, lines: number): ValueOrReason<readonly string[]>;
  /** The lines that a server has logged since the last call. Absent for real boards. */
  readNewLogLines?(sid: number): readonly string[];
  /** A server's data directory as seen from this process. Stop the server before modifying it. */
  dataDir(sid: number): ValueOrReason<string>;
  /** Kills all servers that the lab started, simultaneously, and reads their journals. */
  journals(): Promise<ReadonlyMap<number, ValueOrReason<Journal>>>;
  /** Restores power to all boards and removes the run's resources. Safe to call at any time. */
  close(): Promise<void>;
}

export type BoardKind = 'processes' | 'virtual' | 'real';

export interface Board {
  readonly sid: number;
  /** `board 2`, or the host name from the inventory. */
  readonly name: string;
  /** A real board's name in the inventory, or its address. */
  readonly hostName?: string;
  readonly isObserver: boolean;
  /** The endpoint for clients and four-letter words. It is subject to the board's faults. */
  readonly client: Endpoint;
  /** The address for each key in `Layout.portKeys`. */
  readonly ports: ReadonlyMap<string, NetAddress>;
  readonly domains: Domains;
}

/** A board's failure domains, as in `picket.domain.N`: `{ rack: 'a', power: 'ups1' }`. */
export type Domains = Readonly<Record<string, string>>;

/** The boards that a scenario requires. */
export interface Layout {
  /** The first board has sid 1. */
  readonly boards: readonly BoardSpec[];
  /** Settings for every `zoo.cfg`. They override the lab's defaults, such as `tickTime=500`. */
  readonly config?: Readonly<Record<string, string>>;
  /** `zoo.cfg` keys that open an additional TCP port for clients. The lab assigns the ports. */
  readonly portKeys?: readonly string[];
  /** Virtual boards get cards whose speed is set below the file system. This needs FUSE. */
  readonly hasTimedCards?: boolean;
  /** The memory that Picket servers detect and size their limits for. It is not enforced. */
  readonly memoryBytes?: number;
}

export interface BoardSpec {
  readonly domains?: Domains;
  /** Default: `'this'`, the version of Picket that runs the lab. */
  readonly program?: Program;
  /** The sids in the board's `server.N` lines. Default: all boards. */
  readonly servers?: readonly number[];
  readonly isObserver?: boolean;
  /** Not an initial member. If any board is a spare, dynamic reconfiguration is on for all. */
  readonly isSpare?: boolean;
  /** Settings for this board's `zoo.cfg` only. */
  readonly config?: Readonly<Record<string, string>>;
}

/** How well the boards can inject a fault. Any limitation is shown in the report. */
export type FaultSupport =
  | { readonly level: 'full' }
  | { readonly level: 'partial' | 'none'; readonly reason: string };

export interface InjectionHandle extends FaultTiming {
  /** Repairs the fault; idempotent. Waits until a real board responds, not until it serves. */
  undo(): Promise<FaultTiming>;
}

/** `atMs - requestedMs` is the time that the relay or the operator took to switch the board. */
export interface FaultTiming {
  readonly requestedMs: number;
  /** When the fault took effect on the first board, or the repair on the last board. */
  readonly atMs: number;
  /** The time per sid, if boards are switched one at a time. */
  readonly atMsBySid?: SwitchTimes;
}

export type SwitchTimes = ReadonlyMap<number, number>;

export type ValueOrReason<T> = { readonly value: T } | { readonly reason: string };

export interface Journal {
  /** Transactions up to this zxid are only in a snapshot; 0 if the journal is complete. */
  readonly base: Zxid;
  /** The last entries may be uncommitted. */
  readonly entries: readonly HistoryEntry[];
}

/** Emitted only for local boards, whose servers the lab starts itself. */
export type BoardEvent = { readonly atMs: number; readonly sid: number } & (
  | { readonly type: 'started'; readonly program: Program }
  /** `how` is the exit code or signal name. `isRequested` is true if the lab stopped it. */
  | { readonly type: 'ended'; readonly how: number | string; readonly isRequested: boolean }
);

/** An election message as received by `to`. `atMs` orders messages across receivers. */
export interface CapturedVote {
  readonly atMs: number;
  readonly from: number;
  readonly to: number;
  readonly notification: Notification;
}

export interface BoardsOptions {
  readonly kind: BoardKind;
  readonly layout: Layout;
  /** The `--other` version of Picket: a directory or tarball. Ignored if no board runs it. */
  readonly other?: string | undefined;
  /** Starts another ZooKeeper than Debian's. */
  readonly apacheCommand?: ((configFile: string) => Command) | undefined;
  /** Restarts a local server this long after any exit. Default: as its systemd unit would. */
  readonly rebootMs?: number | undefined;
  /** Required for real boards. */
  readonly real?: RealOptions | undefined;
  readonly onEvent?: ((event: BoardEvent) => void) | undefined;
  /** Not called for votes received by real boards or Apache ZooKeeper servers. */
  readonly onVote?: ((vote: CapturedVote) => void) | undefined;
}

export interface RealOptions {
  /** A file with the output of `ansible-inventory --list`, or `host[:port],…`. */
  readonly from: { readonly inventory: string } | { readonly addresses: string };
  /** Who switches the boards: `picket power` with this `zoo.cfg`, or the operator. */
  readonly switching: { readonly powerConfig: string } | { readonly ask: OperatorPrompt };
  /** The root znode of the lab's clients. The lab refuses a tree that contains anything else. */
  readonly labZnode: string;
  /** Accepts other znodes too. The lab neither reads nor writes them. */
  readonly allowsData?: boolean | undefined;
  /** For boards that need TLS or a login. */
  readonly access?: Pick<Endpoint, 'dial' | 'isSecure'> | undefined;
}

/** Prompts the operator. Resolves when Enter is pressed or `signal` is aborted. */
export type OperatorPrompt = (request: string, signal: AbortSignal) => Promise<void>;

/** The sids of the initial members: all boards except spares. */
export function initialMembersOf({ boards }: Layout): number[] {
  return boards.flatMap(({ isSpare }, index) => (isSpare ? [] : [index + 1]));
}

export function hasSpares({ boards }: Layout): boolean {
  return boards.some(({ isSpare }) => isSpare);
}

export function hasAutomaticVoters({ config }: Pick<Layout, 'config'>): boolean {
  return (config?.['picket.voters'] ?? 'off') !== 'off';
}

/** The message is shown to the user and states the problem and the remedy. */
export class BoardsError extends Error {}

/** The boards do not support the scenario's layout, so the outcome is `not tried`. */
export class LayoutError extends BoardsError {}

export const DISK_REMEDY = 'free some space, or set TMPDIR to another directory';

/** Adds a remedy to local disk errors. Returns other errors unchanged. */
export function addDiskRemedy(error: unknown): unknown {
  const isDiskError = ['ENOSPC', 'EDQUOT', 'EROFS', 'EACCES'].includes(errorCode(error));
  if (!isDiskError || !(error instanceof Error)) return error;
  const shortage = describeInodeShortage(error);
  const remedy = shortage ? 'delete some files, or set TMPDIR to another directory' : DISK_REMEDY;
  return new BoardsError(
    `the lab cannot write its files (${shortage ?? error.message}): ${remedy}`,
  );
}
