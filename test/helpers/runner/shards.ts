/** `--shard I/N`: divides work among machines, each of which must arrive at the same division. */

export interface Shard {
  /** From 1. */
  readonly index: number;
  readonly count: number;
}

/** Removes the option from `args`. Returns the problem as a string if its value is invalid. */
export function takeShard(args: string[]): Shard | string {
  const at = args.findIndex((it) => /^--shard(=|$)/.test(it));
  if (at < 0) return { index: 1, count: 1 };
  const words = args.splice(at, args[at] === '--shard' ? 2 : 1);
  const value = words.join('=').slice('--shard='.length);
  const [, index = 0, count = 0] = (/^(\d{1,3})\/(\d{1,3})$/.exec(value) ?? []).map(Number);
  if (args.some((it) => it.startsWith('--shard'))) return '--shard can be given only once';
  if (index >= 1 && index <= count) return { index, count };
  return `--shard ${JSON.stringify(value)} is not I/N with 1 ≤ I ≤ N ≤ 999, as in --shard 1/4`;
}

/** Gives each item, the costliest first, to the shard with the least work. Keeps the order. */
export function selectShard<T>(
  items: readonly T[],
  { index, count }: Shard,
  costOf: (item: T) => number = () => 1,
): T[] {
  const loads = new Array<number>(count).fill(0);
  const selected = new Set<T>();
  for (const item of items.toSorted((a, b) => costOf(b) - costOf(a))) {
    const least = Math.min(...loads);
    const lightest = loads.indexOf(least);
    loads[lightest] = least + costOf(item);
    if (lightest === index - 1) selected.add(item);
  }
  return items.filter((it) => selected.has(it));
}
