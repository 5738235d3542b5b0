/** Applies the text patches of seeded bugs to the sources. */
import fs from 'node:fs';
import path from 'node:path';

/** A file without its extension, a text that occurs there exactly once, and the replacement. */
export type TextPatch = readonly [file: string, from: string, to: string];

export interface PatchSet {
  readonly name: string;
  readonly patches: readonly TextPatch[];
}

/** Returns the new texts by path, without writing them. Throws if a bug no longer applies. */
export function patchFiles(dir: string, bugs: readonly PatchSet[]): Map<string, string> {
  const texts = new Map<string, string>();
  for (const { name, patches } of bugs) {
    for (const [stem, from, to] of patches) {
      const file = path.join(dir, `${stem}.ts`);
      const parts = (texts.get(file) ?? fs.readFileSync(file, 'utf8')).split(from);
      const count = parts.length - 1;
      if (count !== 1) {
        throw new Error(`bug "${name}" must be updated: its text occurs ${count} times in ${file}`);
      }
      if (from === to) throw new Error(`bug "${name}" changes nothing in ${file}`);
      texts.set(file, parts.join(to));
    }
  }
  return texts;
}
