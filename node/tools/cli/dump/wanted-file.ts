/** Reads and checks the whole file of `picket apply`, before any server is asked. */
import process from 'node:process';
import { decodeFile, readFileBytes } from '../../../common/config/text-file.ts';
import { isInSubtree, parentOf } from '../../../core/tree/path.ts';
import { SYSTEM_PATH } from '../../../core/tree/special-znodes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import type { Progress } from '../../management/command/progress.ts';
import { readStandardInput } from '../common/standard-input.ts';
import { DUMP_LIMITS, sortPaths } from './dump-format.ts';
import { countLineBreaks, type Entry, LineError, parseDump, TOO_LARGE } from './dump-parser.ts';
import { parseExport } from './export-parser.ts';

export interface WantedFile {
  readonly name: string;
  readonly isExport: boolean;
  /** By path, parents first. It includes the parents that the file omits, up to the root. */
  readonly entries: ReadonlyMap<string, Entry>;
  /** The subtrees to leave alone. */
  readonly skipped: ReadonlySet<string>;
}

const { bytesMax, znodesMax } = DUMP_LIMITS;

export async function readWantedFile(
  file: string,
  root: string,
  progress: Progress,
): Promise<WantedFile> {
  const name = file === '-' ? 'standard input' : file;
  if (file === '-' && process.stdin.isTTY)
    throw new CommandError('give a file, or redirect standard input');
  const bytes = file === '-' ? await readStandardInput(bytesMax) : readFileBytes(file, bytesMax);
  if (bytes === null) throw new CommandError(`${name} is larger than ${bytesMax} bytes; split it`);
  // With indentation, a # may be part of a value.
  const text = decodeFile(name, bytes, (it) => it.replace(/(?<![^\n])#[^\n]*/g, ''));
  const isExport = /^\s*\{/.test(text);
  const lineCount = countLineBreaks(text) + 1;
  const onLine = (line: number) => progress.show('Checking the file', line / lineCount);
  try {
    const all = collect((isExport ? parseExport : parseDump)(text, root), root, onLine);
    const [entries, skipped] = [new Map<string, Entry>(), new Set<string>()];
    for (const entry of sortPaths(all.keys()).flatMap((it) => all.get(it) ?? [])) {
      const parent = parentOf(entry.path);
      if (entry.path !== root && !entries.has(parent))
        throw new LineError(entry.line, `${parent} is skipped or ephemeral; remove one of the two`);
      if (entry.isSkipped) skipped.add(entry.path);
      else if (!entry.isEphemeral) entries.set(entry.path, entry);
    }
    // A failed dump leaves an empty file, which must not empty a subtree.
    if (entries.size === 0) throw new CommandError(`${name} has no znodes; is it the right file?`);
    return { name, isExport, entries, skipped };
  } catch (error) {
    throw error instanceof LineError ? fileError(name, error, error.message) : error;
  }
}

export function fileError(
  name: string,
  { line }: { readonly line: number },
  message: string,
  exitCode?: number,
): CommandError {
  const text = `${name}, line ${line}: ${message.replace(/\.$/, '')}`;
  return new CommandError(text, exitCode, 'Nothing was changed');
}

function collect(
  parsed: Iterable<Entry>,
  root: string,
  onLine: (line: number) => void,
): Map<string, Entry> {
  const [entries, implied] = [new Map<string, Entry>(), new Set<string>()];
  let impliedChars = 0;
  for (const entry of parsed) {
    const { path, line } = entry;
    if (isInSubtree(path, SYSTEM_PATH))
      throw new LineError(line, `${SYSTEM_PATH} belongs to the servers; remove this entry`);
    const first = entries.get(path);
    if (first !== undefined && !implied.delete(path))
      throw new LineError(line, `${path} is already on line ${first.line}; remove one of the two`);
    entries.set(path, entry);
    for (let at = path; at !== root && !entries.has(parentOf(at)); ) {
      at = parentOf(at);
      entries.set(at, { path: at, line });
      implied.add(at);
      impliedChars += at.length;
    }
    if (entries.size > znodesMax || impliedChars > bytesMax) throw new LineError(line, TOO_LARGE);
    onLine(line);
  }
  return entries;
}
