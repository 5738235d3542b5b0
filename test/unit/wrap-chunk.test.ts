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
  const operators = ['=', '+=', '??=', '^=', '<<=', '/=', '%='].map((it) => `a${it}2`);
  const patterns = ['[,a]=x', '[...a]=x', '({a}=x)', '({y:[a=1]}=x)', '({...a}=x)'];
  const others = ['a++', '--a', 'for(a of x);', 'for(a in x);'];
  for (const change of [...operators, ...patterns, ...others]) {
    assert.throws(() => wrapChunk(chunk(`var a=1;function b(){${change}}`)), /export a must be/);
  }
});

test('a string or a property with the name of an export is no change', () => {
  wrapChunk(chunk('var a={};function b(){a.a=1;[a.b]=x;({a:y}=x);return" a=2"}'));
});
