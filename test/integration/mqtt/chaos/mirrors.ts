/** Disconnects subscribers of `picket-zk/mqtt`, and checks their reports against the truth. */
import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import type { Prng } from '../../../../node/core/prng.ts';
import { isInSubtree } from '../../../../node/core/tree/path.ts';
import type { Mirror } from '../../../helpers/mqtt/mirror.ts';
import type { History } from './history.ts';

const ABSENCE_MS_MAX = 2000;

export async function interrupt({ client }: Mirror, prng: Prng, stop: AbortSignal): Promise<void> {
  while (!stop.aborted) {
    await pause(2000 + prng.below(8000));
    client.options.reconnectPeriod = 1 + prng.below(ABSENCE_MS_MAX);
    client.stream.destroy();
  }
}

/** Each state must be the subtree at one point of the history, and the changes must continue it. */
export function checkMirror({ path: root, loads, replayed }: Mirror, history: History) {
  const changes = history.changes.filter(({ path }) => isInSubtree(path, root));
  const texts = changes.map(({ text }) => text);
  for (const [i, load] of loads.entries()) {
    const place = `load ${i} of ${root}`;
    assert.equal(load.reload === undefined, i === 0, `the reason for ${place}`);
    const [first] = load.changes;
    // Without a change, the state's place in the history is unknown.
    if (first === undefined) continue;
    const from = texts.indexOf(first);
    const to = i === loads.length - 1 ? undefined : from + load.changes.length;
    assert.deepEqual(load.changes, texts.slice(from, to), `the changes after ${place}`);
    const versions = new Map<string, number>();
    for (const { path, text } of changes.slice(0, from)) {
      if (text.startsWith('deleted')) versions.delete(path);
      else versions.set(path, (versions.get(path) ?? -1) + 1);
    }
    assert.deepEqual(load.versions, versions, `the state of ${place}`);
  }
  const mirrored = loads.flatMap((it) => it.changes).length;
  return { mirrored, replayed, reloads: loads.length - 1 };
}
