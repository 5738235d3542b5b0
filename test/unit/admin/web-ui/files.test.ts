import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BROWSER_FILES } from '../../../../node/admin/web-ui/browser-files.js';
import { API_ROUTES } from '../../../../node/admin/web-ui/calls/routes.ts';
import { filesIn, readFile } from '../../../tidy/source-files.ts';

test('the whole web UI is at most 60 KB compressed', () => {
  const bytes = BROWSER_FILES.reduce((sum, { gzip }) => sum + Buffer.byteLength(gzip, 'base64'), 0);
  assert.ok(bytes > 10_000 && bytes <= 60_000, `${bytes} bytes`);
});

test('no web UI file turns a string into HTML', () => {
  const files = filesIn('node/admin/web-ui/browser', '.ts', '.tsx');
  const unsafe = files.filter(({ text }) =>
    /(inner|outer|adjacent)HTML|document\.write/i.test(text),
  );
  assert.ok(files.length > 20);
  assert.deepEqual(
    unsafe.map(({ name }) => name),
    [],
  );
});

test('the manual lists exactly the routes of the web UI API', () => {
  const calls = Object.entries(API_ROUTES).flatMap(([name, methods]) =>
    Object.keys(methods).map((method) => `${method} ${name}`),
  );
  const listed = readFile('docs/web-ui-api.md').text.match(/(?<=^\| `)[A-Z]+ \w+/gm);
  assert.deepEqual(listed?.sort(), calls.sort());
});
