/** The text of `picket dump`, and how `picket apply` reads a file. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { Prng } from '../../../../../node/core/prng.ts';
import { formatEntry, sortPaths } from '../../../../../node/tools/cli/dump/dump-format.ts';
import { readWantedFile } from '../../../../../node/tools/cli/dump/wanted-file.ts';
import { Progress } from '../../../../../node/tools/management/command/progress.ts';
import { seedOfCommit } from '../../../../helpers/runner/seeds.ts';
import { tempDir } from '../../../../helpers/system/temp-dir.ts';
import { randomSubtree, SAVED_FORMS } from '../../../../helpers/tree/random-subtree.ts';

const file = path.join(tempDir(), 'dump.yaml');
const SUBJECT_ACL = [{ perms: 0, id: { scheme: 'x509', id: 'CN=app,O=Example' } }];

function read(content: string | Buffer, root = '/r') {
  fs.writeFileSync(file, content);
  return readWantedFile(file, root, new Progress());
}

const seed = Number(seedOfCommit());
test(`any name and value survives any editor (seed ${seed})`, async () => {
  const prng = new Prng(seed);
  for (const [form, save] of Object.entries(SAVED_FORMS)) {
    for (let round = 0; round < 100; round += 1) {
      const znodes = randomSubtree(prng, 12);
      const acl = round % 4 === 0 ? SUBJECT_ACL : undefined;
      const text = sortPaths(znodes.keys())
        .map((it) => formatEntry(it, { data: znodes.get(it) ?? null, acl, isEphemeral: false }))
        .join('');
      assert.doesNotMatch(text, /(?![\n\t])[\p{Cc}\p{Cf}]/u);
      const entries = [...(await read(save(text))).entries.values()];
      const context = `saved ${form}:\n${text}`;
      assert.deepEqual(new Map(entries.map((it) => [it.path.slice(3), it.data])), znodes, context);
      for (const entry of entries) assert.deepEqual(entry.acl, acl, context);
    }
  }
});

test('a value has the plainest style that keeps it', () => {
  const values = ['007', 'no', '', '-2 mm', '{"a":1}', '#fff', 'a\n\n b\n', 'a\nb', 'a\r\n', 'a '];
  const format = (value: string, index: number) =>
    formatEntry(`v${index}`, { data: Buffer.from(value), acl: undefined, isEphemeral: false });
  const text = values.map(format).join('');
  assert.equal(
    text,
    `v0: 007\nv1: no\nv2: ""\nv3: -2 mm\nv4: '{"a":1}'\nv5: "#fff"\nv6: |\n  a\n\n   b\n` +
      'v7: |-\n  a\n  b\nv8: "a\\r\\n"\nv9: "a "\n',
  );
  assert.deepEqual(Object.values(parse(text, { schema: 'failsafe' })), values);
  assert.deepEqual(sortPaths(['a-b', 'a/b', 'B', 'a']), ['B', 'a', 'a/b', 'a-b']);
});

test('a file may have comments and any order, and omit parents', async () => {
  const text = '# Gr\xfcn\n---\nb/c/d: 1 # one\n\n# two\nb: 2\ns: !skip\ne:\n  ephemeral: true\n';
  const { entries, skipped } = await read(Buffer.from(text, 'latin1'));
  assert.deepEqual(
    [...entries.values()].map((it) => `${it.path} ${it.data}`),
    ['/r undefined', '/r/b 2', '/r/b/c undefined', '/r/b/c/d 1'],
  );
  assert.deepEqual([...skipped], ['/r/s']);
});

test('a mistake is refused with its line and a remedy', async () => {
  const mistakes: [string, RegExp][] = [
    ['color: #fff', /2: the value is missing; write ""/],
    ['a: 2', /2: \/r\/a is already on line 1; remove/],
    ['b: {"x": 1}', /2: .* put the value in 'single quotes'/],
    ['b: &x y', /2: .* 'single quotes'/],
    ['b: !important', /2: .* 'single quotes'/],
    ['b: "open\nc: 1', /2: invalid YAML/],
    ['b: "C:\\dir"', /2: invalid YAML .* 'single quotes'/],
    ['b:\n  speed: 3', /3: only data, acl and ephemeral can be indented/],
    ['b:\n\tdata: 3', /3: .* indent with spaces/],
    ['b:\n  data: 1\n\xa0\xa0acl: x', /4: the path has an invisible character/],
    ['b=1\n'.repeat(200_000), /100003: the subtree exceeds/],
    ['b=1', /2: write each znode as/],
    ['b: 1\n---\nc: 1', /3: write each znode as/],
    ['/b: 1', /2: paths are relative to \/r; write "b"/],
    ['/r/b/c: 1', /2: paths are relative to \/r; write "b\/c"/],
    ['b: pass #1word', /2: # starts a comment; put the value in/],
    ['b: 30\n  c/d 5', /2: the value runs on into the next line/],
    ['b: |\n\tx', /3: .* indent with spaces/],
    ['<<<<<<< HEAD\nb: 1\n=======\nb: 2\n>>>>>>> main', /2: .* merge conflict/],
    ['../b: 1', /2: the path contains a relative name/],
    ['b: !!binary AP8', /2: the value is not valid base64/],
    ['b: "\\ud800"', /2: .* half of a pair/],
    ['b:\n  acl:\n    - world:anyone:r\n    - world:anyone:q', /5: the ACL entry is not valid/],
    ['b: !skip\nb/c: 1', /3: \/r\/b is skipped or ephemeral/],
    [`b: ${'['.repeat(1_000_000)}`, /2: this entry is too long/],
    [`b: ${'['.repeat(20_000)}`, /2: invalid YAML/],
    [`? ${'b/'.repeat(8000)}b\n: 1`, /2: the subtree exceeds/],
  ];
  for (const [text, message] of mistakes) {
    const pattern = new RegExp(`dump.yaml, line ${message.source}.*Nothing was changed$`);
    await assert.rejects(read(`a: 1\n${text}\n`), pattern);
  }
  await assert.rejects(read('zookeeper/quota: 1\n', '/'), /line 1: \/zookeeper belongs to/);
  for (const text of ['# nothing\n', '.: !skip\n']) await assert.rejects(read(text), /no znodes/);
  await assert.rejects(read(Buffer.from('a: |\n  #\xfc\n', 'latin1')), /not UTF-8 on line 2/);
});

test('a mistake in an export has its line too', async () => {
  const exported = (line: string) =>
    `{"znodes": [\n{"path":"","text":"\\"path\\":"},\n${line}\n]}\n`;
  for (const [line, message] of [
    ['{"path":"a","data":"1"}', /line 3: znodes\[1\] must be an object with only the keys/],
    ['{"path":"a","text":no}', /line 3: invalid JSON/],
    ['{"path":"a" "text":""}', /line 3: invalid JSON/],
    ['{"path":"a"},', /line 4: invalid JSON/],
  ] as const)
    await assert.rejects(read(exported(line)), message);
});
