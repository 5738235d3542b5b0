/** The stages of `picket.cluster.tls`. Servers at the same or adjacent stages interoperate. */

export const CLUSTER_TLS_STAGES = ['off', 'accept', 'prefer', 'require'] as const;

export type ClusterTlsStage = (typeof CLUSTER_TLS_STAGES)[number];
