/** The names of backups, and which of them retention deletes. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { findExpired, nextName } from '../../../../node/tools/cli/backup/backup-names.ts';
import { Destination } from '../../../../node/tools/cli/backup/destination.ts';
import { UnfinishedFile } from '../../../../node/tools/cli/backup/unfinished-file.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const [A, B] = ['a'.repeat(16), 'b'.repeat(16)];

/** Names one backup after another. Each is an ensemble id, a zxid and the year on the clock. */
function namesOf(...backups: [id: string | null, zxid: number, year?: number][]): string[] {
  const names: string[] = [];
  for (const [ensembleId, zxid, year = 2030] of backups)
    names.push(nextName(names, { ensembleId, zxid }, new Date(Date.UTC(year, 0))));
  return names;
}

function expiredIndexes(names: readonly string[], keep: number, verified = names.at(-1)): number[] {
  return findExpired(names, verified ?? '', keep).map((name) => names.indexOf(name));
}

describe('backup retention', () => {
  it('follows the order of the backups, whatever the clock said', () => {
    const names = namesOf([A, 1, 2099], [A, 1, 2030], [A, 1, 2031], [A, 1, 1970]);
    assert.equal(names[3], `picket-000004-19700101T000000Z-${A}-0x1.backup`);
    assert.deepEqual(expiredIndexes(names, 2), [1, 0]);
    assert.deepEqual(expiredIndexes(names, 4), []);
  });

  it('keeps the backups of other and unknown ensembles', () => {
    assert.deepEqual(expiredIndexes(namesOf([A, 1], [null, 1], [B, 5], [B, 6]), 1), [2]);
    assert.deepEqual(expiredIndexes(namesOf([null, 1], [null, 2]), 1), []);
  });

  it('keeps a backup with transactions that the new one lacks', () => {
    assert.deepEqual(expiredIndexes(namesOf([A, 3], [A, 9], [A, 4]), 1), [0]);
  });

  it('ignores renamed and foreign files', () => {
    const [old = '', last = ''] = namesOf([A, 1], [A, 2]);
    assert.deepEqual(expiredIndexes([`${old}.keep`, `copy-${old}`, 'notes', last], 1), []);
  });

  it('leaves one of two backups that boards wrote at the same time', () => {
    const names = [...namesOf([A, 1, 2030]), ...namesOf([A, 1, 2031])];
    assert.deepEqual(
      names.flatMap((name) => expiredIndexes(names, 1, name)),
      [0],
    );
  });
});

it('takes the next number if another board has just used the name', (t) => {
  const destination = new Destination(tempDir(), null, false);
  // Each board lists the directory before any other has renamed its file.
  t.mock.method(fs, 'readdirSync', () => []);
  const expected = namesOf([A, 1], [A, 1], [A, 1]);
  const names = expected.map(() => {
    const file = new UnfinishedFile(destination);
    t.after(() => file.close());
    return path.basename(file.publish({ ensembleId: A, zxid: 1 }, new Date(Date.UTC(2030, 0))));
  });
  // Node.js 20's `rmSync` would keep the mock after its first call.
  t.mock.restoreAll();
  assert.deepEqual(names, expected);
});
