/**
 * The PSK identity of TLS with the cluster key: `picket-cluster-key/KEY_ID/LISTENER_SID/`. It is
 * plain text in the ClientHello, so a listener can search for it without loading any TLS code.
 */

const IDENTITY = /picket-cluster-key\/([0-9a-f]{16})\/(\d{1,16})\//;

export interface KeyIdentity {
  readonly keyId: string;
  /** The server that the connecting peer expects to reach. */
  readonly sid: number;
}

export function formatKeyIdentity({ keyId, sid }: KeyIdentity): string {
  return `picket-cluster-key/${keyId}/${sid}/`;
}

export function findKeyIdentity(text: string): KeyIdentity | null {
  const [, keyId, sid] = IDENTITY.exec(text) ?? [];
  return keyId === undefined ? null : { keyId, sid: Number(sid) };
}

export function offersClusterKey(clientHello: Buffer): boolean {
  return findKeyIdentity(clientHello.toString('latin1')) !== null;
}
