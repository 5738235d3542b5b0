/** `picket help` as users run it. test/unit/tools/cli/help.test.ts covers the formatting. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { runInShell } from '../../helpers/commands/as-printed.ts';
import { picketOutput, runPicket } from '../../helpers/commands/run-picket.ts';
import { messageFiles, topicsIn } from '../../helpers/repository/help-topics.ts';
import { headingsOf, readPage } from '../../helpers/repository/pages.ts';
import { filesIn, ROOT } from '../../helpers/repository/source-files.ts';
import { lacksPrograms } from '../../helpers/system/system-commands.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const bin = tempDir();
fs.symlinkSync(path.join(ROOT, 'deploy/bin/picket.js'), path.join(bin, 'picket'));

function sh(line: string): Promise<string> {
  return runInShell(bin, `unset COLUMNS; ${line}`, [bin]).awaitSuccess();
}

test('the command in every message prints its page or section', async () => {
  const topics = new Set(messageFiles().flatMap(({ text }) => topicsIn(text)));
  assert.ok(topics.size > 50, `${topics.size} topics`);
  for (const topic of topics) {
    const [heading] = headingsOf(readPage(`docs/${topic.replace(/#|$/, '.md$&')}`).text);
    const [first] = (await sh(`picket help ${topic}`)).split('\n');
    assert.equal(first?.replace(/^#+ /, ''), heading, topic);
  }
});

test('a section has its subsections, and ends before the next one', async () => {
  const { text } = readPage('docs/operate/recovery.md#permanent-loss-of-quorum');
  const output = await sh('picket help operate/recovery#permanent-loss-of-quorum');
  assert.ok(headingsOf(text).length > 1);
  assert.deepEqual(output.match(/(?<=^##+ ).*/gm), headingsOf(text));
});

test('accepts short names, copied punctuation, and paths', async () => {
  const section = await sh('picket help operate/recovery#replacing-a-disk');
  for (const topic of [
    'recovery#replacing-a-disk].',
    'Recovery replacing a disk',
    'docs/operate/recovery.md, "Replacing a disk"',
    'file:///usr/share/doc/picket/docs/operate/recovery.md#replacing-a-disk',
  ]) {
    assert.equal(await sh(`picket help ${topic}`), section, topic);
  }
  assert.match(await sh('picket help docs/operate/recovery.md.'), /^# Recovery\n/);
});

test("a command's name gives its options, even if a page has that name", async () => {
  const page = '\nIn the manual: picket help operate/backup\n';
  assert.equal(await sh('picket help backup'), (await sh('picket backup --help')) + page);
  assert.equal(await sh('picket help log dump'), await sh('picket log dump --help'));
  assert.equal(await sh('picket log help dump'), await sh('picket log dump --help'));
  const general = await sh('picket help');
  assert.equal(general, await sh('picket --help'));
  assert.match(general, /^The manual:\n {2}picket help --list$/m);
});

for (const [args, message] of [
  [['security'], /several pages .*\n.* operate\/security\n.* reference\/security\n$/],
  [['recovry'], /unknown command or topic 'recovry'. Try:\n.* help operate\/recovery\n$/],
  [['stauts'], / help status\n$/],
  [['operate'], / help operate\/backup\n/],
  [['replacing-a-disk'], / help operate\/recovery#replacing-a-disk\n/],
  [['recovery#disk'], /has no section 'disk'.* help operate\/recovery#replacing-a-disk\n/s],
  [['../CHANGELOG.md'], /unknown command or topic.* help --search WORD/s],
  [['docs/../CHANGELOG.md'], /unknown command or topic/],
  [[path.join(ROOT, 'CHANGELOG.md')], /unknown command or topic/],
  [['\u001bc'], /topic '\\u001bc'/],
  [['--search', 'no(such'], /no section contains 'no\(such'/],
  [['--search', ' '], /--search is empty/],
  [['recovery', '--search', 'disk'], /only one of a topic, --list and --search/],
] as const) {
  test(`picket help ${JSON.stringify(args)} is an error`, async () => {
    const { code, stdout, stderr } = await runPicket(['help', ...args]);
    assert.deepEqual([code, stdout], [2, '']);
    assert.match(stderr, message);
  });
}

test('--list names every page', async () => {
  const listed = (await picketOutput(['help', '--list'])).match(/^\S+(?= {2})/gm);
  const pages = filesIn('docs', '.md').map(({ name }) => name.replace(/^docs\/|\.md$/g, ''));
  assert.deepEqual(listed, pages.sort());
});

test('--search prints commands to paste, with a matching heading first', async () => {
  const [command = '', excerpt = ''] = (await sh('picket help --search DISK full')).split('\n');
  assert.match(excerpt, /^ {2}Disk full/);
  assert.match(await sh(command), /^## Disk full\n/);
  assert.match(await sh('picket help --search --min-epoch'), /backup#fencing-tokens\n.*--min-ep/);
});

test('ends quietly when its reader closes the pipe', async () => {
  // The reader has exited before the command starts.
  const line = '{ read -r _ < ready; picket help reference/mqtt; echo "exit $?" >&2; }';
  const output = await sh(`mkfifo ready; ${line} | { exec 0<&-; echo > ready; }`);
  assert.equal(output, 'exit 0\n');
});

const skip = process.platform !== 'linux' || lacksPrograms('script');

test('fits the terminal, also through a pipe', { skip }, async () => {
  const inTerminal = async (columns: number, line: string): Promise<string[]> =>
    (await sh(`script -qec 'stty cols ${columns}; ${line}' /dev/null`)).split('\r\n');
  for (const [columns, pipe, width] of [
    [60, '', 60],
    [60, '| cat', 60],
    [0, '', 80],
    [300, '', 100],
  ] as const) {
    const lines = await inTerminal(columns, `picket help recovery#replacing-a-disk ${pipe}`);
    assert.ok(lines.includes('-'.repeat(width)), `${columns} columns ${pipe}`);
  }
  const results = await inTerminal(80, 'picket help --search server');
  assert.ok(results.length <= 24);
  assert.match(results.at(-2) ?? '', /^10 of \d+ sections/);
});
