/** Shrinks a failing run by removing steps while it still fails. */

/**
 * Returns a subsequence of `items` for which `fails` still holds. It removes halves, then quarters,
 * down to single items (Zeller's delta debugging without complements). Calls `fails` at most
 * `tries` times.
 */
export async function shrink<T>(
  items: readonly T[],
  fails: (items: readonly T[]) => Promise<boolean>,
  tries: number,
): Promise<readonly T[]> {
  let kept = items;
  let triesLeft = tries;
  for (
    let size = Math.ceil(items.length / 2);
    size >= 1;
    size = size === 1 ? 0 : Math.ceil(size / 2)
  ) {
    for (let start = 0; start < kept.length && triesLeft > 0; ) {
      const candidate = [...kept.slice(0, start), ...kept.slice(start + size)];
      triesLeft -= 1;
      if (candidate.length > 0 && (await fails(candidate))) kept = candidate;
      else start += size;
    }
  }
  return kept;
}
