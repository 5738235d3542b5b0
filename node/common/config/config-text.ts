/** Values derived from the quorum configuration of a server, whether replicated or standalone. */

import {
  formatMembership,
  type Membership,
  verifierOf,
} from '../../core/zab/membership/configuration.ts';
import { MajorityVerifier, type QuorumVerifier } from '../../core/zab/quorum-verifier.ts';
import { hasTrait } from './keys/key-traits.ts';
import { findUnmetNeed } from './keys/picket-values.ts';
import { offersClientTls } from './keys/secure-port-keys.ts';
import type { PeerConfig } from './peer-config.ts';

/** Empty for a standalone server. */
export function configText(config: Membership & Pick<PeerConfig, 'mode'>): string {
  return config.mode === 'standalone' ? '' : formatMembership(config);
}

/** Values by zoo.cfg key. */
export type SharedSettings = Readonly<Record<string, string>>;

export const NOT_SET = 'not set';
export const SET = 'set';

/**
 * The settings that should be the same on all servers. They contain no secrets, because the
 * four-letter word `brds` reports them to any caller.
 */
export function sharedSettings(config: PeerConfig): SharedSettings {
  const { sslQuorum, portUnification, sasl } = config.quorumSecurity;
  const { logins, mqtt, containers } = config;
  const presence = (value: unknown): string => (value ? SET : NOT_SET);
  const members = configText(config).split('\n').slice(0, -1);
  const compared = Object.entries(config.keys)
    .filter(([key]) => hasTrait(key, 'compared') && !findUnmetNeed(key, config.keys))
    .map(([key, value]) => [key, value ?? NOT_SET]);
  const entries = Object.entries({
    tickTime: config.tickTimeMs,
    initLimit: config.initLimitTicks,
    syncLimit: config.syncLimitTicks,
    'jute.maxbuffer': config.juteMaxBufferBytes,
    reconfigEnabled: config.reconfigEnabled,
    ...Object.fromEntries(compared),
    extendedTypesEnabled: config.extendedTypesEnabled,
    'picket.cluster.keyFile': presence(config.clusterKeyFile),
    sslQuorum,
    portUnification,
    'quorum.auth.enableSasl': sasl !== 'off',
    'quorum.auth.learnerRequireSasl': sasl === 'dial' || sasl === 'require',
    'quorum.auth.serverRequireSasl': sasl === 'require',
    minSessionTimeout: config.minSessionTimeoutMs,
    maxSessionTimeout: config.maxSessionTimeoutMs,
    enforceQuota: config.enforceQuota,
    'multiAddress.enabled': config.multiAddressEnabled,
    'znode.container.maxNeverUsedIntervalMs': containers.neverUsedMs,
    clientPort: presence(config.clientPort),
    secureClientPort: presence(config.secureClientPort),
    'client.portUnification': config.clientPortUnification,
    ...(offersClientTls(config) && { 'ssl.clientAuth': config.tls.client.clientAuth }),
    skipACL: config.skipAcl ? 'yes' : 'no',
    'enforce.auth.schemes': [...logins.requiredSchemes].sort().join() || NOT_SET,
    allowSaslFailedClients: logins.keepsFailedSaslClients,
    'DigestAuthenticationProvider.digestAlg': config.digestAlgorithm ?? 'disabled',
    'audit.enable': config.hasAuditLog,
    // The leader runs the bridge, so a difference shows only after a failover.
    'picket.mqtt.url': presence(mqtt),
    ...(mqtt && {
      'picket.mqtt.publish': mqtt.publishesAll ? 'all' : 'not all',
      'picket.mqtt.loginFile': presence(mqtt.writes?.loginFile),
    }),
  });
  return Object.fromEntries([
    ...members.map((line) => line.split('=', 2)),
    ...entries.map(([key, value]) => [key, String(value)]),
  ]);
}

/** The ensemble's quorum verifier. A standalone server is an ensemble of one. */
export function buildQuorumVerifier(config: PeerConfig): QuorumVerifier {
  const { configVersion: version, mode, sid } = config;
  if (mode === 'replicated') return verifierOf(config);
  return new MajorityVerifier({ version, participants: [sid], observers: [] });
}

export function isReconfigurable({ mode, reconfigEnabled }: PeerConfig): boolean {
  return reconfigEnabled && mode === 'replicated';
}

/** Whether every connection from another server has to prove that it belongs to the ensemble. */
export function authenticatesServers({ clusterTls, quorumSecurity, tls }: PeerConfig): boolean {
  const { sslQuorum, portUnification, sasl } = quorumSecurity;
  const needsCertificate = sslQuorum && !portUnification && tls.quorum.clientAuth === 'need';
  return clusterTls === 'require' || needsCertificate || sasl === 'require';
}
