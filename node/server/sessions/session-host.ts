/** The interfaces between `ClientService` and a `ClientSession`. */

import type { LoginConfig } from '../../common/config/keys/login-keys.ts';
import type { ClusterKey } from '../../core/boards/key-forms.ts';
import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { Ids } from '../../core/request/requests.ts';
import type { SessionId } from '../../core/session-id.ts';
import type { Culprit, LimitRefusals } from '../../core/shares.ts';
import type { TxnResult } from '../../core/tree/txn-result.ts';
import type { Watcher } from '../../core/tree/watches/watches.ts';
import type { Replica } from '../../storage/replica/replica.ts';
import type { ClientConnection } from '../net/client/client-connection.ts';
import type { AccessControl } from './access/access-control.ts';
import type { AuditLog } from './audit-log.ts';
import type { AuthenticationOptions } from './authentication.ts';
import type { Admission, AdmittedSession } from './limits/admission.ts';
import type { ReadLimits } from './limits/read-limits.ts';
import type { LocalSessions } from './local-sessions.ts';
import type { ChildListCache } from './reads/child-list-cache.ts';
import type { RecentResults } from './recent-results.ts';
import type { SlicedWork } from './sliced-work.ts';
import type { Upstream } from './upstream.ts';

export interface HostedSession extends AdmittedSession, Watcher {
  readonly ids: Ids;
  readonly address: string;
  readonly expiryGuard: { readonly isInDoubt: boolean; onTouch(upstream: Upstream | null): void };
  /** The expiry guard has no doubt, or none any longer. */
  onConfirmed(): void;
  syncDone(isConfirmed: boolean): void;
}

export interface SessionHost extends AuthenticationOptions {
  readonly replica: Replica;
  readonly skipAcl: boolean;
  readonly logins: LoginConfig;
  readonly access: AccessControl;
  readonly limitRefusals: LimitRefusals;
  readonly clusterKey: ClusterKey | undefined;
  readonly log: Log;
  readonly timers: Timers;
  readonly audit: AuditLog | null;
  /** jute.maxbuffer. */
  readonly frameBytesMax: number;
  readonly replyBytesMax: number;
  readonly slices: SlicedWork;
  /** Encoded child lists shared between clients. */
  readonly childListCache: ChildListCache;
  /** Tracks queued and in-flight requests, and applies backpressure. */
  readonly admission: Admission;
  readonly readLimits: ReadLimits;
  /** The channel to the leader. Null while this server is not serving. */
  readonly upstream: Upstream | null;
  readonly results: RecentResults;
  readonly canReplay: boolean;
  /** Only reads are served. */
  readonly isReadOnly: boolean;
  /** The sessions that exist only on this server; null if it creates none. */
  readonly localSessions: LocalSessions | null;
  /** The current monotonic time. */
  nowMs(): number;
  /** Converts a monotonic time to milliseconds since 1970. */
  wallMsAt(nowMs: number): number;
  /** See `findBoardFault`. */
  boardFault(address: string): string | undefined;
  touch(session: HostedSession): void;
  /** Returns null if the write may be sent to the leader, or else the error to reply with. */
  admitWrite(session: HostedSession, opCode: number, body: Buffer): TxnResult | null;
  /** Registers a pending sync. Syncs complete in the order of these calls. */
  awaitSync(session: HostedSession, bytes: number): void;
  recordReply(latencyMs: number, bytes: number, isUpdate: boolean): void;
  recordWatchRefusal(): void;
  logFirstWrite(session: SessionId, identity: Culprit): void;
  /** A connection that had to log in is now admitted. */
  onAdmitted(connection: ClientConnection): void;
  recordAuthFailure(remote: string, scheme: string, reason?: string, user?: string): void;
  /** Logs why a client was refused, at a limited rate. */
  warnAboutLogin(remote: string, reason: string): void;
}
