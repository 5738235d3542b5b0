/**
 * An incomplete ZooKeeper data directory is always rejected. A complete one is accepted, even
 * without a snapshot.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, it } from 'node:test';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import {
  ApacheDataDamagedError,
  ApacheDataMissingError,
} from '../../../../node/storage/apache/errors.ts';
import {
  type RestoredTree,
  type RestoreOptions,
  restoreApacheTree,
} from '../../../../node/storage/apache/restore.ts';
import { ApacheFixture, create, TIME_MS } from '../../../helpers/apache/apache-files.ts';
import { flipByte } from '../../../helpers/servers/server-home.ts';

let fixture: ApacheFixture;

function restore(options: Partial<RestoreOptions> = {}): Promise<RestoredTree> {
  const { dataDir } = fixture;
  return restoreApacheTree({ dataDir, mustMatchDigests: true, onProgress: () => {}, ...options });
}

async function assertMissing(
  missing: 'log' | 'snapshot',
  message: RegExp,
  options: Partial<RestoreOptions> = {},
): Promise<void> {
  await assert.rejects(restore(options), (error) => {
    assert.ok(error instanceof ApacheDataMissingError, `${error}`);
    assert.equal(error.missing, missing);
    assert.match(error.message, message);
    return true;
  });
}

function filePath(name: string): string {
  return path.join(fixture.files, name);
}

function setTime(name: string, timeMs: number): void {
  fs.utimesSync(name === '.' ? fixture.files : filePath(name), timeMs / 1000, timeMs / 1000);
}

/** Sets up the files as they are after an election that no write followed. */
function enterEpochWithoutWrites(epoch: number): void {
  fs.writeFileSync(filePath('currentEpoch'), String(epoch));
  for (const name of fs.readdirSync(fixture.files)) setTime(name, TIME_MS);
  setTime('currentEpoch', TIME_MS + 60_000);
  setTime('.', TIME_MS + 60_100);
}

describe('a missing log', () => {
  beforeEach(() => {
    fixture = new ApacheFixture();
  });

  it('is detected when there are only snapshots, unless --log-is-complete is set', async () => {
    fixture.write(create('/a')).snapshot();
    fs.rmSync(filePath('log.1'));
    const message = /version-2 contains no log: .* after 0x1 would be missing.*--log-is-complete/;
    await assertMissing('log', message);
    await assertMissing('log', message, { dataLogDir: fixture.dataDir });
    assert.equal((await restore({ isLogComplete: true })).tree.lastZxid, 1);
  });

  it('is accepted for a server that never wrote, if the log directory is known', async () => {
    await assertMissing('log', /contains no log: .* after 0x0/);
    assert.equal((await restore({ dataLogDir: fixture.dataDir })).tree.lastZxid, 0);
    fs.writeFileSync(filePath('currentEpoch'), '1');
    await assertMissing('log', /contains no log/, { dataLogDir: fixture.dataDir });
  });

  it('is detected when a snapshot is newer than the last log', async () => {
    fixture.write(create('/a')).snapshot();
    fixture.write(create('/b')).snapshot();
    fs.rmSync(filePath('log.2'));
    await assertMissing('log', /log ends at 0x1, but .*snapshot\.2 shows .* reached 0x2/);
    assert.equal((await restore({ isLogComplete: true })).tree.lastZxid, 2);
  });

  it('is detected when only a damaged snapshot had its transactions', async () => {
    fixture.write(create('/a')).snapshot();
    fixture.write(create('/b'));
    flipByte(fixture.snapshot(), 100);
    fs.rmSync(filePath('log.2'));
    await assertMissing(
      'log',
      /log ends at 0x1, but the damaged snapshot .*snapshot\.2 reached 0x2/,
    );
  });

  it('is detected when the server reached a later epoch, unless that epoch had no writes', async () => {
    fixture.writeAt(makeZxid(1, 1), create('/a'));
    fs.writeFileSync(filePath('currentEpoch'), '2');
    const log = path.basename(fixture.logFile);
    const laterEpochMessage =
      /log ends at 0x100000001, but .*currentEpoch shows .* reached epoch 2/;
    await assertMissing('log', laterEpochMessage);
    enterEpochWithoutWrites(2);
    assert.equal((await restore()).currentEpoch, 2);
    // A later log was created in the directory and is now missing.
    setTime('.', TIME_MS + 120_000);
    await assertMissing('log', laterEpochMessage);
    enterEpochWithoutWrites(2);
    // The timestamp shows that this is a copy, which may be incomplete.
    setTime(log, TIME_MS + 50_000);
    await assertMissing('log', laterEpochMessage);
  });

  it('is assumed if a log without digests ends early, unless dataLogDir is given', async () => {
    fixture = new ApacheFixture(false);
    fixture.writeAt(makeZxid(1, 1), create('/a'));
    enterEpochWithoutWrites(2);
    await assertMissing('log', /epoch 2/);
    assert.equal((await restore({ dataLogDir: fixture.dataDir })).currentEpoch, 2);
  });
});

describe('a log without a snapshot', () => {
  beforeEach(() => {
    fixture = new ApacheFixture();
    fs.rmSync(filePath('snapshot.0'));
  });

  it('is replayed if it starts with the first transaction', async () => {
    fixture.write(create('/a'), create('/a/b'), { type: OpCode.delete, path: '/a/b' });
    const { tree, snapshot, transactions, digestsMatched } = await restore();
    assert.deepEqual([snapshot, transactions, digestsMatched], [null, 3, 3]);
    assert.equal(tree.digest.text, fixture.tree.digest.text);
  });

  it('is refused with a missing snapshot error if it starts later', async () => {
    fixture.write(create('/a'));
    fs.rmSync(fixture.snapshot());
    fixture.write(create('/b'));
    fs.rmSync(filePath('log.1'));
    await assertMissing('snapshot', /there is no snapshot, and the log starts at 0x2/);
    await assertMissing('snapshot', /starts at 0x2/, { isLogComplete: true });
  });

  it('is validated by its digests if it starts in a later epoch', async () => {
    fixture.writeAt(makeZxid(3, 1), create('/a'));
    assert.equal((await restore()).tree.lastZxid, makeZxid(3, 1));
    fixture = new ApacheFixture(false);
    fs.rmSync(filePath('snapshot.0'));
    fixture.writeAt(makeZxid(3, 1), create('/a'));
    await assertMissing('snapshot', /starts at 0x300000001/);
    assert.equal((await restore({ isLogComplete: true })).tree.lastZxid, makeZxid(3, 1));
  });

  it('must apply cleanly, even without digests', async () => {
    fixture = new ApacheFixture(false);
    fixture.writeAt(makeZxid(1, 1), create('/a'));
    fs.rmSync(fixture.snapshot());
    fixture.writeAt(makeZxid(2, 1), create('/a/b'));
    fs.rmSync(filePath('log.100000001'));
    fs.rmSync(filePath('snapshot.0'));
    await assert.rejects(restore({ isLogComplete: true }), (error) => {
      return (
        error instanceof ApacheDataDamagedError && /does not apply to the tree/.test(error.message)
      );
    });
  });
});
