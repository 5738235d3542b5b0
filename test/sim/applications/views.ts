/** Compares the applications' watches, caches and registrations with the tree. */
import type { DataTree } from '../../../node/core/tree/data-tree.ts';
import { nameOf, parentOf } from '../../../node/core/tree/path.ts';
import {
  type Application,
  CHROOT,
  COUNTER,
  DATA,
  ELECTION,
  GROUP,
  LOCK,
  SERVICE,
} from './application.ts';

/** Describes the first difference. Call it once the applications have stopped writing. */
export function findWrongView(
  applications: readonly Application[],
  tree: DataTree,
): string | undefined {
  const znodes = Array.from(tree.all(), ({ path, data, czxid, ephemeralOwner }) => {
    const text = `${Buffer.from(data ?? [])}`;
    return { path, name: nameOf(path), text, czxid, owner: `${ephemeralOwner}` };
  }).sort((a, b) => (a.path < b.path ? -1 : 1));
  const find = (path: string) => znodes.find((it) => it.path === CHROOT + path);
  const below = (path: string) => znodes.filter((it) => parentOf(it.path) === CHROOT + path);
  const [orphan] = below(LOCK);
  if (orphan !== undefined) return `${orphan.text} has left ${orphan.path} behind`;
  const names = applications.map(({ name }) => name);
  const [leader] = below(ELECTION)
    .filter(({ name }) => name !== 'last-move')
    .sort((a, b) => a.czxid - b.czxid);
  for (const { name, client, seen, cache, service } of applications) {
    const views = {
      watch: [seen.get(COUNTER), find(COUNTER)?.text ?? ''],
      watchChildren: [seen.get(DATA), below(DATA).map((it) => it.name)],
      watchLeader: [seen.get(ELECTION), leader?.text],
      watchMembers: [seen.get(GROUP), names],
      cache: [cache?.children(DATA).map((it) => it.text()), below(DATA).map((it) => it.text)],
      isStale: [cache?.isStale, false],
      service: [service?.instances().map(({ id }) => id), names],
      join: [find(`${GROUP}/${name}`)?.owner, client?.sessionId],
      register: [find(`/services/${SERVICE}/${name}`)?.owner, client?.sessionId],
    };
    for (const [view, [actual, expected]] of Object.entries(views))
      if (`${actual}` !== `${expected}`) return `${view} of ${name} is ${actual}, not ${expected}`;
  }
  return undefined;
}
