import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { BROWSER_FILES } from '../../../../../node/server/admin/web-ui/browser-files.js';
import { API_ROUTES } from '../../../../../node/server/admin/web-ui/calls/routes.ts';
import { filesIn, readFile } from '../../../../helpers/repository/source-files.ts';

test('the web UI is at most 60 KB compressed, and 80 KB with the charts that load later', () => {
  const sizeOf = (files: typeof BROWSER_FILES): number =>
    files.reduce((sum, { gzip }) => sum + Buffer.byteLength(gzip, 'base64'), 0);
  const html = String(gunzipSync(Buffer.from(BROWSER_FILES[0]?.gzip ?? '', 'base64')));
  const firstBytes = sizeOf(BROWSER_FILES.filter(({ name }) => html.includes(name)));
  const allBytes = sizeOf(BROWSER_FILES);
  assert.ok(firstBytes > 10_000 && firstBytes <= 60_000, `${firstBytes} bytes at first`);
  assert.ok(allBytes > firstBytes && allBytes <= 80_000, `${allBytes} bytes in all`);
});

test('no web UI file turns a string into HTML', () => {
  const files = filesIn('node/server/admin/web-ui/browser', '.ts', '.tsx');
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
  const listed = readFile('docs/reference/http-api.md').text.match(/(?<=^- `)[A-Z]+ \w+/gm);
  assert.deepEqual(listed?.sort(), calls.sort());
});
