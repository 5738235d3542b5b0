/** Imports follow the module table of ARCHITECTURE.md. Biome rejects cycles among files. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import {
  filesIn,
  importsOf,
  readFile,
  type SourceFile,
} from '../helpers/repository/source-files.ts';

/** A part's name is bold. The rows of its modules follow. */
const ROW = /^\| (\*\*)?`([\w/-]+)`\S* \|.*\| ([^|]+) \|$/gm;

interface Row {
  readonly folder: string;
  /** Undefined for a part. */
  readonly part: Row | undefined;
  readonly named: readonly Row[];
}

const program = [...filesIn('node', '.ts', '.tsx'), ...filesIn('firmware-host', '.ts')];
const ROWS = parseTable(readFile('ARCHITECTURE.md').text.replace(/^[\s\S]*^## Modules$/m, ''));

/** A row may name only earlier ones, and a module only those of its own part. */
function parseTable(text: string): Row[] {
  const rows: Row[] = [];
  for (const [, bold, name = '', names = ''] of text.matchAll(ROW)) {
    const part = bold ? undefined : rows.findLast((it) => it.part === undefined);
    const allowed = rows.filter((it) => part === undefined || it.part === part);
    const named = Array.from(names.matchAll(/`([\w-]+)`/g), ([, each]) => {
      const row = allowed.find(({ folder }) => path.posix.basename(folder) === each);
      return row ?? assert.fail(`${name} may not name ${each}`);
    });
    rows.push({ folder: path.posix.join(part?.folder ?? '', name), part, named });
  }
  return rows;
}

function modulesOf(row: Row): Row[] {
  const modules = ROWS.filter(({ part }) => part === row);
  return modules.length > 0 ? modules : [row];
}

const MODULES = ROWS.filter((row) => modulesOf(row).includes(row));

function mayImport(from: Row, to: Row, seen = new Set<Row>()): boolean {
  if (from === to) return true;
  if (seen.has(from)) return false;
  seen.add(from);
  const named = [...from.named, ...(from.part?.named ?? [])].flatMap(modulesOf);
  return named.some((it) => mayImport(it, to, seen));
}

function targetsOf({ name, text }: SourceFile): string[] {
  return importsOf(text)
    .filter((it) => it.startsWith('.') && path.posix.basename(it) !== 'package.json')
    .map((it) => path.posix.join(path.posix.dirname(name), it));
}

function isAllowed(file: string, target: string): boolean {
  const [from, to] = [file, target].map((it) =>
    MODULES.find(({ folder }) => it.startsWith(`${folder}/`)),
  );
  return from !== undefined && to !== undefined && mayImport(from, to);
}

/** Returns one cycle among the folders of `cli` and `management`, or an empty list. */
function folderCycle(files: readonly SourceFile[]): string[] {
  const folderOf = (file: string) => /^node\/tools\/(cli|management)\/[^/]+/.exec(file)?.[0] ?? [];
  const imports = new Map<string, string[]>();
  for (const file of files) {
    const folder = folderOf(file.name);
    if (typeof folder !== 'string') continue;
    const others = targetsOf(file).flatMap(folderOf);
    imports.set(folder, [...(imports.get(folder) ?? []), ...others.filter((it) => it !== folder)]);
  }
  const checked = new Set<string>();
  const visit = (folder: string, trail: readonly string[]): string[] => {
    if (trail.includes(folder)) return trail.slice(trail.indexOf(folder));
    if (checked.has(folder)) return [];
    checked.add(folder);
    return (imports.get(folder) ?? []).flatMap((it) => visit(it, [...trail, folder]));
  };
  return [...imports.keys()].map((it) => visit(it, [])).find((cycle) => cycle.length > 0) ?? [];
}

test('every module exists, and every file imports only what the table allows', () => {
  for (const { folder } of MODULES) assert.ok(filesIn(folder, '.ts').length > 0, folder);
  const forbidden = program.flatMap((file) =>
    [file.name, ...targetsOf(file)]
      .filter((target) => !isAllowed(file.name, target))
      .map((target) => `${file.name}: ${target}`),
  );
  assert.deepEqual(forbidden, []);
});

test('imports between the parts point only downward', () => {
  const below = {
    core: [],
    common: ['core'],
    storage: ['core', 'common'],
    client: ['core', 'common'],
    server: ['core', 'common', 'storage', 'client'],
    'firmware-host': ['core', 'common', 'storage', 'client', 'server'],
    tools: ['core', 'common', 'storage', 'client', 'server', 'firmware-host'],
  };
  const partOf = ({ folder }: Row) => folder.replace(/^node\//, '').split('/')[0];
  assert.deepEqual(new Set(MODULES.map(partOf)), new Set(Object.keys(below)));
  const modulesIn = (part: string) => MODULES.filter((it) => partOf(it) === part);
  for (const [part, expected] of Object.entries(below)) {
    const reached = Object.keys(below).filter((other) =>
      modulesIn(part).some((from) => modulesIn(other).some((to) => mayImport(from, to))),
    );
    assert.deepEqual(reached, [...expected, part]);
  }
});

test('the finer rules hold within a part, and for a module that a part names', () => {
  assert.ok(isAllowed('node/server/runtime/a/b.ts', 'node/server/net/c.ts'));
  assert.ok(!isAllowed('node/server/runtime/a/b.ts', 'node/server/admin/c.ts'));
  assert.ok(isAllowed('node/server/mqtt/a.ts', 'node/client/session/b.ts'));
  assert.ok(!isAllowed('node/server/mqtt/a.ts', 'node/client/library/b.ts'));
  assert.ok(!isAllowed('node/server/a.ts', 'node/core/b.ts'));
  assert.ok(!isAllowed('node/tools/cli/a.ts', 'test/helpers/b.ts'));
  const text =
    "import {\n  a,\n} from '../a.ts';\nexport * from './b.ts';\nawait import('./c.ts');";
  assert.deepEqual(targetsOf({ name: 'x/y.ts', text }), ['a.ts', 'x/b.ts', 'x/c.ts']);
});

test('the folders of the commands, and of the layer below them, form no cycle', () => {
  assert.deepEqual(folderCycle(program), []);
  const files = [
    { name: 'node/tools/cli/a/x.ts', text: "import '../b/x.ts';" },
    { name: 'node/tools/cli/b/y.ts', text: "import '../a/y.ts';" },
  ];
  assert.deepEqual(folderCycle(files), ['node/tools/cli/a', 'node/tools/cli/b']);
});

test('the unit tests have the folders of the source', () => {
  const sources = new Set(ROWS.map(({ folder }) => folder.replace(/^node\//, '')));
  const strays = filesIn('test/unit', '.ts').filter(({ name }) => {
    const [, , part = '', module = ''] = name.split('/');
    return part !== 'core' && sources.has(part) && !sources.has(`${part}/${module}`);
  });
  assert.deepEqual(
    strays.map(({ name }) => name),
    [],
  );
});
