/**
 * Checks the rules of CONTRIBUTING.md that can be automated. Each rule is also applied to a small
 * bad example, to prove that it can fail.
 */
import assert from 'node:assert/strict';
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

/** A developer's home directory. `pi` is the usual user of a board. */
const MACHINE_PATH = /(?<![\w.}])\/(?:root|home\/(?!pi\b)\w+|Users\/\w+)\//;

function impurities(text: string): string[] {
  const code = codeOf(text);
  const found = IMPURE.filter(([, pattern]) => pattern.test(code)).map(([what]) => what);
  const foreign = importsOf(text).filter((from) => !from.startsWith('.'));
  return [...found, ...foreign.map((from) => `import of ${from}`)];
}

/** Whether the file starts with a comment. */
function hasHeader(text: string): boolean {
  return /^(?:#![^\n]*\n)?\/[*/]/.test(text);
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
  for (const release of text.split(/^(?=## )/m).filter((it) => /^## \d/.test(it))) {
    const firstSection = /^### .*/m.exec(release)?.[0];
    if (firstSection !== '### Highlights') problems.push(`a release begins with "${firstSection}"`);
  }
  for (const line of lines.filter((it) => it.startsWith('### '))) {
    if (!/^### (?:Highlights|Added|Changed|Fixed|Removed|Security)$/.test(line))
      problems.push(`"${line}"`);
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
    assert.match(['see ', 'home', 'ann', 'x'].join('/'), MACHINE_PATH);
    assert.doesNotMatch('node/home/ann/x and /home/pi/x', MACHINE_PATH);
  });

  it('follow the changelog format', () => {
    assert.deepEqual(changelogProblems(readFile('CHANGELOG.md').text), []);
    assert.equal(changelogProblems('# Log\n## v1\n### Misc\n').length, 3);
    const entry = (heading: string) => changelogProblems(`# Changes\n## ${heading}\n### Added\n`);
    assert.deepEqual(entry('Unreleased'), []);
    assert.deepEqual(entry('1.2.3 - 2026-01-31'), ['a release begins with "### Added"']);
  });
});

describe('exit codes', () => {
  it('are distinct, and each has a meaning and a remedy', () => {
    const codes = exitCodeTable.map(({ code }) => code);
    assert.equal(new Set(codes).size, codes.length);
    for (const { meaning, remedy } of exitCodeTable) assert.ok(meaning !== '' && remedy !== '');
  });
});
