/** The cluster keys that servers hold before, during and after a rotation. */
import type { ClusterKey } from '../../../node/core/boards/key-forms.ts';

export const OLD_KEY = 'the cluster key before the rotation';
export const NEW_KEY = 'the cluster key after the rotation';

export function clusterKey(first: string, second?: string): ClusterKey {
  return { first: Buffer.from(first), ...(second && { second: Buffer.from(second) }) };
}

/** The keys before a rotation, and after each of its three steps. */
export function rotation(from = OLD_KEY, to = NEW_KEY): ClusterKey[] {
  return [clusterKey(from), clusterKey(from, to), clusterKey(to, from), clusterKey(to)];
}

/** Every ordered pair of servers that can meet during the rolling restarts of a rotation. */
export const ROTATION_PAIRS = rotation().flatMap((from, i, keys) =>
  keys.flatMap((to, j) => (Math.abs(i - j) <= 1 ? [{ from, to, name: `step ${i} to ${j}` }] : [])),
);
