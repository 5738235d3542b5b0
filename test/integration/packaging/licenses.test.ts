/** The licenses of the bundled packages. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readFile } from '../../helpers/repository/source-files.ts';

test("LICENSES.txt has the packages whose notices MQTT.js's browser file carries", () => {
  const [, notices = ''] = readFile('node_modules/mqtt/dist/mqtt.esm.js').text.split('/*! Bundled');
  const names = notices.match(/^(?:@[\w-]+\/)?[\w-]+(?=\/)/gm) ?? [];
  assert.ok(names.length > 0);
  const { text } = readFile('dist/node/LICENSES.txt');
  for (const name of names) assert.ok(text.includes(`\n${name} `), name);
});
