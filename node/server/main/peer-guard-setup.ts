/**
 * Builds the security policy for connections between servers from `picket.cluster.tls`,
 * `sslQuorum`, `portUnification` and `quorum.auth.*`.
 *
 * Outgoing connections use the cluster key if `picket.cluster.tls` is `prefer` or `require`.
 * Otherwise they use certificates if `sslQuorum` is set, and plain TCP if it is not.
 *
 * Incoming connections may use:
 * - the cluster key, unless `picket.cluster.tls` is `off`;
 * - certificates, if `sslQuorum` or `portUnification` is set;
 * - no TLS, if `sslQuorum` is off or `portUnification` is set.
 *
 * With `picket.cluster.tls=require`, only the cluster key is accepted.
 */
import { JaasError, readJaasFile } from '../../common/config/jaas.ts';
import { JAAS_FILE_KEY } from '../../common/config/keys/sasl-keys.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import type { ClusterKey } from '../../core/boards/key-forms.ts';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { systemResolver } from '../net/names.ts';
import { offersClusterKey } from '../net/peer/security/key-identity.ts';
import { PeerGuard } from '../net/peer/security/peer-guard.ts';
import { QuorumSasl } from '../net/peer/security/quorum-sasl.ts';
import { type DialRefusals, encodeAlert, Refusal } from '../net/peer/security/refusals.ts';
import type { TlsMethod } from '../net/peer/security/tls-method.ts';
import { ExitCode } from '../runtime/exit-codes.ts';
import { HaltError } from '../runtime/halt.ts';

export interface PeerGuardParts {
  readonly config: PeerConfig;
  readonly clusterKey: ClusterKey | undefined;
  readonly refusals: DialRefusals;
  readonly timers: Timers;
  readonly log: Log;
}

interface Certificates {
  readonly method: TlsMethod;
  readonly hosts: Map<number, string>;
  readonly stopReloading: Cancel;
}

/** Throws HaltError if the configured protection is impossible. */
export async function openPeerGuard(parts: PeerGuardParts): Promise<PeerGuard> {
  const { config } = parts;
  const { sid, clusterTls: stage, cnxTimeoutMs: timeoutMs } = config;
  const { sslQuorum, portUnification } = config.quorumSecurity;
  const sasl = openSasl(parts);
  const withKey = await openClusterTls(parts);
  const certificates = await openCertificateTls(parts);
  const withCertificates = certificates?.method ?? null;
  const acceptWith = (clientHello: Buffer | null): TlsMethod | null => {
    const isKeyRequired = stage === 'require';
    if (clientHello === null) {
      if (!isKeyRequired && (!sslQuorum || portUnification)) return null;
      const setting = isKeyRequired ? 'picket.cluster.tls is require' : 'sslQuorum is true';
      const reason = `it does not use TLS, and ${setting} here`;
      throw new Refusal(reason, encodeAlert('insufficientSecurity'));
    }
    const offersKey = offersClusterKey(clientHello);
    const method = offersKey ? withKey : withCertificates;
    if (method !== null) return method;
    const reason = offersKey
      ? 'it uses TLS with a cluster key, but picket.cluster.tls is off here'
      : 'it uses TLS without the cluster key, and certificates are not accepted here';
    throw new Refusal(reason, encodeAlert('handshakeFailure'));
  };
  const dialsWithKey = stage === 'prefer' || stage === 'require';
  const dialWith = dialsWithKey ? withKey : sslQuorum ? withCertificates : null;
  const policy = { dialWith, acceptWith, warmUpWith: withKey, sasl };
  return new PeerGuard({
    ...parts,
    sid,
    policy,
    timeoutMs,
    hosts: certificates?.hosts,
    onClose: certificates?.stopReloading,
  });
}

async function openClusterTls(parts: PeerGuardParts): Promise<TlsMethod | null> {
  const { config, clusterKey, timers } = parts;
  if (config.clusterTls === 'off') return null;
  if (clusterKey === undefined) throw cannotStart('picket.cluster.tls needs the cluster key');
  const { ClusterTls } = await import('../net/peer/security/cluster-tls.ts');
  return new ClusterTls(config.sid, clusterKey, config.cnxTimeoutMs, timers);
}

async function openCertificateTls({
  config,
  refusals,
  timers,
  log,
}: PeerGuardParts): Promise<Certificates | null> {
  const { sslQuorum, portUnification } = config.quorumSecurity;
  if (!sslQuorum && !portUnification) return null;
  const { loadCredentials } = await import('../../common/tls/credentials.ts');
  const needs = { needsKeyStore: true, needsTrustStore: true };
  const credentials = await loadCredentials(config.tls.quorum, needs);
  if (typeof credentials === 'string') {
    if (sslQuorum) throw cannotStart(`sslQuorum is true, but ${credentials}`);
    log.warn(`portUnification has no effect, so certificates are not accepted: ${credentials}`);
    return null;
  }
  const { CertificateTls } = await import('../net/peer/security/certificate-tls.ts');
  const hosts = new Map(config.servers.map(({ sid, host }) => [sid, host]));
  const names = config.reconfigEnabled ? systemResolver : null;
  return {
    method: new CertificateTls({ sid: config.sid, credentials, hosts, names, refusals, timers }),
    hosts,
    stopReloading: credentials.watch(timers, log),
  };
}

function openSasl({ config, timers }: PeerGuardParts): QuorumSasl | null {
  const { sasl: stage } = config.quorumSecurity;
  const { jaasFile = '', quorumServerSection, quorumLearnerSection } = config.sasl;
  if (stage === 'off') return null;
  try {
    const jaas = readJaasFile(jaasFile);
    return new QuorumSasl({
      users: jaas.users(quorumServerSection),
      login: stage === 'accept' ? undefined : jaas.login(quorumLearnerSection),
      isRequired: stage === 'require',
      timers,
    });
  } catch (error) {
    throw error instanceof JaasError ? cannotStart(`${JAAS_FILE_KEY}: ${error.message}`) : error;
  }
}

function cannotStart(reason: string): HaltError {
  return new HaltError(ExitCode.invalidInvocation, reason);
}
