/** Contract tests for every Disk, real or simulated. */

import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { inflateRawSync } from 'node:zlib';
import { errorCode } from '../../node/core/system-error.ts';
import type { Disk, DiskFile, Done, OpenMode } from '../../node/log/disk.ts';

export interface DiskUnderTest {
  readonly disk: Disk;
  /** An existing empty directory. */
  readonly root: string;
  /** Runs the submitted operations; a no-op for the real disk. */
  readonly run: () => void;
  readonly dispose: () => void;
}

export function diskContract(name: string, make: () => DiskUnderTest): void {
  const check = (what: string, body: (on: Harness) => Promise<void>): void => {
    test(`${name}: ${what}`, async () => {
      const under = make();
      try {
        await body(new Harness(under));
      } finally {
        under.dispose();
      }
    });
  };

  check('reads back written data, with gaps and overlaps', async (on) => {
    const file = await on.open('a', 'create');
    await on.done((done) => file.write([bytes('abc'), bytes(''), bytes('def')], 0, done));
    await on.done((done) => file.write([bytes('XY')], 4, done));
    await on.done((done) => file.write([bytes('!')], 8, done));
    await on.done((done) => file.datasync(done));
    assert.deepEqual(text(on.disk.readFileSync(on.path('a'))), 'abcdXY\0\0!');
    const target = Buffer.alloc(20);
    assert.equal(await on.read(file, target, 4), 5);
    assert.equal(text(target.subarray(0, 5)), 'XY\0\0!');
    assert.equal(await on.read(file, target, 9), 0);
    await on.done((done) => file.close(done));
  });

  check('deflated data inflates to the original', async (on) => {
    for (const length of [0, 1, 100_000]) {
      const given = Buffer.alloc(length, 'a znode and another one, ');
      const deflated = await on.deflate(given);
      assert.ok(deflated.length < 100 + length / 10);
      assert.deepEqual(inflateRawSync(deflated), given);
    }
  });

  check('reports free space', async (on) => {
    assert.ok(on.disk.freeBytesSync(on.root) > 0);
  });

  check('the synchronous calls behave the same', async (on) => {
    const file = on.disk.openSync(on.path('a'), 'create');
    file.writeSync([bytes('abc'), bytes('def')], 2);
    file.syncSync();
    const target = Buffer.alloc(4);
    assert.equal(file.readSync(target, 0), 4);
    assert.equal(text(target), '\0\0ab');
    file.closeSync();
    assert.equal(text(on.disk.readFileSync(on.path('a'))), '\0\0abcdef');
  });

  check('create refuses a file that exists, the other modes one that does not', async (on) => {
    on.disk.openSync(on.path('a'), 'create').closeSync();
    assert.throws(() => on.disk.openSync(on.path('a'), 'create'), withCode('EEXIST'));
    await assert.rejects(on.open('a', 'create'), withCode('EEXIST'));
    assert.throws(() => on.disk.openSync(on.path('b'), 'read'), withCode('ENOENT'));
    await assert.rejects(on.open('b', 'update'), withCode('ENOENT'));
    assert.throws(() => on.disk.readFileSync(on.path('b')), withCode('ENOENT'));
  });

  check('update keeps the existing content', async (on) => {
    const created = on.disk.openSync(on.path('a'), 'create');
    created.writeSync([bytes('abc')], 0);
    created.closeSync();
    const file = on.disk.openSync(on.path('a'), 'update');
    file.writeSync([bytes('Z')], 1);
    file.closeSync();
    assert.equal(text(on.disk.readFileSync(on.path('a'))), 'aZc');
  });

  check('an uncached read returns durable and flushed writes', async (on) => {
    const created = on.disk.openSync(on.path('a'), 'create');
    created.writeSync([Buffer.alloc(12_288, 'a')], 0);
    created.syncSync();
    created.closeSync();
    const file = await on.open('a', 'durable');
    await on.done((done) => file.write([Buffer.alloc(4096, 'b')], 4096, done));
    const found = await on.readDirect('a', 4096, 8192);
    assert.equal(text(found), 'b'.repeat(4096) + 'a'.repeat(4096));
    file.writeSync([Buffer.alloc(4096, 'c')], 8192);
    assert.equal(text(on.disk.readDirectSync(on.path('a'), 8192, 8192)), 'c'.repeat(4096));
    await on.done((done) => file.close(done));
    await assert.rejects(on.open('b', 'durable'), withCode('ENOENT'));
    await assert.rejects(on.readDirect('b', 0, 4096), withCode('ENOENT'));
  });

  check('one write accepts many small buffers', async (on) => {
    const file = await on.open('a', 'create');
    const buffers = Array.from({ length: 5000 }, (_, i) => bytes(`${i % 10}`));
    await on.done((done) => file.write(buffers, 0, done));
    const content = text(on.disk.readFileSync(on.path('a')));
    assert.equal(content, Array.from({ length: 5000 }, (_, i) => i % 10).join(''));
    await on.done((done) => file.close(done));
  });

  check('rename replaces, remove removes, a missing file is an error', async (on) => {
    for (const name of ['a', 'b']) {
      const file = on.disk.openSync(on.path(name), 'create');
      file.writeSync([bytes(name)], 0);
      file.closeSync();
    }
    await on.done((done) => on.disk.rename(on.path('a'), on.path('b'), done));
    assert.deepEqual(on.disk.listSync(on.root), ['b']);
    assert.equal(text(on.disk.readFileSync(on.path('b'))), 'a');
    on.disk.renameSync(on.path('b'), on.path('c'));
    await on.done((done) => on.disk.syncDirectory(on.root, done));
    on.disk.syncDirectorySync(on.root);
    const gone = on.done((done) => on.disk.remove(on.path('b'), done));
    await assert.rejects(gone, withCode('ENOENT'));
    await on.done((done) => on.disk.remove(on.path('c'), done));
    assert.throws(() => on.disk.removeSync(on.path('c')), withCode('ENOENT'));
    assert.deepEqual(on.disk.listSync(on.root), []);
  });

  check(
    'list returns sorted files, no folders, and nothing for a missing directory',
    async (on) => {
      on.disk.makeDirectorySync(on.path('folder'));
      on.disk.makeDirectorySync(on.path('folder'));
      for (const name of ['b', 'a', 'c']) on.disk.openSync(on.path(name), 'create').closeSync();
      assert.deepEqual(on.disk.listSync(on.root), ['a', 'b', 'c']);
      assert.deepEqual(on.disk.listSync(on.path('missing')), []);
      assert.throws(() => on.disk.syncDirectorySync(on.path('missing')), withCode('ENOENT'));
    },
  );

  check('a completion callback never runs synchronously', async (on) => {
    const file = await on.open('a', 'create');
    let isSubmitting = true;
    const completed = on.done((done) => {
      file.write([bytes('x')], 0, (error) => {
        assert.equal(isSubmitting, false);
        done(error);
      });
      isSubmitting = false;
    });
    await completed;
    await on.done((done) => file.close(done));
  });
}

class Harness {
  readonly disk: Disk;
  readonly root: string;
  private readonly run: () => void;

  constructor(under: DiskUnderTest) {
    this.disk = under.disk;
    this.root = under.root;
    this.run = under.run;
  }

  path(name: string): string {
    return path.join(this.root, name);
  }

  async done(submit: (done: Done) => void): Promise<void> {
    const completed = new Promise<void>((resolve, reject) => {
      submit((error) => (error === null ? resolve() : reject(error)));
    });
    this.run();
    await completed;
  }

  async readDirect(name: string, offset: number, length: number): Promise<Uint8Array> {
    const read = new Promise<Uint8Array>((resolve, reject) => {
      this.disk.readDirect(this.path(name), offset, length, (error, found) => {
        if (found === null) reject(error);
        else resolve(found);
      });
    });
    this.run();
    return read;
  }

  async deflate(given: Uint8Array): Promise<Uint8Array> {
    const deflated = new Promise<Uint8Array>((resolve, reject) => {
      this.disk.deflate(given, (error, out) => (out === null ? reject(error) : resolve(out)));
    });
    this.run();
    return deflated;
  }

  async open(name: string, mode: OpenMode): Promise<DiskFile> {
    const opened = new Promise<DiskFile>((resolve, reject) => {
      this.disk.open(this.path(name), mode, (error, file) => {
        if (file === null) reject(error);
        else resolve(file);
      });
    });
    this.run();
    return opened;
  }

  async read(file: DiskFile, target: Uint8Array, offset: number): Promise<number> {
    const read = new Promise<number>((resolve, reject) => {
      file.read(target, offset, (error, n) => (error === null ? resolve(n) : reject(error)));
    });
    this.run();
    return read;
  }
}

function bytes(value: string): Uint8Array {
  return Buffer.from(value);
}

function text(value: Uint8Array): string {
  return Buffer.from(value).toString();
}

function withCode(code: string): (error: unknown) => boolean {
  return (error) => errorCode(error) === code;
}
