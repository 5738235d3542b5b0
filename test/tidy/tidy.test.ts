/**
 * Checks the rules of CONTRIBUTING.md that can be automated. Each rule is also applied to a small
 * bad example, to prove that it can fail.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { describe, it } from 'node:test';
import { exitCodeTable } from '../../node/server/runtime/exit-codes.ts';
import {
  codeOf,
  filesDirectlyIn,
  filesIn,
  importsOf,
  readFile,
  type SourceFile,
} from '../helpers/repository/source-files.ts';
import { nameOf, selectFiles } from '../helpers/runner/test-files.ts';

const LINE_MAX = 100;

const program = [...filesIn('node', '.ts', '.tsx'), ...filesIn('firmware-host', '.ts')];
const tests = filesIn('test', '.ts');
const sources = [...program, ...filesIn('deploy', '.ts'), ...tests];
const hardware = filesIn('hw', '.c', '.h', '.js');
const python = filesIn('ansible', '.py');
const texts = [
  ...sources,
  ...hardware,
  ...python,
  ...['docs', 'deploy', 'ansible', 'hw'].flatMap((it) =>
    filesIn(it, '.md', '.yml', '.sample', '.service'),
  ),
  ...filesDirectlyIn('.', '.md', '.json'),
];

/** The module table of ARCHITECTURE.md: each module's folder and allowed imports. */
const MODULES = parseModules(readFile('ARCHITECTURE.md').text);

/** Constructs that would make the core depend on more than its input. */
const IMPURE: ReadonlyArray<readonly [what: string, pattern: RegExp]> = [
  ['Date', /\bDate\b/],
  ['performance', /\bperformance\s*\./],
  ['Math.random', /\bMath\s*\.\s*random\b/],
  ['crypto', /\bcrypto\s*\./],
  ['async', /\basync\b/],
  ['await', /\bawait\b/],
  ['Promise', /\bPromise\b/],
  ['timers', /\b(?:setTimeout|setInterval|setImmediate|queueMicrotask)\b/],
  ['process', /\bprocess\s*\./],
  ['Buffer', /\bBuffer\b/],
  ['console', /\bconsole\s*\./],
];

/** Concatenated, so that this file does not break its own rule. */
const BANNED_WORDS = ['TO' + 'DO', 'FIX' + 'ME', 'X' + 'XX', 'HA' + 'CK'];

/** Machine-specific directories: homes, scratch folders, work trees. */
const MACHINE_PATH =
  /(?<![\w.}])\/(?:work|root|home\/(?!pi\b)\w+|Users\/\w+|tmp\/(?:zk|brief)\w*)\//;

function impurities(text: string): string[] {
  const code = codeOf(text);
  const found = IMPURE.filter(([, pattern]) => pattern.test(code)).map(([what]) => what);
  const foreign = importsOf(text).filter((from) => !from.startsWith('.'));
  return [...found, ...foreign.map((from) => `import of ${from}`)];
}

interface Module {
  readonly folder: string;
  /** Module names, including this module's. */
  readonly imports: ReadonlySet<string>;
}

function parseModules(text: string): ReadonlyMap<string, Module> {
  const modules = new Map<string, Module>();
  for (const [, folder = '', dependencies = ''] of text.matchAll(
    /^\| `([\w/-]+)` \| .* \| ([^|]+) \|$/gm,
  )) {
    const name = path.posix.basename(folder);
    const imports = new Set([name]);
    for (const [, below = ''] of dependencies.matchAll(/`(\w+)`/g)) {
      // The table lists dependencies first, so they are already in the map.
      for (const each of modules.get(below)?.imports ?? [`${below}, which comes later`]) {
        imports.add(each);
      }
    }
    modules.set(name, { folder, imports });
  }
  return modules;
}

function moduleOf(file: string): string | undefined {
  for (const [name, { folder }] of MODULES) if (file.startsWith(`${folder}/`)) return name;
  return undefined;
}

/** Returns the imports of a file that its module does not allow. */
function forbiddenImports({ name, text }: SourceFile): string[] {
  const module = MODULES.get(moduleOf(name) ?? '');
  if (module === undefined) return ['is in no module of ARCHITECTURE.md'];
  return importsOf(text).filter((from) => {
    if (!from.startsWith('.') || path.posix.basename(from) === 'package.json') return false;
    const target = path.posix.normalize(path.posix.join(path.posix.dirname(name), from));
    return !module.imports.has(moduleOf(target) ?? '');
  });
}

/**
 * Returns one import cycle, type-only imports included, or an empty list. `unitOf` maps a file to
 * the unit that it counts as, such as its folder.
 */
function importCycle(files: readonly SourceFile[], unitOf = (file: string) => file): string[] {
  const imports = new Map<string, string[]>();
  for (const { name, text } of files) {
    const unit = unitOf(name);
    const targets = importsOf(text).map((it) => path.posix.join(path.posix.dirname(name), it));
    const others = targets.map(unitOf).filter((it) => it !== unit);
    imports.set(unit, [...(imports.get(unit) ?? []), ...others]);
  }
  const checked = new Set<string>();
  const visit = (unit: string, trail: readonly string[]): string[] => {
    if (trail.includes(unit)) return trail.slice(trail.indexOf(unit));
    if (checked.has(unit)) return [];
    checked.add(unit);
    return (imports.get(unit) ?? []).flatMap((it) => visit(it, [...trail, unit]));
  };
  return [...imports.keys()].map((it) => visit(it, [])).find((cycle) => cycle.length > 0) ?? [];
}

/** Whether the file starts with a comment. */
function hasHeader(text: string): boolean {
  return /^(?:#![^\n]*\n)?\/[*/]/.test(text);
}

function hasDefaultExport(text: string): boolean {
  return /\bexport\s+default\b|\bas\s+default\b/.test(codeOf(text));
}

/** Lines that the formatter cannot break: imports, test titles and regular expressions. */
const UNBREAKABLE = /^\s*(?:(?:test|it|describe)\(['`]|\/\S|import )/;

function longLines(text: string): number[] {
  const lines = text
    .split('\n')
    .map((line, index) => ({ line, length: [...line].length, number: index + 1 }));
  return lines
    .filter(({ length, line }) => length > LINE_MAX && !UNBREAKABLE.test(line))
    .map(({ number }) => number);
}

/** Checks the headings of a changelog. */
function changelogProblems(text: string): string[] {
  const lines = text.split('\n');
  const problems = lines[0] === '# Changes' ? [] : ['the first line is not "# Changes"'];
  const versions = lines.filter((line) => line.startsWith('## '));
  if (versions.length === 0) problems.push('there is no version');
  for (const [index, heading] of versions.entries()) {
    const isReleased = /^## \d+\.\d+\.\d+ - \d{4}-\d{2}-\d{2}$/.test(heading);
    if (!isReleased && !(index === 0 && heading === '## Unreleased')) {
      problems.push(`"${heading}" is neither "## 1.2.3 - 2026-01-31" nor, on top, "## Unreleased"`);
    }
  }
  for (const line of lines.filter((it) => it.startsWith('### '))) {
    if (!/^### (?:Added|Changed|Fixed|Removed|Security)$/.test(line)) problems.push(`"${line}"`);
  }
  return problems;
}

/** `name: what` for every finding in every file. */
function findings(files: readonly SourceFile[], find: (file: SourceFile) => unknown[]): string[] {
  return files.flatMap((file) => find(file).map((what) => `${file.name}: ${what}`));
}

describe('the pure core', () => {
  it('uses no clock, randomness, promises or Node.js modules', () => {
    const core = filesIn('node/core', '.ts');
    assert.ok(core.length > 10);
    assert.deepEqual(
      findings(core, ({ text }) => impurities(text)),
      [],
    );
  });

  it('is checked by a rule that can fail', () => {
    assert.deepEqual(impurities("/** Date */\nconst a = 'await'; // Promise\n"), []);
    assert.deepEqual(impurities('const t = Date.now();'), ['Date']);
    assert.deepEqual(impurities('x = Math . random ();'), ['Math.random']);
    assert.deepEqual(impurities("import fs from 'node:fs';"), ['import of node:fs']);
    assert.deepEqual(impurities('async () => { await 1; }'), ['async', 'await']);
  });
});

describe('imports', () => {
  it('follow the module table in ARCHITECTURE.md', () => {
    const empty = [...MODULES.values()].filter(({ folder }) => filesIn(folder, '.ts').length === 0);
    assert.deepEqual(empty, []);
    const unknown = [...MODULES.values()].flatMap(({ imports }) =>
      [...imports].filter((name) => !MODULES.has(name)),
    );
    assert.deepEqual(unknown, []);
    assert.deepEqual(findings(program, forbiddenImports), []);
  });

  it('form no cycle', () => {
    assert.deepEqual(importCycle(sources), []);
    const importing = (name: string, from: string) => ({ name, text: `import '${from}';` });
    const files = [importing('a', './b'), importing('b', './c'), importing('c', './b')];
    assert.deepEqual(importCycle(files), ['b', 'c']);
  });

  it('form no cycle among the folders of the commands, or of the layer below them', () => {
    const folderOf = (file: string) => /^node\/(cli|management)\/[^/]+/.exec(file)?.[0] ?? file;
    assert.deepEqual(importCycle(program, folderOf), []);
    const files = [
      { name: 'node/tools/cli/a/x.ts', text: "import '../b/x.ts';" },
      { name: 'node/tools/cli/b/y.ts', text: "import '../a/y.ts';" },
    ];
    assert.deepEqual(importCycle(files), []);
    assert.deepEqual(importCycle(files, folderOf), ['node/tools/cli/a', 'node/tools/cli/b']);
  });

  it('are checked by a rule that can fail', () => {
    const check = (name: string, from: string): string[] =>
      forbiddenImports({ name, text: `import type { A } from '${from}';\n` });
    assert.deepEqual(check('node/core/zab/a.ts', '../zxid.ts'), []);
    assert.deepEqual(check('node/server/runtime/a.ts', '../core/zxid.ts'), []);
    assert.deepEqual(check('node/core/a.ts', '../jute/writer.ts'), ['../jute/writer.ts']);
    assert.deepEqual(check('node/storage/log/a.ts', '../jute/writer.ts'), ['../jute/writer.ts']);
    assert.deepEqual(check('node/server/runtime/a/b.ts', '../../admin/c.ts'), ['../../admin/c.ts']);
    assert.deepEqual(check('node/elsewhere/a.ts', './b.ts'), [
      'is in no module of ARCHITECTURE.md',
    ]);
    assert.deepEqual(check('node/server/sessions/a.ts', '../client/b.ts'), []);
    assert.deepEqual(check('node/client/session/a.ts', '../net/b.ts'), ['../net/b.ts']);
    assert.deepEqual(check('node/tools/cli/a.ts', '../../test/helpers/b.ts'), [
      '../../test/helpers/b.ts',
    ]);
    const several = "import {\n  a,\n  b,\n} from '../mqtt/a.ts';\nexport { c } from './c.ts';\n";
    assert.deepEqual(importsOf(several), ['../mqtt/a.ts', './c.ts']);
    assert.deepEqual(importsOf("const m = await import('../cli/x.ts');"), ['../cli/x.ts']);
  });
});

describe('npm test', () => {
  it('finds every test file, and no stale ones', () => {
    const written = tests.filter(({ name }) => /\.(test|slow|interop|long)\.ts$/.test(name));
    const run = selectFiles(['--all']).map((file) => `test/${nameOf(file)}`);
    assert.deepEqual(run.sort(), written.map(({ name }) => name).sort());
    assert.match(readFile('package.json').text, /"test": "node .*dist\/test\/run\.js"/);
  });
});

describe('source files', () => {
  it('start with a header comment', () => {
    const files = [...sources, ...hardware].filter(({ name }) => !/\.(test|slow)\.ts$/.test(name));
    const headless = findings(files, ({ text }) => (hasHeader(text) ? [] : ['no header']));
    assert.deepEqual(headless, []);
    assert.equal(hasHeader("import a from 'a';\n/** x */\n"), false);
  });

  it('use named exports only', () => {
    const all = findings(sources, ({ text }) => (hasDefaultExport(text) ? ['default'] : []));
    assert.deepEqual(all, []);
    assert.equal(hasDefaultExport('export default 1;'), true);
  });

  it(`have lines of at most ${LINE_MAX} characters`, () => {
    const wide = findings([...sources, ...hardware, ...python], ({ text }) =>
      longLines(text).map((line) => `line ${line}`),
    );
    assert.deepEqual(wide, []);
    assert.deepEqual(longLines(`a\n${'é'.repeat(100)}\n${'b'.repeat(101)}`), [3]);
  });
});

describe('texts', () => {
  it('contain no reminders for later', () => {
    const banned = new RegExp(`\\b(?:${BANNED_WORDS.join('|')})\\b`);
    assert.deepEqual(
      findings(texts, ({ text }) => text.match(banned) ?? []),
      [],
    );
  });

  it('contain no machine-specific paths', () => {
    assert.deepEqual(
      findings(texts, ({ text }) => text.match(MACHINE_PATH)?.slice(0, 1) ?? []),
      [],
    );
    assert.match(['see ', 'work', 'x'].join('/'), MACHINE_PATH);
    assert.doesNotMatch('node/work/x and /var/lib/picket', MACHINE_PATH);
  });

  it('follow the changelog format', () => {
    assert.deepEqual(changelogProblems(readFile('CHANGELOG.md').text), []);
    assert.equal(changelogProblems('# Log\n## v1\n### Misc\n').length, 3);
  });
});

describe('exit codes', () => {
  it('are distinct, and each has a meaning and a remedy', () => {
    const codes = exitCodeTable.map(({ code }) => code);
    assert.equal(new Set(codes).size, codes.length);
    for (const { meaning, remedy } of exitCodeTable) assert.ok(meaning !== '' && remedy !== '');
  });
});
