/** The options of `ClientService`, and how they derive from the configuration. */

import type { LoginConfig } from '../../common/config/keys/login-keys.ts';
import type {
  ConnectionThrottleRules,
  LargeRequestRules,
  ThrottleRules,
} from '../../common/config/keys/throttle-rules.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import type { ClusterKey } from '../../core/boards/key-forms.ts';
import type { Clock } from '../../core/clock.ts';
import type { Limits } from '../../core/limits.ts';
import type { Log } from '../../core/log-sink.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { Replica } from '../../storage/replica/replica.ts';
import type { AccessOptions } from './access/access-control.ts';
import type { AuthenticationOptions } from './authentication.ts';
import { outstandingShare } from './limits/admission.ts';

export interface ClientServiceOptions
  extends AuthenticationOptions,
    Pick<AccessOptions, 'ownAddresses' | 'trustsOwnAddresses'> {
  readonly sid: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  readonly tickTimeMs: number;
  /** Whether new sessions are local, and whether creating an ephemeral upgrades them to global. */
  readonly localSessions: 'off' | 'on' | 'upgrading';
  /** How long clients stay connected without a leader; 0 disconnects them immediately. */
  readonly electionPauseMs: number;
  /** Maximum writes in flight before reading from clients pauses. */
  readonly outstandingMax: number;
  readonly limits: Limits;
  readonly throttle: ThrottleRules;
  readonly largeRequests: LargeRequestRules;
  readonly connectionThrottle: ConnectionThrottleRules;
  /** jute.maxbuffer. */
  readonly frameBytesMax: number;
  readonly skipAcl: boolean;
  readonly logins: LoginConfig;
  /** Whether the passwords of new sessions depend on `clusterKey`, which must then be set. */
  readonly createsKeyedSessions: boolean;
  readonly clusterKey?: ClusterKey | undefined;

  readonly replica: Replica;
  /** The last logged transaction, committed or not. */
  readonly lastLogged: () => Zxid;
  readonly clock: Clock;
  readonly log: Log;
}

type FromConfig = Omit<ClientServiceOptions, 'limits' | 'replica' | 'lastLogged' | 'clock' | 'log'>;

export function buildClientOptions(config: PeerConfig, participants: number): FromConfig {
  return {
    sid: config.sid,
    minSessionTimeoutMs: config.minSessionTimeoutMs,
    maxSessionTimeoutMs: config.maxSessionTimeoutMs,
    tickTimeMs: config.tickTimeMs,
    localSessions: config.localSessions,
    electionPauseMs: config.electionPauseMs,
    outstandingMax: outstandingShare(config.globalOutstandingLimit, participants),
    throttle: config.throttle,
    largeRequests: config.largeRequests,
    connectionThrottle: config.connectionThrottle,
    frameBytesMax: config.juteMaxBufferBytes,
    skipAcl: config.skipAcl,
    logins: config.logins,
    trustsOwnAddresses: config.keys['picket.access.ownAddresses'],
    // Before cluster TLS reaches the stage `require`, other servers may be unable to verify a
    // session password that is derived from the cluster key (see passwords.ts).
    createsKeyedSessions: config.clusterTls === 'require',
    digestAlgorithm: config.digestAlgorithm,
    superDigest: config.superDigest,
  };
}
