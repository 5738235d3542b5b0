/**
 * Turns positions in compiled files, as stack traces have them, into those of the sources. Node
 * does this by itself with `--enable-source-maps`, but then each process reads the maps of all its
 * modules at its start. This reads those of a failure.
 */
import fs from 'node:fs';
import { SourceMap } from 'node:module';
import path from 'node:path';
import { REPO_DIR } from '../servers/picket.ts';

const POSITION = /(?:file:\/\/)?(\/[^\s:()'"]*\/dist\/[^\s:()'"]+\.js):(\d+):(\d+)/g;

const maps = new Map<string, SourceMap | null>();

/** The text with every position that is known; others stay as they are. */
export function withSourcePositions(text: string): string {
  return text.replace(POSITION, (whole, file: string, line: string, column: string) => {
    // Both count from 0, and stack traces from 1.
    const entry = mapOf(file)?.findEntry(Number(line) - 1, Number(column) - 1);
    if (entry === undefined || !('originalSource' in entry)) return whole;
    const source = path.resolve(path.dirname(file), entry.originalSource);
    const name = path.relative(REPO_DIR, source);
    return `${name}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
  });
}

function mapOf(file: string): SourceMap | null {
  const known = maps.get(file);
  if (known !== undefined) return known;
  const mapFile = `${file}.map`;
  const map = fs.existsSync(mapFile)
    ? new SourceMap(JSON.parse(fs.readFileSync(mapFile, 'utf8')))
    : null;
  maps.set(file, map);
  return map;
}
