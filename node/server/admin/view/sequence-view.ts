/**
 * Reports the znodes that are running out of sequence numbers. Anyone may read `brds`, so it gets
 * only figures. The paths go to the log, which therefore has them whenever the figures are shown.
 */
import type { Log } from '../../../core/log-sink.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { isInSubtree } from '../../../core/tree/path.ts';
import { SEQUENCE_REMEDY, sequenceNumbersLeft } from '../../../core/tree/sequence-counter.ts';
import type { BoardsView } from '../words/boards.ts';

const LOG_INTERVAL_MS = 86_400_000;
const LOGGED_PATHS_MAX = 10;

/** By tree: when each path was logged, separately for before and after the end. */
const loggedAtMs = new WeakMap<DataTree, Map<string, number>>();

export function sequenceView(
  tree: DataTree,
  log: Log,
  nowMs: number,
): Pick<BoardsView, 'sequences'> {
  const parents = tree
    .nearSequenceEnd()
    .map(({ path, cversion }) => ({ path, left: sequenceNumbersLeft(cversion) }))
    // The parent of the MQTT receipts is busy, but needs no sequence numbers.
    .filter(({ path }) => !isInSubtree(path, '/zookeeper'))
    .sort((a, b) => a.left - b.left);
  const [first] = parents;
  if (first === undefined) return {};
  const logged = new Map<string, number>();
  for (const { path, left } of parents.slice(0, LOGGED_PATHS_MAX)) {
    const key = `${left > 0} ${path}`;
    const lastMs = loggedAtMs.get(tree)?.get(key) ?? Number.NEGATIVE_INFINITY;
    const isDue = nowMs - lastMs >= LOG_INTERVAL_MS;
    logged.set(key, isDue ? nowMs : lastMs);
    if (!isDue) continue;
    log.warn(`the parent ${path} has ${left} sequence numbers left; ${SEQUENCE_REMEDY}`, { path });
  }
  loggedAtMs.set(tree, logged);
  return { sequences: { parents: parents.length, numbersLeft: first.left } };
}
