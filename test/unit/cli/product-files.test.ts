/** Checks the bundle: the server loads few files, and no optional features. */
import { deepEqual, ok } from 'node:assert/strict';
import fs from 'node:fs';
import { isBuiltin } from 'node:module';
import { test } from 'node:test';

const COMMANDS = new URL('../../../node/cli/', import.meta.url);
/** Each file adds about half a millisecond to startup. */
const FILES_MAX = 8;

/** Matches both compiler output and minified bundler output. */
const IMPORT = /\b(?:from|import) ?['"]([^'"]+)['"];/g;

/** The static imports of a file: the files, including itself, and the bare module names. */
function collectStaticImports(entry: URL): { files: Set<string>; bareImports: string[] } {
  const files = new Set([entry.href]);
  const bareImports: string[] = [];
  for (const file of files) {
    const text = fs.readFileSync(new URL(file), 'utf8');
    for (const [, from = ''] of text.matchAll(IMPORT)) {
      if (from.startsWith('.')) files.add(new URL(from, file).href);
      else bareImports.push(from);
    }
  }
  return { files, bareImports };
}

test('the bundle imports no package, statically or dynamically', () => {
  const commands = fs.readdirSync(COMMANDS).filter((name) => /^main\.js$|-command\.js$/.test(name));
  ok(commands.length > 7);
  const shared = fs.readdirSync(new URL('../shared', COMMANDS)).filter((name) => /js$/.test(name));
  for (const file of [...commands, ...shared.map((name) => `../shared/${name}`)]) {
    const text = fs.readFileSync(new URL(file, COMMANDS), 'utf8');
    const dynamicImports = Array.from(
      text.matchAll(/\bimport\("([^"]+)"\)/g),
      ([, from = '']) => from,
    );
    const staticImports = Array.from(text.matchAll(IMPORT), ([, from = '']) => from);
    const packages = [...dynamicImports, ...staticImports].filter(
      (from) => !from.startsWith('.') && !isBuiltin(from),
    );
    deepEqual(packages, [], file);
  }
});

test('the server loads neither serialport nor systeminformation', () => {
  const { files } = collectStaticImports(new URL('server-command.js', COMMANDS));
  for (const file of files) {
    const text = fs.readFileSync(new URL(file), 'utf8');
    ok(!/serialport|systeminformation/.test(text), file);
  }
});

for (const name of ['main.js', 'server-command.js']) {
  test(`${name} loads only a few bundled files`, () => {
    const { files, bareImports } = collectStaticImports(new URL(name, COMMANDS));
    // No bare imports, not even of Node's built-in modules: see `lazyBuiltins` in bundle.js.
    deepEqual(bareImports, []);
    ok(files.size <= FILES_MAX, `${files.size} files: was the bundling step skipped?`);
  });
}
