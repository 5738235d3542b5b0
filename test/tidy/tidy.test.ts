/**
 * The rules of CONTRIBUTING.md that a program can check. Each test lists what breaks its rule; a
 * rule is checked against a small bad example too, for a rule that cannot fail is none.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { describe, it } from 'node:test';
import { exitCodeTable } from '../../node/runtime/exit-codes.ts';
import { TESTS_DIR, testFiles } from '../helpers/runner/test-files.ts';
import {
  codeOf,
  filesDirectlyIn,
  filesIn,
  importsOf,
  readFile,
  type SourceFile,
} from './source-files.ts';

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

/** The table of rooms in ARCHITECTURE.md: folder by name, and what each may import. */
const ROOMS = roomsOf(readFile('ARCHITECTURE.md').text);

/** What would make a step of the core depend on more than its input. */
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

/** Put together here, so that this file does not break its own rule. */
const BANNED_WORDS = ['TO' + 'DO', 'FIX' + 'ME', 'X' + 'XX', 'HA' + 'CK'];

/** Directories of one machine: homes, scratch folders, work trees. */
const MACHINE_PATH =
  /(?<![\w.}])\/(?:work|root|home\/(?!pi\b)\w+|Users\/\w+|tmp\/(?:zk|brief)\w*)\//;

function impurities(text: string): string[] {
  const code = codeOf(text);
  const found = IMPURE.filter(([, pattern]) => pattern.test(code)).map(([what]) => what);
  const foreign = importsOf(text).filter((from) => !from.startsWith('.'));
  return [...found, ...foreign.map((from) => `import of ${from}`)];
}

interface Room {
  readonly folder: string;
  /** Names of rooms, this one among them. */
  readonly imports: ReadonlySet<string>;
}

function roomsOf(text: string): ReadonlyMap<string, Room> {
  const rooms = new Map<string, Room>();
  for (const [, folder = '', restsOn = ''] of text.matchAll(
    /^\| `([\w/-]+)` \| .* \| ([^|]+) \|$/gm,
  )) {
    const name = path.posix.basename(folder);
    const imports = new Set([name]);
    for (const [, below = ''] of restsOn.matchAll(/`(\w+)`/g)) {
      // A room stands below all that rest on it, so it is known already.
      for (const each of rooms.get(below)?.imports ?? [`${below}, which comes later`]) {
        imports.add(each);
      }
    }
    rooms.set(name, { folder, imports });
  }
  return rooms;
}

function roomOf(file: string): string | undefined {
  for (const [name, { folder }] of ROOMS) if (file.startsWith(`${folder}/`)) return name;
  return undefined;
}

/** Imports of `name` that its room does not allow. */
function forbiddenImports({ name, text }: SourceFile): string[] {
  const room = ROOMS.get(roomOf(name) ?? '');
  if (room === undefined) return ['is in no room of ARCHITECTURE.md'];
  return importsOf(text).filter((from) => {
    if (!from.startsWith('.') || path.posix.basename(from) === 'package.json') return false;
    const target = path.posix.normalize(path.posix.join(path.posix.dirname(name), from));
    return !room.imports.has(roomOf(target) ?? '');
  });
}

/** A comment before any code: what the file is for. A test file may let its titles say it. */
function hasHeader(text: string): boolean {
  return /^(?:#![^\n]*\n)?\/[*/]/.test(text);
}

function hasDefaultExport(text: string): boolean {
  return /\bexport\s+default\b|\bas\s+default\b/.test(codeOf(text));
}

/** What the formatter cannot break: the title of a test, a regular expression. */
const UNBREAKABLE = /^\s*(?:(?:test|it|describe)\(['`]|\/\S)/;

function longLines(text: string): number[] {
  const lines = text
    .split('\n')
    .map((line, index) => ({ line, length: [...line].length, number: index + 1 }));
  return lines
    .filter(({ length, line }) => length > LINE_MAX && !UNBREAKABLE.test(line))
    .map(({ number }) => number);
}

/** What is wrong with a change log, judged by its headings and entries. */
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
  it('names no clock, no random, no promise and no module of Node', () => {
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
  it('point one way between the rooms of ARCHITECTURE.md', () => {
    const empty = [...ROOMS.values()].filter(({ folder }) => filesIn(folder, '.ts').length === 0);
    assert.deepEqual(empty, []);
    const unknown = [...ROOMS.values()].flatMap(({ imports }) =>
      [...imports].filter((name) => !ROOMS.has(name)),
    );
    assert.deepEqual(unknown, []);
    assert.deepEqual(findings(program, forbiddenImports), []);
  });

  it('are checked by a rule that can fail', () => {
    const check = (name: string, from: string): string[] =>
      forbiddenImports({ name, text: `import type { A } from '${from}';\n` });
    assert.deepEqual(check('node/core/zab/a.ts', '../zxid.ts'), []);
    assert.deepEqual(check('node/runtime/a.ts', '../core/zxid.ts'), []);
    assert.deepEqual(check('node/core/a.ts', '../jute/writer.ts'), ['../jute/writer.ts']);
    assert.deepEqual(check('node/log/a.ts', '../jute/writer.ts'), ['../jute/writer.ts']);
    assert.deepEqual(check('node/runtime/a/b.ts', '../../admin/c.ts'), ['../../admin/c.ts']);
    assert.deepEqual(check('node/elsewhere/a.ts', './b.ts'), ['is in no room of ARCHITECTURE.md']);
    assert.deepEqual(check('node/sessions/a.ts', '../client/b.ts'), []);
    assert.deepEqual(check('node/client/a.ts', '../net/b.ts'), ['../net/b.ts']);
    assert.deepEqual(check('node/cli/a.ts', '../../test/helpers/b.ts'), [
      '../../test/helpers/b.ts',
    ]);
    const several = "import {\n  a,\n  b,\n} from '../mqtt/a.ts';\nexport { c } from './c.ts';\n";
    assert.deepEqual(importsOf(several), ['../mqtt/a.ts', './c.ts']);
    assert.deepEqual(importsOf("const m = await import('../cli/x.ts');"), ['../cli/x.ts']);
  });
});

describe('npm test', () => {
  it('runs every test file there is, and none that is gone', () => {
    const written = tests.map(({ name }) => name).filter((name) => name.endsWith('.test.ts'));
    const run = testFiles().map((file) => path.posix.join('test', path.relative(TESTS_DIR, file)));
    assert.deepEqual(run.map((name) => name.replace(/js$/, 'ts')).sort(), written.sort());
    assert.match(readFile('package.json').text, /"test": "node .*dist\/test\/run\.js"/);
  });
});

describe('source files', () => {
  it('open with a comment on their job', () => {
    const files = [...sources, ...hardware].filter(({ name }) => !name.endsWith('.test.ts'));
    const headless = findings(files, ({ text }) => (hasHeader(text) ? [] : ['no header']));
    assert.deepEqual(headless, []);
    assert.equal(hasHeader("import a from 'a';\n/** x */\n"), false);
  });

  it('export by name', () => {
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
  it('leave nothing for later in a comment', () => {
    const banned = new RegExp(`\\b(?:${BANNED_WORDS.join('|')})\\b`);
    assert.deepEqual(
      findings(texts, ({ text }) => text.match(banned) ?? []),
      [],
    );
  });

  it('name no directory of one machine', () => {
    assert.deepEqual(
      findings(texts, ({ text }) => text.match(MACHINE_PATH)?.slice(0, 1) ?? []),
      [],
    );
    assert.match(['see ', 'work', 'x'].join('/'), MACHINE_PATH);
    assert.doesNotMatch('node/work/x and /var/lib/picket', MACHINE_PATH);
  });

  it('keep the change log in form', () => {
    assert.deepEqual(changelogProblems(readFile('CHANGELOG.md').text), []);
    assert.equal(changelogProblems('# Log\n## v1\n### Misc\n').length, 3);
  });
});

describe('exit codes', () => {
  it('are distinct, and the table has each once', () => {
    const codes = exitCodeTable.map(({ code }) => code);
    assert.equal(new Set(codes).size, codes.length);
    for (const { meaning, remedy } of exitCodeTable) assert.ok(meaning !== '' && remedy !== '');
  });
});
