/**
 * Reads the repository's files for the tidy tests, and scans TypeScript source without a parser.
 */
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

export interface SourceFile {
  /** Relative to the repository root, with forward slashes. */
  readonly name: string;
  readonly text: string;
}

const SKIPPED = new Set(['node_modules', 'dist', '.git', '.picket', 'fixtures']);

/** The directory with package.json. */
export const ROOT = findRoot(path.dirname(fileURLToPath(import.meta.url)));

/** Files below `folder` whose names end in one of `endings`, sorted. */
export function filesIn(folder: string, ...endings: string[]): SourceFile[] {
  const found: SourceFile[] = [];
  const top = path.join(ROOT, folder);
  if (!fs.existsSync(top)) return found;
  for (const entry of fs.readdirSync(top, { withFileTypes: true })) {
    if (SKIPPED.has(entry.name)) continue;
    const name = path.posix.join(folder, entry.name);
    if (entry.isDirectory()) found.push(...filesIn(name, ...endings));
    else if (endings.some((ending) => entry.name.endsWith(ending))) found.push(readFile(name));
  }
  return found.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Like `filesIn`, but not recursive. */
export function filesDirectlyIn(folder: string, ...endings: string[]): SourceFile[] {
  const names = fs.readdirSync(path.join(ROOT, folder), { withFileTypes: true });
  return names
    .filter((entry) => entry.isFile() && endings.some((ending) => entry.name.endsWith(ending)))
    .map((entry) => readFile(path.posix.join(folder, entry.name)));
}

export function readFile(name: string): SourceFile {
  return { name, text: fs.readFileSync(path.join(ROOT, name), 'utf8') };
}

/**
 * Blanks out comments, strings (including template expressions) and regular expressions, keeping
 * line numbers.
 */
export function codeOf(text: string): string {
  const literal =
    /\/\*[\s\S]*?\*\/|\/\/[^\n]*|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[\s\S]|[^`\\])*`|(?<=[(,=:[!&|?;]\s*|return\s+)\/(?![*/\s])(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n[])+\/[dgimsuvy]*/g;
  return text.replace(literal, (match) => match.replace(/[^\n]/g, ' '));
}

/** The module specifiers that a file imports or re-exports. */
export function importsOf(text: string): string[] {
  const clause = /^(?:import|export)\s[\w\s{},*$]*?from\s*['"]([^'"]+)['"]/gm;
  const bare = /^import\s*['"]([^'"]+)['"]/gm;
  const dynamic = /\bimport\(\s*['"]([^'"]+)['"]/g;
  return [clause, bare, dynamic].flatMap((pattern) =>
    [...text.matchAll(pattern)].map(([, from = '']) => from),
  );
}

function findRoot(from: string): string {
  let folder = from;
  while (!fs.existsSync(path.join(folder, 'package.json'))) {
    const parent = path.dirname(folder);
    if (parent === folder) throw new Error(`no package.json above ${from}`);
    folder = parent;
  }
  return folder;
}
