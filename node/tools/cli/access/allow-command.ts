/** `picket allow`. */
import { isSameEntry, normalizeEntry } from '../../management/access/allowed-entries.ts';
import { type AccessOptions, runAccessCommand } from './access-run.ts';

export interface AllowOptions extends AccessOptions {
  readonly remove?: boolean;
}

export function runAllow(words: readonly string[], options: AllowOptions): Promise<number> {
  return runAccessCommand('allow', options, async () => {
    const entries = [...new Set(words.map(normalizeEntry))];
    const except = (list: readonly string[], others: readonly string[]): string[] =>
      list.filter((it) => !others.some((other) => isSameEntry(it, other)));
    return async (store) => {
      const { after, changed } = await store.update(
        ({ allowed, ...rest }) => ({
          ...rest,
          allowed: options.remove
            ? except(allowed, entries)
            : [...allowed, ...except(entries, allowed)],
        }),
        options,
      );
      return { lines: after.allowed, json: { changed, allowed: after.allowed, entries } };
    };
  });
}
