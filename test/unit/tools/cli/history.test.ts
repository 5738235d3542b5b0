import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { beforeEach, test } from 'node:test';
import {
  HISTORY_LINES_MAX,
  historyFile,
  loadHistory,
  saveHistory,
} from '../../../../node/tools/cli/shell/history-file.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

let dir: string;
beforeEach(() => {
  dir = tempDir();
});

test("the history file is in the user's state directory", () => {
  assert.equal(historyFile({ XDG_STATE_HOME: dir }), path.join(dir, 'picket', 'cli-history'));
  const standard = path.join(os.homedir(), '.local', 'state', 'picket', 'cli-history');
  assert.equal(historyFile({}), standard);
  assert.equal(historyFile({ XDG_STATE_HOME: 'relative' }), standard);
});

test('lines are restored in order, from a file that only its owner can read', () => {
  const file = historyFile({ XDG_STATE_HOME: dir });
  assert.deepEqual(loadHistory(file), []);
  assert.ok(saveHistory(file, ['ls /', 'get /a']));
  assert.deepEqual(loadHistory(file), ['ls /', 'get /a']);
  assert.equal(fs.statSync(file).mode & 0o777, 0o600);
  assert.deepEqual(fs.readdirSync(path.dirname(file)), ['cli-history']);
});

test('passwords and lines with a leading space are not saved', () => {
  const file = path.join(dir, 'history');
  saveHistory(file, ['addauth digest u:secret', ' ls /hidden', 'ls /', '']);
  assert.equal(fs.readFileSync(file, 'utf8'), 'ls /\n');
});

test('the history file is limited in lines and bytes', () => {
  const file = path.join(dir, 'history');
  const lines = Array.from({ length: HISTORY_LINES_MAX + 5 }, (_, i) => `get /${i}`);
  saveHistory(file, lines);
  assert.deepEqual(loadHistory(file), lines.slice(0, HISTORY_LINES_MAX));
  fs.writeFileSync(file, 'x'.repeat(2 * 1024 * 1024));
  assert.deepEqual(loadHistory(file), []);
});

test('saving to an unwritable path fails without throwing', () => {
  fs.writeFileSync(path.join(dir, 'file'), '');
  assert.equal(saveHistory(path.join(dir, 'file', 'history'), ['ls /']), false);
});
