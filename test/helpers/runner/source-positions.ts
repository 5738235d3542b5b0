/**
 * Maps stack trace positions in compiled files to source positions. With `--enable-source-maps`,
 * every process would read all source maps at startup; this reads only those that a failure needs.
 */
import fs from 'node:fs';
import { SourceMap } from 'node:module';
import path from 'node:path';
import { REPO_DIR } from '../servers/picket.ts';

const POSITION = /(?:file:\/\/)?(\/[^\s:()'"]*\/dist\/[^\s:()'"]+\.js):(\d+):(\d+)/g;

const maps = new Map<string, SourceMap | null>();

/** Positions without a source map stay unchanged. */
export function withSourcePositions(text: string): string {
  return text.replace(POSITION, (whole, file: string, line: string, column: string) => {
    // Source maps count from 0, stack traces from 1.
    const entry = loadSourceMap(file)?.findEntry(Number(line) - 1, Number(column) - 1);
    if (entry === undefined || !('originalSource' in entry)) return whole;
    const source = path.resolve(path.dirname(file), entry.originalSource);
    const name = path.relative(REPO_DIR, source);
    return `${name}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
  });
}

function loadSourceMap(file: string): SourceMap | null {
  const cached = maps.get(file);
  if (cached !== undefined) return cached;
  const mapFile = `${file}.map`;
  const map = fs.existsSync(mapFile)
    ? new SourceMap(JSON.parse(fs.readFileSync(mapFile, 'utf8')))
    : null;
  maps.set(file, map);
  return map;
}
