/**
 * Checks the manual against the product: the tables of keys, exit codes and four-letter words are
 * exact, links resolve, and messages refer to existing sections. Metrics are checked in
 * test/unit/common/metrics/metric-names.test.ts, and commands in test/tidy/manual.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { KNOWN_KEYS } from '../../node/common/config/keys/known-keys.ts';
import { KEY_ROWS } from '../../node/common/config/keys/picket-keys.ts';
import { readPicketKeys } from '../../node/common/config/keys/picket-values.ts';
import { Findings, Settings } from '../../node/common/config/settings.ts';
import { CAP_MS } from '../../node/core/zab/adaptive-timeout.ts';
import { FOUR_LETTER_WORDS } from '../../node/server/admin/words/four-letter.ts';
import { exitCodeTable } from '../../node/server/runtime/exit-codes.ts';
import { messageFiles, topicsIn } from '../helpers/repository/help-topics.ts';
import {
  anchorOf,
  blocksOf,
  codesIn,
  headingsOf,
  linksOf,
  pages,
  rowsOf,
} from '../helpers/repository/pages.ts';
import { filesIn, ROOT, readFile, type SourceFile } from '../helpers/repository/source-files.ts';

const INDEX = 'docs/README.md';
const README_LINES_MAX = 125;
const LANGUAGES = [
  'sh',
  'text',
  'properties',
  'ini',
  'python',
  'yaml',
  'json',
  'java',
  'go',
  'rust',
  'js',
  'ts',
  'nginx',
];

/** External links count as broken, because the manual must be self-contained. */
function brokenLinks({ name, text }: SourceFile): string[] {
  return linksOf(text).filter((link) => {
    const [target = '', anchor] = link.split('#');
    const file = target === '' ? name : path.posix.join(path.posix.dirname(name), target);
    if (file !== name && !fs.existsSync(path.join(ROOT, file))) return true;
    if (anchor === undefined) return false;
    const linked = file === name ? text : readFile(file).text;
    return !headingsOf(linked).map(anchorOf).includes(anchor);
  });
}

/** References to a missing page or heading: `docs/PAGE.md, "HEADING"` or `docs/PAGE.md#ANCHOR`. */
function brokenReferences({ text }: SourceFile): string[] {
  const joined = text.replace(/['`](?: \+)?\n\s*f?['`]/g, '');
  const references = joined.matchAll(
    /((?:docs\/[\w/-]+|[A-Z]{4,})\.md)(?:, "([^"]+)"|#([\w-]+))?/g,
  );
  return Array.from(references).flatMap(([reference, file = '', heading, anchor]) => {
    if (!fs.existsSync(path.join(ROOT, file))) return [reference];
    const wanted = anchor ?? (heading && anchorOf(heading));
    const anchors = headingsOf(readFile(file).text).map(anchorOf);
    return wanted === undefined || anchors.includes(wanted) ? [] : [reference];
  });
}

/** Pages that a message names as files, and topics that do not exist. */
function wrongPointers(text: string): string[] {
  // Prometheus expects a URL, and releases recognize backup.env by its exact text.
  const messages = text.replace(/runbook_url: .*|# The default of picket init and join\..*/g, '');
  const missing = topicsIn(messages).filter((topic) => {
    const link = `docs/${topic.replace(/#|$/, '.md$&')}`;
    return brokenLinks({ name: '', text: `[](${link})` }).length > 0;
  });
  return [...(messages.match(/\bdocs\/[\w$][^\s;]*|[\w/-]+\.md\b/g) ?? []), ...missing];
}

function sourcesIn(text: string): string[] {
  return text.match(/(?<=`)[\w/.-]+\.ts(?=`)/g) ?? [];
}

/** A source file's path must start at the root, at `node`, or at a folder that the page names. */
function missingSources({ name, text }: SourceFile): string[] {
  const folders = ['', 'node', ...(text.match(/(?<=`)[\w/-]+(?=`)/g) ?? [])];
  return sourcesIn(text)
    .filter((file) => !folders.some((folder) => fs.existsSync(path.join(ROOT, folder, file))))
    .map((file) => `${name}: ${file}`);
}

/** Fails on missing, unknown and duplicate entries. */
function assertSame(listed: readonly string[], product: readonly string[]): void {
  const missing = product.filter((it) => !listed.includes(it));
  const unknown = listed.filter((it, index) => {
    return !product.includes(it) || listed.indexOf(it) !== index;
  });
  assert.deepEqual({ missing, unknown }, { missing: [], unknown: [] });
}

describe('the manual', () => {
  it('has no broken links', () => {
    const broken = pages().flatMap((page) => brokenLinks(page).map((it) => `${page.name}: ${it}`));
    assert.deepEqual(broken, []);
    const text = '# A b\n[1](#a-b) [2](#c) [3](no.md) [4](README.md#none) [5](README.md)\n';
    assert.deepEqual(brokenLinks({ name: 'x.md', text }), ['#c', 'no.md', 'README.md#none']);
    assert.deepEqual(brokenLinks({ name: 'x.md', text: '![A picture](no.svg)' }), ['no.svg']);
  });

  it('has every page and heading that the product refers to', () => {
    const program = ['node', 'firmware-host', 'deploy', 'ansible'].flatMap((it) => filesIn(it, ''));
    const broken = program.flatMap((file) =>
      brokenReferences(file).map((it) => `${file.name}: ${it}`),
    );
    assert.deepEqual(broken, []);
    const text =
      'see docs/operate/recovery.md, "Replacing a disk", docs/none.md and README.md, "None"';
    assert.deepEqual(brokenReferences({ name: '', text }), ['docs/none.md', 'README.md, "None"']);
  });

  // test/integration/cli/help.slow.ts also runs each command.
  it('is named in messages only as picket help, with the full name of a topic', () => {
    const wrong = messageFiles().flatMap((file) =>
      wrongPointers(file.text).map((it) => `${file.name}: ${it}`),
    );
    assert.deepEqual(wrong, []);
    const text = `see docs/troubleshooting.md; picket help operate/tls#stages. picket help recovery,
      helpCommand('operate/tls#none') or helpCommand(topic)`;
    const expected = ['docs/troubleshooting.md', 'recovery', 'operate/tls#none', 'topic'];
    assert.deepEqual(wrongPointers(text), expected);
  });

  it('names only source files that exist', () => {
    assert.ok(pages().flatMap(({ text }) => sourcesIn(text)).length > 20);
    assert.deepEqual(pages().flatMap(missingSources), []);
    const text = '`node/tools/lab` has `record.ts`, but no `serve.ts`; see `server/main/serve.ts`';
    assert.deepEqual(missingSources({ name: 'x.md', text }), ['x.md: serve.ts']);
  });

  it('has a short README', () => {
    assert.ok(readFile('README.md').text.split('\n').length <= README_LINES_MAX + 1);
  });

  it('links every page from its index', () => {
    const links = linksOf(readFile(INDEX).text).map((link) => `docs/${link}`);
    for (const { name } of filesIn('docs', '.md')) {
      assert.ok(name === INDEX || links.includes(name), name);
    }
  });

  it('labels every fenced block', () => {
    for (const { place, language, note } of pages().flatMap(blocksOf)) {
      assert.ok(LANGUAGES.includes(language), `${place}: ${language || 'no language'}`);
      assert.match(note, /^(?:|not run: .+|board\d(?: board\d)*)$/, place);
    }
  });

  it('takes the figures in the README from the benchmarks', () => {
    const benchmarks = readFile('docs/reference/benchmarks.md').text;
    const figures = rowsOf(readFile('README.md').text, '').flatMap((cells) => cells.slice(1));
    assert.ok(figures.length >= 6);
    // The README may leave out a figure's range.
    const cells = benchmarks + benchmarks.replaceAll(/ \([\d.,–]+\)/g, '');
    for (const figure of figures) assert.ok(cells.includes(`| ${figure} |`), figure);
  });
});

describe('the reference tables', () => {
  it('list exactly the supported keys of zoo.cfg', () => {
    const rows = rowsOf(readFile('docs/reference/configuration.md').text, 'key');
    const listed = rows.flatMap(([key]) => codesIn(key));
    const supported = KNOWN_KEYS.filter(({ status }) => status === 'supported');
    assertSame(
      listed,
      supported.map(({ name }) => (name.endsWith('.') ? `${name}N` : name)),
    );
  });

  it("give the default, range, unit and choices of each of Picket's own keys", () => {
    const rows = rowsOf(readFile('docs/reference/configuration.md').text, 'key');
    const empty = new Settings('', '', new Findings());
    const defaults: Record<string, unknown> = readPicketKeys(empty, Number.POSITIVE_INFINITY);
    for (const [key, { min, positiveMin = min, max, unit, choices }] of KEY_ROWS) {
      const [, listed = '', description = ''] =
        rows.find(([it]) => codesIn(it).includes(key)) ?? [];
      const isClosedPort = defaults[key] === 0 && max === 65_535;
      const fallback = isClosedPort ? '' : [defaults[key]].flat().join(' ');
      const literals = [...codesIn(listed), ...(listed.match(/\d[\d.]*/g) ?? [])];
      if (fallback === '')
        assert.doesNotMatch(listed, /^([\d.]+|`[^`]*`)$/, `${key} has no default`);
      else assert.ok(literals.includes(fallback), `${key}: the default should be ${fallback}`);
      if (choices !== undefined) {
        const words = new Set(codesIn(listed + description));
        assert.deepEqual([key, ...[...words].sort()], [key, ...[...choices].sort()]);
      }
      if (max === undefined) continue;
      const bounds =
        max === Number.MAX_SAFE_INTEGER ? `at least ${min}` : `${positiveMin} to ${max}`;
      const range = [bounds, unit?.replace('milliseconds', 'ms') ?? []].flat().join(' ');
      const pattern = new RegExp(`(^| )${range}(?!\\w)`);
      assert.match(description, pattern, `${key}: the description should say "${range}"`);
    }
  });

  it('give the cap of the heartbeat timeout', () => {
    const { text } = readFile('docs/reference/configuration.md');
    const [, seconds] = /It stops at ([\d.]+) s/.exec(text) ?? [];
    assert.equal(Number(seconds), CAP_MS / 1000, 'see "Failure detection" in configuration.md');
  });

  it('list exactly the exit codes, with the same wording', () => {
    const rows = rowsOf(readFile('docs/reference/commands.md').text, 'code');
    assertSame(
      rows.map((cells) => `| ${cells.join(' | ')} |`),
      exitCodeTable.map((it) => `| ${[it.code, it.name, it.meaning, it.remedy].join(' | ')} |`),
    );
  });

  it("list every method and option of the library's interfaces", () => {
    const codes = codesIn(readFile('docs/reference/library-api.md').text).join(' ');
    const members = ['node/client/library/api.ts', 'node/client/testing/testing-api.ts'].flatMap(
      (file) => {
        // The fields of a stat are ZooKeeper's.
        const types = readFile(file).text.replace(/^export interface Stat \{[^}]*\}/m, '');
        return Array.from(types.matchAll(/^ {2}(?:readonly )?(\w+)[?:(<]/gm), ([, name]) => name);
      },
    );
    assert.ok(members.length > 100);
    assert.deepEqual(
      members.filter((name) => !new RegExp(`\\b${name}\\b`).test(codes)),
      [],
    );
  });

  it('send MQTT requests with version 3.1.1, the only one that the broker of picket up has', () => {
    const commands = ['docs/reference/mqtt.md', 'docs/use/mqtt.md'].flatMap(
      (name) => readFile(name).text.match(/mosquitto_rr -.*/g) ?? [],
    );
    assert.ok(commands.length > 0);
    assert.deepEqual(
      commands.filter((it) => !it.includes(' -V 311 ')),
      [],
    );
  });

  it('list exactly the four-letter words', () => {
    const rows = rowsOf(readFile('docs/reference/metrics.md').text, 'word');
    assertSame(
      rows.flatMap(([word]) => codesIn(word)),
      [...FOUR_LETTER_WORDS],
    );
  });
});
