/**
 * The bridge id: a random id that identifies which ensemble owns an MQTT topic. It is published in
 * the cursor's `ensemble` field, but is unrelated to the ensemble id in core/zab/identity.ts. It is
 * stored as the data of `/zookeeper`, so even Apache ZooKeeper replicates it, it survives export
 * and import, and it does not depend on members or addresses. That znode always exists, so listings
 * and counts are unaffected.
 */
import { createHash, randomBytes } from 'node:crypto';

export const BRIDGE_ID_PATH = '/zookeeper';
const PREFIX = 'picket ensemble ';

export function isBridgeId(value: unknown): value is string {
  return typeof value === 'string' && /^[0-9a-f]{16}$/.test(value);
}

export function newBridgeIdData(): Uint8Array {
  return Buffer.from(PREFIX + randomBytes(8).toString('hex'));
}

/**
 * Undefined while the znode is empty. Data that a client wrote there is not overwritten: the id is
 * then derived from that data and its mtime.
 */
export function parseBridgeId(data: Uint8Array | null, mtime: number): string | undefined {
  if (data === null || data.length === 0) return undefined;
  const text = Buffer.from(data).toString('latin1');
  const id = text.slice(PREFIX.length);
  if (text.startsWith(PREFIX) && isBridgeId(id)) return id;
  return createHash('sha256').update(`${mtime} `).update(data).digest('hex').slice(0, 16);
}
