/** The bundler's step that moves a chunk's code into a function. */
import assert from 'node:assert/strict';
import { test } from 'node:test';

const SCRIPT = new URL('../../../scripts/wrap-chunk.js', import.meta.url);
const { wrapChunk }: { wrapChunk(text: string): string } = await import(SCRIPT.href);

const chunk = (code: string): string =>
  `const banner = 1;\nimport{posix,\nwin32 as w}from"node:\\\npath";${code}export{a,b as c};\n`;

test('a wrapped chunk keeps its imports, exports and source positions', async () => {
  const text = chunk('var a=posix.sep;\nvar b=w.sep;');
  const wrapped = wrapChunk(text);
  const module = await import(`data:text/javascript,${encodeURIComponent(wrapped)}`);
  assert.deepEqual({ ...module }, { a: '/', c: '\\' });
  const columns = (code: string) => code.split('\n', 5).map((line) => line.indexOf('.sep'));
  assert.deepEqual(columns(wrapped), columns(text));
});

test('an export that changes fails the build', () => {
  for (const change of ['a=2', 'a+=2', 'a??=2', 'a++', '--a']) {
    assert.throws(() => wrapChunk(chunk(`var a=1;function b(){${change}}`)), /export a must be/);
  }
});
