/** Sets up TLS and SASL for the election and quorum ports, loading their code only if enabled. */
import type { PeerConfig } from '../../common/config/peer-config.ts';
import type { ClusterKey } from '../../core/boards/key-forms.ts';
import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { type PeerSecurity, unprotected } from '../net/peer/security/peer-security.ts';
import { DialRefusals } from '../net/peer/security/refusals.ts';

/** Throws HaltError if the configured protection is impossible. */
export async function openPeerSecurity(
  config: PeerConfig,
  clusterKey: ClusterKey | undefined,
  timers: Timers,
  log: Log,
): Promise<PeerSecurity> {
  const { sid, servers, clusterTls, quorumSecurity } = config;
  const others = new Set(servers.map((server) => server.sid).filter((it) => it !== sid));
  const refusals = new DialRefusals(others, timers, log);
  const { sslQuorum, portUnification, sasl } = quorumSecurity;
  const isProtected = clusterTls !== 'off' || sslQuorum || portUnification || sasl !== 'off';
  if (config.mode === 'standalone' || !isProtected) return unprotected(refusals);
  const { openPeerGuard } = await import('./peer-guard-setup.ts');
  return await openPeerGuard({ config, clusterKey, refusals, timers, log });
}
