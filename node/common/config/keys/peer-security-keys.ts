/** The keys that protect the election and quorum ports. */
import { picket } from '../../formats/command-text.ts';
import type { JaasFile } from '../jaas.ts';
import type { PeerConfig, QuorumSecurity } from '../peer-config.ts';
import type { Settings } from '../settings.ts';
import type { PicketValues } from './picket-keys.ts';
import { JAAS_FILE_KEY } from './sasl-keys.ts';

const ENABLE_SASL = 'quorum.auth.enableSasl';
const LEARNER_SASL = 'quorum.auth.learnerRequireSasl';
const SERVER_SASL = 'quorum.auth.serverRequireSasl';

export function readPeerSecurity(
  settings: Settings,
  keys: PicketValues,
  isReplicated: boolean,
): Pick<PeerConfig, 'clusterTls' | 'quorumSecurity'> {
  const clusterTls = keys['picket.cluster.tls'];
  if (clusterTls !== 'off' && !keys['picket.cluster.keyFile']) {
    const remedy = 'set picket.cluster.keyFile, or set this key to off';
    settings.problem('picket.cluster.tls', `needs the cluster key: ${remedy}`);
  }
  /** `isStrict` is for keys that enforce protection: a misspelled value is an error, not false. */
  const isOn = (key: string, isStrict: boolean, overriddenBy?: string): boolean => {
    if (!(isStrict ? settings.boolean(key, false) : settings.flag(key, false))) return false;
    const noEffectReason = isReplicated ? overriddenBy : 'on a standalone server';
    if (noEffectReason !== undefined) settings.warn(key, `has no effect ${noEffectReason}`);
    return noEffectReason === undefined;
  };
  const clusterKeyOnlyText = 'with picket.cluster.tls=require, which accepts only the cluster key';
  const overriddenBy = clusterTls === 'require' ? clusterKeyOnlyText : undefined;
  const sslQuorum = isOn('sslQuorum', true, overriddenBy);
  const portUnification = isOn('portUnification', false, overriddenBy);
  for (const key of ['ssl.quorum.keyStore.location', 'ssl.quorum.trustStore.location']) {
    if (sslQuorum && !settings.text(key))
      settings.problem('sslQuorum', `needs ${key}; create the stores with ${picket('certs')}`);
  }
  const sasl = readSaslStage(
    settings,
    isOn(ENABLE_SASL, false),
    isOn(LEARNER_SASL, true),
    isOn(SERVER_SASL, true),
  );
  return { clusterTls, quorumSecurity: { sslQuorum, portUnification, sasl } };
}

/** Throws JaasError unless the file has the sections that SASL between servers needs. */
export function checkQuorumJaas({ quorumSecurity, sasl }: PeerConfig, jaas: JaasFile): void {
  if (quorumSecurity.sasl === 'off') return;
  jaas.users(sasl.quorumServerSection);
  if (quorumSecurity.sasl !== 'accept') jaas.login(sasl.quorumLearnerSection);
}

/** As in ZooKeeper, serverRequireSasl needs learnerRequireSasl, which needs enableSasl. */
function readSaslStage(
  settings: Settings,
  isEnabled: boolean,
  learnerRequiresSasl: boolean,
  serverRequiresSasl: boolean,
): QuorumSecurity['sasl'] {
  if (learnerRequiresSasl && !isEnabled)
    settings.problem(LEARNER_SASL, `needs ${ENABLE_SASL}=true`);
  if (serverRequiresSasl && !learnerRequiresSasl)
    settings.problem(SERVER_SASL, `needs ${LEARNER_SASL}=true`);
  if (!isEnabled) return 'off';
  if (settings.text(JAAS_FILE_KEY))
    return serverRequiresSasl ? 'require' : learnerRequiresSasl ? 'dial' : 'accept';
  if (learnerRequiresSasl)
    settings.problem(LEARNER_SASL, `needs a JAAS file: set ${JAAS_FILE_KEY}`);
  else settings.warn(ENABLE_SASL, `has no effect without ${JAAS_FILE_KEY}`);
  return 'off';
}
