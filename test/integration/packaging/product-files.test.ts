/** Checks the bundle: the daemons load few files, and no optional features. */
import { deepEqual, ok } from 'node:assert/strict';
import fs from 'node:fs';
import { isBuiltin } from 'node:module';
import { test } from 'node:test';

const COMMANDS = new URL('../../../node/cli/', import.meta.url);
/** Each file adds about half a millisecond to startup. */
const FILES_MAX = 8;
/** Parsing a larger file leaves megabytes resident: add a layer to `DAEMONS` in bundle.js. */
const FILE_BYTES_MAX = 600_000;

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

for (const [name, unwanted] of [
  ['main.js', /CommanderError|MANUAL_DIR/],
  ['server-command.js', /CommanderError|serialport|systeminformation/],
  ['host-command.js', /CommanderError|systeminformation/],
] as const) {
  test(`${name} loads nothing that matches ${unwanted.source}`, () => {
    for (const file of collectStaticImports(new URL(name, COMMANDS)).files)
      ok(!unwanted.test(fs.readFileSync(new URL(file), 'utf8')), file);
  });

  test(`${name} loads only a few bundled files`, () => {
    const { files, bareImports } = collectStaticImports(new URL(name, COMMANDS));
    // No bare imports, not even of Node's built-in modules: see `lazyBuiltins` in bundle.js.
    deepEqual(bareImports, []);
    for (const file of files) ok(fs.statSync(new URL(file)).size <= FILE_BYTES_MAX, file);
    ok(files.size <= FILES_MAX, `${files.size} files: was the bundling step skipped?`);
  });
}

test('only help and completion load the code for the manual', () => {
  const readers = fs
    .readdirSync(COMMANDS)
    .filter((name) => name.endsWith('-command.js'))
    .filter((name) =>
      [...collectStaticImports(new URL(name, COMMANDS)).files].some((file) =>
        fs.readFileSync(new URL(file), 'utf8').includes('MANUAL_DIR'),
      ),
    );
  deepEqual(readers.sort(), ['completion-command.js', 'help-command.js']);
});

test('the commands that scripts run often load only a few files', () => {
  for (const name of ['znode', 'lock', 'status']) {
    const { files } = collectStaticImports(new URL(`${name}-command.js`, COMMANDS));
    ok(files.size <= 2 * FILES_MAX, `${name}: ${files.size} files`);
  }
});

test('the library avoids the built-in modules that are slow to import', () => {
  const { bareImports } = collectStaticImports(new URL('../exports/index.js', COMMANDS));
  ok(bareImports.includes('node:net'));
  deepEqual(
    bareImports.filter((it) => /^node:(?:fs|process|util)$/.test(it)),
    [],
  );
});
