/** Compares the other lists of a data directory's entries with log/layout.ts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as layout from '../../../../node/storage/log/layout.ts';
import { PYTHON_SKIP_REASON, runWithPeerData } from '../../../helpers/commands/ansible.ts';
import { rowsOf } from '../../../helpers/repository/pages.ts';
import { readFile } from '../../../helpers/repository/source-files.ts';

const NAMES = Object.values(layout)
  .filter((it) => typeof it === 'string' && it !== layout.VERSION_DIRECTORY)
  .sort();

test('the manual lists every entry of a data directory', () => {
  const paths = rowsOf(readFile('docs/reference/storage.md').text, 'Path').map(([cell]) => cell);
  const names = paths.join(', ').replace(/`|data(Log)?Dir\/|\.N\b/g, '');
  assert.deepEqual(names.split(', ').sort(), NAMES);
});

test('the playbooks know every entry of a data directory', {
  skip: PYTHON_SKIP_REASON,
}, async () => {
  const output = await runWithPeerData('print(ASIDE, *NAMES)');
  assert.deepEqual(output.replaceAll('*', '').trim().split(' ').sort(), NAMES);
});
