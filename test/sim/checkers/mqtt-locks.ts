/**
 * In the end, the broker retains a report of exactly the locks that the web UI would find in the
 * leader's tree, or none if that leader has lock topics off. No report ever has an address, an
 * excluded or hidden contender, or the id of one that is private in the sender's tree.
 */
import { isDeepStrictEqual } from 'node:util';
import { LockReader } from '../../../node/core/locks/lock-reader.ts';
import type { DataTree } from '../../../node/core/tree/data-tree.ts';
import type { Znode } from '../../../node/core/tree/table/znode.ts';
import { PathFilter } from '../../../node/server/mqtt/path-filter.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { BridgeSettings } from '../world/sim-broker.ts';
import { isHidden, isPublic } from './mqtt-history.ts';

export const LOCK = 'picket/lock';
const RULE = 'lock topics';
/** The workload stores holder ids and an IP address. This matches only the ids. */
const ID = /^\w+$/;

/** Returns what a report that is being sent must not reveal. */
export function findLockLeak(
  payload: string,
  tree: DataTree,
  { selection }: BridgeSettings,
): Violation | undefined {
  const filter = new PathFilter(selection);
  for (const { id, token } of JSON.parse(payload || '{}').holders ?? []) {
    const node = [...tree.all()].find((it) => it.czxid === token);
    if (node === undefined) continue;
    // An ACL can hide the holder while the report is queued.
    const wasVisible = !isHidden(node) || node.aversion + node.parent.aversion > 0;
    if (filter.isSelected(node.path) && wasVisible && mayShow(id, node)) continue;
    return new Violation(RULE, `${payload} reveals too much of ${node.path}`);
  }
  return undefined;
}

/** A setData can change the holder's id while the report is queued, so an older id is no leak. */
function mayShow(id: string | undefined, node: Znode): boolean {
  if (id === undefined || id === idOf(node)) return true;
  return node.version > 0 && isPublic(node.acl) && ID.test(id);
}

export function checkLockTopics(
  retained: ReadonlyMap<string, string>,
  tree: DataTree,
  { selection, publishesLocks }: BridgeSettings,
): void {
  const filter = new PathFilter(selection);
  const topics = new Set([...retained.keys()].filter((it) => it.startsWith(LOCK)));
  for (const node of publishesLocks ? tree.all() : []) {
    const { path } = node;
    const expected = isShown(node, filter) ? reportOf(tree, path, filter) : undefined;
    if (expected === undefined) continue;
    const payload = retained.get(LOCK + path);
    topics.delete(LOCK + path);
    if (isDeepStrictEqual(JSON.parse(payload ?? '{}'), JSON.parse(expected))) continue;
    throw new Violation(RULE, `the broker retains ${payload ?? 'nothing'} instead of ${expected}`);
  }
  for (const topic of topics) throw new Violation(RULE, `${topic} is not cleared`);
}

/** The workload's queues are short, so this lists and counts all contenders itself. */
function reportOf(tree: DataTree, path: string, filter: PathFilter): string | undefined {
  const options = { tree, canRead: () => true, contendersMax: 100, unitsPerName: 1 };
  const step = new LockReader(options).read(path).next();
  const lock = step.done && step.value?.path === path ? step.value : undefined;
  const shown = lock?.contenders.filter(({ node }) => isShown(node, filter)) ?? [];
  if (shown.length === 0) return undefined;
  const holders = shown
    .filter((it) => it.isHolder)
    .map(({ node, mode }) => ({ id: idOf(node), token: node.czxid, mode }));
  const counts = { holderCount: holders.length, waiting: shown.length - holders.length };
  return JSON.stringify({ path, kind: lock?.kind, holders, ...counts });
}

function isShown(node: Znode, filter: PathFilter): boolean {
  return filter.isSelected(node.path) && !isHidden(node);
}

function idOf({ acl, data }: Znode): string | undefined {
  const text = Buffer.from(data ?? []).toString();
  return isPublic(acl) && ID.test(text) ? text : undefined;
}
