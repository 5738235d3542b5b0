/** Restoring intact and damaged ZooKeeper data directories. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, it } from 'node:test';
import { gzipSync } from 'node:zlib';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { makeZxid } from '../../../../node/core/zxid.ts';
import {
  ApacheDataDamagedError,
  NotApacheDataError,
} from '../../../../node/storage/apache/errors.ts';
import { type RestoredTree, restoreApacheTree } from '../../../../node/storage/apache/restore.ts';
import { ApacheFixture, create, SESSION } from '../../../helpers/apache/apache-files.ts';
import { flipByte } from '../../../helpers/servers/server-home.ts';

const OPEN_SESSION = { type: OpCode.createSession, timeoutMs: 4000 } as const;
const SET_ACL = { type: OpCode.setAcl, aversion: 1 } as const;

let fixture: ApacheFixture;

function restore(mustMatchDigests = true, dataDir = fixture.dataDir): Promise<RestoredTree> {
  return restoreApacheTree({ dataDir, mustMatchDigests, onProgress: () => {} });
}

/** Asserts that the restored tree equals the fixture's, up to the last transaction. */
async function assertRestored(): Promise<RestoredTree> {
  const restored = await restore();
  assert.equal(restored.tree.lastZxid, fixture.tree.lastZxid);
  assert.equal(restored.tree.digest.text, fixture.tree.digest.text);
  return restored;
}

function isDamageError(message: RegExp): (error: unknown) => boolean {
  return (error) => error instanceof ApacheDataDamagedError && message.test(error.message);
}

describe('restoring a ZooKeeper data directory', () => {
  beforeEach(() => {
    fixture = new ApacheFixture();
  });

  it('loads the newest snapshot and replays the log after it', async () => {
    fixture.write(OPEN_SESSION, create('/a'), create('/a/e', 'mine', true));
    fixture.snapshot();
    fixture.write(create('/b'), { type: OpCode.delete, path: '/a/e' });
    fixture.pad(3_000_000);
    fs.writeFileSync(path.join(fixture.dataDir, 'myid'), '3\n');
    const restored = await assertRestored();
    assert.equal(restored.transactions, 2);
    assert.equal(
      restored.digestsMatched,
      3,
      "the snapshot's digest and both transaction digests match",
    );
    assert.deepEqual([...restored.tree.sessions.entries()], [[SESSION, 4000]]);
    const { sid, acceptedEpoch, currentEpoch, warnings } = restored;
    assert.deepEqual(
      { sid, acceptedEpoch, currentEpoch },
      { sid: 3, acceptedEpoch: 0, currentEpoch: 0 },
    );
    assert.deepEqual(warnings, []);
  });

  it('returns epochs that are never below that of the last transaction', async () => {
    fixture.writeAt(makeZxid(4, 1), create('/a'));
    fs.writeFileSync(path.join(fixture.files, 'currentEpoch'), '3');
    fs.writeFileSync(path.join(fixture.files, 'acceptedEpoch'), '6\n');
    const { acceptedEpoch, currentEpoch } = await restore();
    assert.deepEqual({ acceptedEpoch, currentEpoch }, { acceptedEpoch: 6, currentEpoch: 4 });
    fs.writeFileSync(path.join(fixture.files, 'acceptedEpoch'), 'six');
    await assert.rejects(restore(), isDamageError(/acceptedEpoch does not contain an epoch/));
  });

  it('accepts the version-2 path and a separate log directory', async () => {
    fixture.write(create('/a'));
    const dataLogDir = path.join(fixture.dataDir, 'logs');
    fs.mkdirSync(path.join(dataLogDir, 'version-2'), { recursive: true });
    fs.renameSync(fixture.logFile, path.join(dataLogDir, 'version-2/log.1'));
    const options = { dataDir: fixture.files, mustMatchDigests: true, onProgress: () => {} };
    const { tree } = await restoreApacheTree({ ...options, dataLogDir });
    assert.ok(tree.get('/a') !== undefined);
  });

  it('accepts a directory with the files but no version-2', async () => {
    fixture.write(create('/a'));
    const backup = path.join(fixture.dataDir, 'backup');
    fs.renameSync(fixture.files, backup);
    const { tree } = await restore(true, backup);
    assert.equal(tree.digest.text, fixture.tree.digest.text);
  });

  it('keeps everything before a torn last record, wherever it is torn', async () => {
    fixture.write(create('/a'), create('/b'));
    const { logFile } = fixture;
    const intactBytes = fs.statSync(logFile).size;
    fixture.write(create('/torn'));
    const original = fs.readFileSync(logFile);
    for (let length = intactBytes + 1; length < original.length; length += 1) {
      fs.writeFileSync(logFile, Buffer.concat([original.subarray(0, length), Buffer.alloc(100)]));
      const { tree, warnings } = await restore();
      assert.equal(tree.lastZxid, 2, `cut at byte ${length} of ${original.length}`);
      // A torn record that contains only zeros is indistinguishable from padding.
      const isDetectable = original.subarray(intactBytes, length).some((byte) => byte !== 0);
      assert.equal(warnings.length, isDetectable ? 1 : 0);
    }
  });

  it('refuses a log that is damaged before its end, and reports the offset', async () => {
    fixture.write(create('/a'), create('/b'), create('/c'));
    const bytes = fs.readFileSync(fixture.logFile);
    flipByte(fixture.logFile, bytes.indexOf('/b'));
    await assert.rejects(
      restore(),
      isDamageError(/log\.1 is damaged at byte \d+.*zkTxnLogToolkit/),
    );
  });

  it('continues in a new log that reuses the zxid of a torn record', async () => {
    fixture.write(create('/a'), create('/b'));
    const file = fixture.logFile;
    const size = fs.statSync(file).size;
    fixture.snapshot();
    fixture.write(create('/c'));
    fs.rmSync(path.join(fixture.files, 'snapshot.2'));
    fs.appendFileSync(file, Buffer.from('000000001234567800', 'hex'));
    assert.ok(fs.statSync(file).size > size);
    assert.equal((await assertRestored()).warnings.length, 1);
  });

  it('accepts an empty last log with a warning', async () => {
    fixture.write(create('/a'), create('/b'));
    const empty = path.join(fixture.files, 'log.3');
    for (const bytes of [0, 5000]) {
      fs.writeFileSync(empty, Buffer.alloc(bytes));
      const { warnings } = await assertRestored();
      assert.equal(warnings.length, 1, `${bytes} bytes`);
      assert.match(warnings.join(), /log\.3 contains no transactions.*after zxid 0x2\b/);
    }
  });

  it('falls back to the previous snapshot if the newest is damaged', async () => {
    fixture.write(create('/a'));
    const older = fixture.snapshot();
    fixture.write(create('/b'));
    const newer = fixture.snapshot();
    fixture.write(create('/c'));
    flipByte(newer, 100);
    const restored = await assertRestored();
    assert.equal(restored.snapshot, older);
    assert.match(restored.warnings.join(), /snapshot\.2 is damaged.*using the previous snapshot/);
    flipByte(older, 100);
    fs.truncateSync(path.join(fixture.files, 'snapshot.0'), 50);
    const replayed = await assertRestored();
    assert.equal(replayed.snapshot, null, 'the log is complete');
    assert.match(replayed.warnings.join(), /snapshot\.0 is damaged.*using the complete log/);
    fs.rmSync(path.join(fixture.files, 'log.1'));
    await assert.rejects(restore(), isDamageError(/no valid snapshot(\n.*snapshot\.\d.*){3}/));
  });

  it('refuses a gap between two logs', async () => {
    fixture.write(create('/a')).snapshot();
    fixture.write(create('/b'));
    const middle = fixture.logFile;
    fixture.snapshot();
    fixture.write(create('/c'));
    fs.rmSync(middle);
    fs.rmSync(path.join(fixture.files, 'snapshot.2'));
    await assert.rejects(restore(), isDamageError(/transactions between 0x1 and 0x3 are missing/));
  });

  it('refuses a digest mismatch unless digests are ignored', async () => {
    fixture.write(create('/a'));
    const other = new ApacheFixture();
    other.write(create('/b', 'not what the others have'));
    fs.copyFileSync(other.snapshot(), path.join(fixture.files, 'snapshot.1'));
    fixture.write(create('/c'));
    await assert.rejects(
      restore(),
      isDamageError(
        /differs from the logged digests.*zxid 0x2: its digest is \w{16}, .* logged \w{16}.*--ign/,
      ),
    );
    const { warnings } = await restore(false);
    assert.match(warnings.join(), /differs from the logged digests/);
  });

  it('refuses logs that end before the snapshot was complete', async () => {
    fixture.write(create('/a'), create('/b'));
    const file = fixture.snapshot();
    fs.rmSync(path.join(fixture.files, 'log.1'));
    // Simulate a snapshot that was started at 0x1 and completed at 0x2.
    fs.renameSync(file, path.join(fixture.files, 'snapshot.1'));
    await assert.rejects(
      restore(),
      isDamageError(/changes up to 0x2, but the logs end at 0x1.*--log-dir/),
    );
  });

  it('deletes the ephemerals of closed sessions, as ZooKeeper does at startup', async () => {
    fixture.write(create('/a'), create('/a/e', '', true));
    const { tree, warnings } = await restore();
    assert.equal(tree.get('/a/e'), undefined);
    assert.match(
      warnings.join(),
      /session 0x100000000000007 was closed: deleted its ephemerals \(1\)/,
    );
  });

  it('warns about ACLs with unsupported schemes or other digest algorithms', async () => {
    const acl = (scheme: string, id: string) => [{ perms: 31, id: { scheme, id } }];
    const supportedAcl = [
      ...acl('digest', 'ann:4CwTK01Cpcq3wARRnmeuNO3K/U8='),
      ...acl('ip', '10.0.0.1'),
    ];
    fixture.write(create('/a'), { ...SET_ACL, path: '/a', acl: supportedAcl });
    assert.deepEqual((await restore()).warnings, []);
    const sha256 = acl('digest', 'ann:qD91EIkhWo8Z3m/lZycYPqlrg8F7+yDmBD1zYTjhBXM=');
    fixture.write(create('/b'), { ...SET_ACL, path: '/b', acl: sha256 });
    fixture.write(create('/c'), { ...SET_ACL, path: '/c', acl: acl('sasl', 'ann') });
    fixture.write(create('/d'), { ...SET_ACL, path: '/d', acl: acl('ldap', 'ann') });
    assert.deepEqual((await restore()).warnings, [
      'some ACLs use sasl: set picket.sasl.jaasFile (Kerberos is not supported)',
      'some ACLs use ldap: Picket cannot authenticate clients with these schemes',
      'some digest ids do not use SHA-1: set DigestAuthenticationProvider.digestAlg ' +
        'to the value that ZooKeeper used',
    ]);
  });

  it('refuses a directory that a server is writing to, and reports the pid', async () => {
    fixture.write(create('/a'));
    for (const mode of ['r', 'a']) {
      const descriptor = fs.openSync(fixture.logFile, mode);
      const holder = spawn('sleep', ['60'], { stdio: [descriptor] });
      fs.closeSync(descriptor);
      try {
        await once(holder, 'spawn');
        const message = new RegExp(`process ${holder.pid} is still writing to .*Stop that server`);
        if (mode === 'r') await assertRestored();
        else await assert.rejects(restore(), message);
      } finally {
        holder.kill('SIGKILL');
        await once(holder, 'exit');
      }
    }
    await assertRestored();
  });

  it('reads gzip-compressed snapshots', async () => {
    fixture.write(create('/a'));
    const file = fixture.snapshot();
    const packed = gzipSync(fs.readFileSync(file));
    fs.writeFileSync(`${file}.gz`, packed);
    fs.rmSync(file);
    assert.equal((await assertRestored()).snapshot, `${file}.gz`);
    fs.writeFileSync(`${file}.gz`, packed.subarray(0, -20));
    assert.equal((await assertRestored()).snapshot, path.join(fixture.files, 'snapshot.0'));
  });
});

describe('a directory without ZooKeeper data', () => {
  it('is refused with a message that explains what is expected', async () => {
    fixture = new ApacheFixture();
    for (const name of fs.readdirSync(fixture.files)) fs.rmSync(path.join(fixture.files, name));
    const assertRejected = (directory: string, message: RegExp): Promise<void> =>
      assert.rejects(restore(true, directory), (error) => {
        return error instanceof NotApacheDataError && message.test(error.message);
      });
    await assertRejected(fixture.dataDir, /no ZooKeeper snapshot or log.*zoo\.cfg/);
    fs.rmdirSync(fixture.files);
    await assertRejected(fixture.dataDir, /has no version-2/);
    await assertRejected(path.join(fixture.dataDir, 'none'), /none does not exist/);
    fs.mkdirSync(fixture.files);
    fs.writeFileSync(path.join(fixture.files, 'log.1'), 'text that somebody put here');
    await assertRejected(fixture.dataDir, /does not have a ZooKeeper log header/);
  });
});
