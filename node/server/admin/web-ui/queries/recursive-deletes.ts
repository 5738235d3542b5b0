/**
 * Finds recursive deletes in the change history. ZooKeeper has no such operation: a client deletes
 * the descendants one by one, children first.
 */
import { parentOf } from '../../../../core/tree/path.ts';
import type { RecordedChange } from '../history/change-log.ts';

/** The longest gap between a session's deletes that still counts as one recursive delete. */
export const RECURSIVE_DELETE_GAP_MS = 2000;

export interface ChangeGroup {
  readonly change: RecordedChange;
  /** For a delete: the descendants that were deleted with the znode, parents first. */
  readonly descendants: RecordedChange[];
}

interface OpenGroup extends ChangeGroup {
  /** The time of its oldest delete so far; Infinity once no older delete can belong to it. */
  oldestMs: number;
  /** The paths in `descendants`. A path that was recreated and deleted again is added only once. */
  readonly paths: Set<string>;
}

/** Both `changes` and the result are newest first. */
export function groupRecursiveDeletes(changes: Iterable<RecordedChange>): ChangeGroup[] {
  const groups: ChangeGroup[] = [];
  /** By session and deleted path. */
  const open = new Map<string, OpenGroup>();
  for (const change of changes) {
    const { kind, path, session, timeMs } = change;
    const key = `${session}${path}`;
    const own = open.get(key);
    const parent = open.get(`${session}${parentOf(path)}`);
    if (kind !== 'deleted') {
      // The session did other work in the subtree, so its earlier deletes were separate.
      for (const group of [own, parent]) if (group !== undefined) group.oldestMs = Infinity;
      groups.push({ change, descendants: [] });
    } else if (
      parent?.paths.has(path) === false &&
      parent.oldestMs - timeMs <= RECURSIVE_DELETE_GAP_MS
    ) {
      parent.descendants.push(change);
      parent.paths.add(path);
      parent.oldestMs = timeMs;
      open.set(key, parent);
    } else {
      const group = { change, descendants: [], oldestMs: timeMs, paths: new Set<string>() };
      groups.push(group);
      open.set(key, group);
    }
  }
  return groups;
}
