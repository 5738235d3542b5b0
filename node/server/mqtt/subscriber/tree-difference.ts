/** The changes that turn one state of a subtree into another. */
import { parentOf } from '../../../core/tree/path.ts';
import type { Difference, Znode } from './mqtt-api.ts';
import { creationOf } from './tree-load.ts';

/** Deletions come first, children before parents. Then the rest, parents before children. */
export function differenceOf(
  before: ReadonlyMap<string, Znode>,
  after: ReadonlyMap<string, Znode>,
  difference: Difference['difference'],
  zxid = '0x0',
): Difference[] {
  const deleted = new Set<string>();
  for (const [path, old] of sorted(before)) {
    const znode = after.get(path);
    const isKept = znode !== undefined && creationOf(znode) === creationOf(old);
    // After a rollback, different znodes can have been created by the same zxid.
    if (!isKept || (path !== '/' && deleted.has(parentOf(path)))) deleted.add(path);
  }
  const changes = [...deleted]
    .reverse()
    .map((path): Difference => ({ event: 'deleted', path, zxid, difference }));
  for (const [path, znode] of sorted(after)) {
    const old = deleted.has(path) ? undefined : before.get(path);
    if (old === undefined || JSON.stringify(old) !== JSON.stringify(znode))
      changes.push({ event: old ? 'changed' : 'created', ...znode, difference });
  }
  return changes;
}

function sorted(znodes: ReadonlyMap<string, Znode>): [string, Znode][] {
  return [...znodes].sort(([a], [b]) => (a < b ? -1 : 1));
}
