/**
 * Converts the findings of `picket check`, with severities that reflect their effect on this board.
 */

import { type ConfigProblem, formatProblem } from '../../../common/config/config-error.ts';
import {
  canonicalKey,
  findKnownKey,
  nearestKnownKey,
} from '../../../common/config/keys/known-keys.ts';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import {
  type Finding,
  type FindingCode,
  type Findings,
  finding,
  type Severity,
} from '../../../core/boards/finding.ts';
import { domainLines } from '../check/check-command.ts';
import { powerWarnings } from '../check/power-warnings.ts';

type Rating = readonly [severity: Severity, code: FindingCode, remedy?: string];

/** If one of these keys is misspelled, the server cannot join or uses the wrong data directory. */
const VITAL_KEY =
  /^(server\.|data|clientPort$|secureClientPort$|ssl|quorum\.auth\.|picket\.cluster\.)/;
const STORE_KEY = /Store\.location$|\.caFile$/;
const ADDRESS_REMEDY =
  "correct the name or address, or this board's network settings. If DHCP has changed the " +
  'address, reserve a fixed one';

export function* configFindings({ config, findings, ownSid }: ConfigReadResult): Findings {
  for (const problem of findings.problems) yield toFinding(problem, ['error', 'config']);
  for (const warning of findings.warningDetails) {
    const isOwnSidMissing = ownSid === 'elsewhere' && canonicalKey(warning.key) === 'dataDir';
    const remedy =
      config.installation === 'manual'
        ? 'create dataDir or mount its disk, and write the server id into its myid file'
        : 'mount its disk. If the data is lost, ' +
          `see ${helpCommand('operate/recovery#replacing-a-disk')}`;
    const rating: Rating | null = isOwnSidMissing
      ? ['error', 'config', remedy]
      : rate(warning, config);
    if (rating !== null) yield toFinding(warning, rating);
  }
  if (findings.problems.length > 0) return;
  if (config.clientPort === 0 && config.secureClientPort === 0) {
    const text = `${config.file} opens no client port, so clients cannot use this server`;
    yield finding('warning', 'config', text, 'set clientPort or secureClientPort');
  }
  for (const text of [...powerWarnings(config), ...domainLines(config).warnings]) {
    yield finding('warning', 'config-advice', text);
  }
}

export function toFinding(problem: ConfigProblem, [severity, code, remedy]: Rating): Finding {
  return { ...finding(severity, code, formatProblem(problem), remedy), key: problem.key };
}

/** Null for a warning that another check reports in more detail. */
function rate({ key: writtenKey, id }: ConfigProblem, config: PeerConfig): Rating | null {
  const key = canonicalKey(writtenKey);
  const isQuorumStore = key.startsWith('ssl.quorum.');
  const isUsed = isQuorumStore ? usesQuorumCertificates(config) : isClientStoreUsed(key, config);
  const ifUsed = isUsed ? 'error' : 'warning';
  switch (id?.code) {
    case 'data-in-use':
    case 'port-in-use':
    case 'file-denied':
      return null;
    case 'jvm-flag':
      return ['warning', 'config'];
    // These matter before a migration. Afterwards, no key could silence them.
    case 'jvm-flag-unsupported':
    case 'jvm-flags-unread':
      return null;
    case 'default-differs':
      return key === 'admin.serverAddress' ? null : ['warning', 'config-advice'];
    case 'file-hidden':
      return ['error', 'permissions'];
    case 'wrong-unit':
    case 'exceeds-memory':
    case 'too-many-members':
      return ['warning', 'config-advice'];
    case 'myid-missing':
      return ['warning', 'config'];
    case 'data-unusable':
      return ['error', 'data'];
    case 'data-volatile':
    case 'write-amplification':
      return ['warning', id.code];
    case 'cannot-vote':
      return ['error', key === 'dataDir' ? 'foreign-data' : 'config'];
    case 'key-changed':
      return ['error', 'key-differs'];
    case 'port-denied':
      return ['error', 'port-in-use', 'choose a port above 1023'];
    case 'address-unavailable':
      return ['error', 'own-address', ADDRESS_REMEDY];
    case 'name-is-loopback':
      return ['warning', 'name-is-loopback', 'use a name that has one address on all boards'];
    case 'certificate-expiry':
      return [id.expiresAtMs < Date.now() ? ifUsed : 'warning', 'certificate'];
    case 'certificate-host':
      return [isQuorumStore ? ifUsed : 'warning', 'certificate'];
    case 'store-entry':
      return ['warning', 'certificate'];
    case 'store-unusable':
      return [ifUsed, 'certificate'];
    case undefined:
      break;
  }
  if (findKnownKey(key) === undefined) {
    const intended = nearestKnownKey(key);
    if (intended === undefined) return ['warning', 'config-advice'];
    return [VITAL_KEY.test(intended) ? 'error' : 'warning', 'misspelled-key'];
  }
  return STORE_KEY.test(key) ? [ifUsed, 'certificate'] : ['warning', 'config-advice'];
}

function usesQuorumCertificates({ quorumSecurity, clusterTls }: PeerConfig): boolean {
  const { sslQuorum, portUnification } = quorumSecurity;
  return (sslQuorum || portUnification) && clusterTls !== 'require';
}

function isClientStoreUsed(key: string, config: PeerConfig): boolean {
  const { secureClientPort, clientPortUnification, http } = config;
  const hasHttps = http.admin?.https !== undefined || http.isosHttps !== undefined;
  return !key.startsWith('ssl.') || secureClientPort !== 0 || clientPortUnification || hasHttps;
}
