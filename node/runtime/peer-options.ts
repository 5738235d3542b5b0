/**
 * What a peer is started with, and the hooks through which it reports to the code that starts it.
 */

import type { PeerConfig } from '../config/peer-config.ts';
import type { BoardFacts } from '../core/boards/board-facts.ts';
import type { EnsembleView } from '../core/boards/board-report.ts';
import type { ClusterKey } from '../core/boards/key-forms.ts';
import type { Clock } from '../core/clock.ts';
import type { Log } from '../core/log-sink.ts';
import type { WindowLimits } from '../core/zab/history.ts';
import type { Role } from '../core/zab/outputs.ts';
import type { Disk } from '../log/disk.ts';
import type { ClientConnection } from '../net/client/client-connection.ts';
import type { Network } from '../net/network.ts';
import type { ChangeListener } from '../replica/replica.ts';
import type { BoardSource } from './board/board-watch.ts';
import type { FaultMemory } from './board/fault-memory.ts';
import type { WayBackTimes } from './board/way-back.ts';
import type { ExitCode } from './exit-codes.ts';

export interface PeerHooks {
  /**
   * The client port received this word, and `argument` with it; `answer` ends the connection with
   * the text.
   */
  readonly onFourLetterWord: (connection: ClientConnection, word: string, argument: Buffer) => void;
  readonly onRole?: (role: Role, leader: number, epoch: number) => void;
  readonly onChange?: ChangeListener;
  /** The tree was replaced as a whole: `onChange` has not heard of all changes that led to it. */
  readonly onTreeReplaced?: () => void;
  /** Something has changed in what this peer knows of the boards. */
  readonly onBoards?: (view: EnsembleView) => void;
  /** What the peer or its client port waits for may have changed. */
  readonly onWaiting?: () => void;
  /** The peer has halted: the process must end with this code. */
  readonly onHalt: (exitCode: ExitCode, reason: string) => void;
}

export interface PeerRuntimeOptions {
  readonly config: PeerConfig;
  readonly disk: Disk;
  readonly clock: Clock;
  /** TCP unless given: the simulator has its own. */
  readonly network?: Network;
  /** The key of announcements that a peer stops; without it, a peer neither sends nor hears any. */
  readonly clusterKey?: ClusterKey;
  /** A 32-bit random number for each journal segment and for this run's name. */
  readonly newSeed?: () => number;
  /** No snapshot is taken before so much has been logged: LOG_BYTES_MIN unless given. */
  readonly snapshotLogBytesMin?: number;
  /** Transactions kept for learners that are behind: WINDOW unless given. */
  readonly historyWindow?: WindowLimits;
  /** Client connections that the limit of open files leaves room for; no limit unless given. */
  readonly openFilesForClients?: number;
  /** How this board is; a peer without it takes the board for sound. */
  readonly board?: BoardSource;
  /** By which the board is judged: `clock` unless given. */
  readonly boardClock?: Clock;
  /** The medium of the journal, for people. */
  readonly card?: () => string;
  /** What this board is, for people. */
  readonly facts?: () => BoardFacts;
  /** Why this peer stopped the last time; without it, a peer never waits at its start. */
  readonly faults?: FaultMemory;
  /** How long a peer that had to stop waits before it takes part again: WAY_BACK unless given. */
  readonly wayBack?: WayBackTimes;
  readonly log: Log;
  readonly fourLetterWords: ReadonlySet<string>;
  readonly hooks: PeerHooks;
}
