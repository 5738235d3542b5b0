/** The stages of `picket.cluster.tls`. Servers at the same or adjacent stages interoperate. */
import { type CertificateExpiry, parseCertificateExpiries } from '../certificate-expiry.ts';

export const CLUSTER_TLS_STAGES = ['off', 'accept', 'prefer', 'require'] as const;

export type ClusterTlsStage = (typeof CLUSTER_TLS_STAGES)[number];

/** What a server reports about its use of TLS. An absent field is unknown. */
export interface LinkProtection {
  /** Reported here because other servers cannot read it from the `server.N` line. */
  readonly secureClientPort?: number;
  readonly clusterTls?: ClusterTlsStage;
  /** Whether all its links to other servers are encrypted, by cluster key or certificate. */
  readonly isEncrypted?: boolean;
  /** From its key stores and trust stores, earliest first. */
  readonly certificates?: readonly CertificateExpiry[];
}

/** Copies the valid fields from a report, which may be untrusted. */
export function pickLinkProtection(report: {
  readonly secureClientPort?: unknown;
  readonly clusterTls?: unknown;
  readonly isEncrypted?: unknown;
  readonly certificates?: unknown;
}): LinkProtection {
  const { secureClientPort: port } = report;
  const isPort = typeof port === 'number' && Number.isInteger(port) && port > 0 && port <= 65_535;
  const clusterTls = CLUSTER_TLS_STAGES.find((stage) => stage === report.clusterTls);
  const { isEncrypted } = report;
  const certificates = parseCertificateExpiries(report.certificates);
  return {
    ...(isPort ? { secureClientPort: port } : {}),
    ...(clusterTls === undefined ? {} : { clusterTls }),
    ...(typeof isEncrypted === 'boolean' ? { isEncrypted } : {}),
    ...(certificates.length === 0 ? {} : { certificates }),
  };
}
