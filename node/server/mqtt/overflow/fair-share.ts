/**
 * Divides `budget` among groups by max-min fairness: a group that needs less than an equal share
 * keeps everything, and the larger ones divide the rest equally. `shrink` cuts a group down to its
 * share, and returns its new size. Of groups with the same size, earlier ones are cut first.
 * Returns the total size.
 */
export function shareFairly<T extends { readonly size: number }>(
  groups: Iterable<T>,
  budget: number,
  shrink: (group: T, share: number) => number,
): number {
  const ascending = [...groups].sort((a, b) => a.size - b.size);
  let used = 0;
  for (const [index, group] of ascending.entries()) {
    const share = (budget - used) / (ascending.length - index);
    used += group.size <= share ? group.size : shrink(group, share);
  }
  return used;
}
