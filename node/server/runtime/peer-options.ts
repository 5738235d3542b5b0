/** The options of `PeerRuntime`, and the hooks through which it reports to its owner. */

import type { PeerConfig } from '../../common/config/peer-config.ts';
import type { BoardFacts } from '../../core/boards/board-facts.ts';
import type { EnsembleView } from '../../core/boards/board-report.ts';
import type { ClusterKey } from '../../core/boards/key-forms.ts';
import type { ServerStats } from '../../core/boards/server-stats.ts';
import type { CertificateExpiry } from '../../core/certificate-expiry.ts';
import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { WindowLimits } from '../../core/zab/history.ts';
import type { Role } from '../../core/zab/outputs.ts';
import type { Disk } from '../../storage/log/disk.ts';
import type { ChangeListener } from '../../storage/replica/replica.ts';
import type { DryRun } from '../../storage/replica/scrub/dry-run.ts';
import type { StartSettings } from '../../storage/replica/scrub/scrubber.ts';
import type { ClientConnection } from '../net/client/client-connection.ts';
import type { Network } from '../net/network.ts';
import type { PeerSecurity } from '../net/peer/security/peer-security.ts';
import type { BoardSource } from './board/board-monitor.ts';
import type { FaultStore } from './board/fault-store.ts';
import type { RejoinTimeouts } from './board/rejoin-backoff.ts';
import type { ExitCode } from './exit-codes.ts';

export interface PeerHooks {
  /** Handles a four-letter word. Reply with `connection.respond`, which closes the connection. */
  readonly onFourLetterWord: (connection: ClientConnection, word: string, argument: Buffer) => void;
  readonly onRole?: (role: Role, leader: number, epoch: number) => void;
  readonly onChange?: ChangeListener;
  /** The whole tree was replaced, so `onChange` has missed some changes. */
  readonly onTreeReplaced?: () => void;
  /** This server's view of the boards has changed. */
  readonly onBoards?: (view: EnsembleView) => void;
  /** Server `sid` has sent a vote. Only Picket servers send an `incarnationId`. */
  readonly onVote?: (sid: number, incarnationId: string | undefined) => void;
  readonly onElectionLinkDown?: (sid: number) => void;
  /** The current member list, `PeerRuntime.config.servers`, may have changed. */
  readonly onMembers?: () => void;
  /** The reason why the server is not serving, or its client port is closed, may have changed. */
  readonly onWaiting?: () => void;
  /** The server is about to halt because of ENOSPC or EDQUOT. */
  readonly onDiskFull?: () => void;
  /** The server has halted; the process must exit with this code. */
  readonly onHalt: (exitCode: ExitCode, reason: string) => void;
}

export interface PeerRuntimeOptions {
  readonly config: PeerConfig;
  readonly disk: Disk;
  readonly clock: Clock;
  /** Default: the system network. The simulator supplies a virtual one. */
  readonly network?: Network;
  /** This board's addresses. Default: those of its network interfaces. */
  readonly ownAddresses?: () => readonly string[];
  /** The key for dying gasps; without it, none are sent or accepted. */
  readonly clusterKey?: ClusterKey;
  /** TLS and SASL between servers. If omitted, the links are unprotected. */
  readonly peerSecurity?: PeerSecurity;
  /** These two let the scrubber predict the next start. */
  readonly dryRun?: DryRun;
  readonly readSettings?: (() => StartSettings) | undefined;
  /** Returns a 32-bit random number, for journal segment seeds and the incarnation id. */
  readonly newSeed?: () => number;
  /** Minimum journal bytes before a snapshot is taken. Default: LOG_BYTES_MIN. */
  readonly snapshotLogBytesMin?: number;
  /** Transactions retained for lagging learners. By default, more while a member is absent. */
  readonly historyWindow?: WindowLimits;
  /** Maximum client connections that the open file limit allows. Default: no limit. */
  readonly openFilesForClients?: number;
  /** The source of board health. If omitted, the board is assumed to be healthy. */
  readonly board?: BoardSource;
  /** The clock for board health decisions. Default: `clock`. */
  readonly boardClock?: Clock;
  /** A human-readable description of the journal's disk. */
  readonly describeDisk?: () => string;
  /** What holds the data, such as `tmpfs`, if a power loss erases it. */
  readonly volatileStorage?: string | undefined;
  /** Human-readable descriptions of this board, such as its model and memory. */
  readonly facts?: () => BoardFacts;
  readonly certificates?: () => readonly CertificateExpiry[];
  /** This server's version and load, which the other servers show in their web UIs. */
  readonly stats?: () => ServerStats;
  /** Remembers why the server last stopped. If omitted, there is no rejoin backoff. */
  readonly faults?: FaultStore;
  /** The rejoin backoff after a fail-stop. Default: REJOIN_TIMEOUTS. */
  readonly rejoinTimeouts?: RejoinTimeouts;
  readonly log: Log;
  readonly fourLetterWords: ReadonlySet<string>;
  readonly hooks: PeerHooks;
}
