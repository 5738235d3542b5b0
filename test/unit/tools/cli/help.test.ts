/** How `picket help` formats the manual. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { listPages, readSections } from '../../../../node/tools/cli/help/manual.ts';
import { formatSection } from '../../../../node/tools/cli/help/terminal-text.ts';
import { findTopic } from '../../../../node/tools/cli/help/topics.ts';
import { blocksOf, proseOf } from '../../../helpers/repository/pages.ts';
import { readFile } from '../../../helpers/repository/source-files.ts';

const WIDTH = 40;
const RULE = '-'.repeat(WIDTH);
const CODE_BLOCK = new RegExp(`^${RULE}\\n([^]*?)^${RULE}$`, 'gm');
const PAGES = listPages().map((page) => ({
  source: readFile(`docs/${page}.md`),
  output: readSections(page)
    .map((it) => formatSection(it, WIDTH))
    .join(''),
}));

test('formats lists, emphasis, links, code and tables', () => {
  const markdown = `## A \`b\`

1. **First** run \`picket status --server *:2181 **\`, for 2*T*/3. See
   [the \`[x]\` page](../use/mqtt.md#y) or [here](#z).

   \`\`\`sh not run: a reason
   if true; then
     echo 'a line that is too long for the terminal'
   fi
   \`\`\`

| Key | Value |
|---|---|
| \`a\\|b\` | 1 |

| | Meaning | Note |
|---|---|---|
| long | a cell that needs more than one line | |
`;
  const expected = `## A \`b\`

1. First run
   \`picket status --server *:2181 **\`,
   for 2T/3. See the \`[x]\` page
   [picket help use/mqtt#y] or here
   [picket help operate/tls#z].

${RULE}
if true; then
  echo 'a line that is too long for the terminal'
fi
${RULE}

  Key    Value
  ---    -----
  \`a|b\`  1

- long
  Meaning: a cell that needs more than
    one line
`;
  const section = { topic: 'operate/tls#a-b', heading: '', level: 2, markdown };
  assert.equal(formatSection(section, WIDTH), expected);
});

test('every page keeps its code blocks exactly, and all its words', () => {
  assert.ok(PAGES.length > 50);
  for (const { source, output } of PAGES) {
    assert.deepEqual(
      Array.from(output.matchAll(CODE_BLOCK), ([, code]) => code),
      blocksOf(source).map(({ text }) => text),
      source.name,
    );
    const wordsOf = (text: string): string[] => text.match(/[a-z]{2,}|\d+/gi) ?? [];
    const printed = new Set(wordsOf(output));
    const prose = proseOf(source.text).replace(/\]\(\S+?\)|<!--.*/g, ' ');
    const lost = wordsOf(prose).filter((it) => !printed.has(it));
    assert.deepEqual(lost, [], source.name);
  }
});

test('no page shows markup, or a long line that could be wrapped', () => {
  for (const { source, output } of PAGES) {
    for (const line of output.replace(CODE_BLOCK, '').split('\n')) {
      const text = line.replace(/`[^`]+`|\[(?:picket help |\/).*?\]/g, 'x');
      assert.doesNotMatch(text, /`|\]\(|\*\*|\*\w+\*|<!--|^\|/, `${source.name}: ${line}`);
      if (line.length > WIDTH) assert.match(text, /^ *(?:- |\d+\. )?\S+$/, source.name);
    }
  }
});

test('every link becomes a topic or the path of a file', () => {
  const text = PAGES.map(({ output }) => output.replace(CODE_BLOCK, '')).join('');
  const topics = new Set(text.match(/(?<=\[picket help )[^\]]+/g));
  const files = text.match(/(?<=\s\[)\/[^\]]+/g) ?? [];
  assert.ok(topics.size > 100 && files.length > 10);
  for (const topic of topics) assert.equal(findTopic([topic], [])[0]?.topic, topic);
  for (const file of files) assert.ok(fs.existsSync(file), file);
});

test('no two sections have the same topic', () => {
  const topics = listPages().flatMap((page) => readSections(page).map(({ topic }) => topic));
  const repeated = topics.filter((it, index) => topics.indexOf(it) !== index);
  assert.deepEqual(repeated, []);
});
