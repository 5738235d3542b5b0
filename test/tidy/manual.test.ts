/**
 * The manual says what the product is: every key, exit code and four-letter word stands in its
 * table, and no other; links lead somewhere, and messages name sections that there are. Metrics are
 * compared in test/unit/metrics/metric-names.test.ts, commands run in test/manual.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { FOUR_LETTER_WORDS } from '../../node/admin/words/four-letter.ts';
import { KNOWN_KEYS } from '../../node/config/keys/known-keys.ts';
import { exitCodeTable } from '../../node/runtime/exit-codes.ts';
import {
  anchorOf,
  blocksOf,
  codesIn,
  headingsOf,
  linksOf,
  pages,
  rowsOf,
} from '../manual/pages.ts';
import { filesIn, ROOT, readFile, type SourceFile } from './source-files.ts';

const README_LINES_MAX = 120;
const LANGUAGES = [
  'sh',
  'text',
  'properties',
  'ini',
  'python',
  'yaml',
  'json',
  'java',
  'js',
  'nginx',
];

/** Links of a page that lead nowhere. The manual needs no other site, so it has no such link. */
function brokenLinks({ name, text }: SourceFile): string[] {
  return linksOf(text).filter((link) => {
    const [target = '', anchor] = link.split('#');
    const file = target === '' ? name : path.posix.join(path.posix.dirname(name), target);
    if (file !== name && !fs.existsSync(path.join(ROOT, file))) return true;
    if (anchor === undefined) return false;
    const aimed = file === name ? text : readFile(file).text;
    return !headingsOf(aimed).map(anchorOf).includes(anchor);
  });
}

/** `docs/PAGE.md, "HEADING"` in a message of the product, where there is none of that name. */
function brokenReferences({ text }: SourceFile): string[] {
  const references = text.matchAll(/((?:docs\/[\w-]+|[A-Z]{4,})\.md)(?:, "([^"]+)")?/g);
  return Array.from(references).flatMap(([reference, file = '', heading]) => {
    const isThere = fs.existsSync(path.join(ROOT, file));
    if (isThere && heading === undefined) return [];
    return isThere && headingsOf(readFile(file).text).includes(heading ?? '') ? [] : [reference];
  });
}

/** Nothing may be missing, too much, or there twice. */
function assertSame(listed: readonly string[], product: readonly string[]): void {
  const missing = product.filter((it) => !listed.includes(it));
  const unknown = listed.filter((it, index) => {
    return !product.includes(it) || listed.indexOf(it) !== index;
  });
  assert.deepEqual({ missing, unknown }, { missing: [], unknown: [] });
}

describe('the manual', () => {
  it('has no link that leads nowhere', () => {
    const broken = pages().flatMap((page) => brokenLinks(page).map((it) => `${page.name}: ${it}`));
    assert.deepEqual(broken, []);
    const text = '# A b\n[1](#a-b) [2](#c) [3](no.md) [4](README.md#none) [5](README.md)\n';
    assert.deepEqual(brokenLinks({ name: 'x.md', text }), ['#c', 'no.md', 'README.md#none']);
  });

  it('is found by every message that names it', () => {
    const program = filesIn('node', '.ts');
    const broken = program.flatMap((file) =>
      brokenReferences(file).map((it) => `${file.name}: ${it}`),
    );
    assert.deepEqual(broken, []);
    const text = 'see docs/failures.md, "Replacing a disk", docs/none.md and README.md, "None"';
    assert.deepEqual(brokenReferences({ name: '', text }), ['docs/none.md', 'README.md, "None"']);
  });

  it('names source files that there are', () => {
    const sources = ['node', 'firmware-host', 'deploy', 'test'].flatMap((it) => filesIn(it, '.ts'));
    const isThere = (file: string): boolean => {
      return sources.some(({ name }) => `/${name}`.endsWith(`/${file}`));
    };
    const named = pages().flatMap(({ text }) => {
      return Array.from(text.matchAll(/`([\w/.-]+\.ts)`/g), ([, file = '']) => file);
    });
    assert.ok(named.length > 20);
    assert.deepEqual(
      named.filter((it) => !isThere(it)),
      [],
    );
  });

  it('begins on one screen, which leads to every page', () => {
    const { text } = readFile('README.md');
    assert.ok(text.split('\n').length <= README_LINES_MAX + 1);
    const links = linksOf(text);
    for (const { name } of filesIn('docs', '.md')) assert.ok(links.includes(name), name);
  });

  it('says of each block what it is', () => {
    for (const { place, language, note } of pages().flatMap(blocksOf)) {
      assert.ok(LANGUAGES.includes(language), `${place}: ${language || 'no language'}`);
      assert.match(note, /^(?:|not run: .+|board\d(?: board\d)*)$/, place);
    }
  });

  it('has its headline figures from the page on speed', () => {
    const speed = readFile('docs/benchmarks.md').text;
    const figures = rowsOf(readFile('README.md').text, '').flatMap((cells) => cells.slice(1));
    assert.equal(figures.length, 6);
    for (const figure of figures) assert.ok(speed.includes(`| ${figure} |`), figure);
  });
});

describe('the tables of the manual', () => {
  it('have every key of zoo.cfg, and no other', () => {
    const rows = rowsOf(readFile('docs/configuration.md').text, 'key');
    const listed = rows.flatMap(([key]) => codesIn(key));
    const supported = KNOWN_KEYS.filter(({ status }) => status === 'supported');
    assertSame(
      listed,
      supported.map(({ name }) => (name.endsWith('.') ? `${name}N` : name)),
    );
  });

  it('have every exit code as the product says it, and no other', () => {
    const rows = rowsOf(readFile('docs/exit-codes.md').text, 'code');
    assertSame(
      rows.map((cells) => `| ${cells.join(' | ')} |`),
      exitCodeTable.map((it) => `| ${[it.code, it.name, it.meaning, it.remedy].join(' | ')} |`),
    );
  });

  it('have every four-letter word, and no other', () => {
    const rows = rowsOf(readFile('docs/monitoring.md').text, 'word');
    assertSame(
      rows.flatMap(([word]) => codesIn(word)),
      [...FOUR_LETTER_WORDS],
    );
  });
});
