/** Contract tests for every Disk, real or simulated. */

import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { inflateRawSync } from 'node:zlib';
import { errorCode } from '../../node/core/system-error.ts';
import type { Disk, DiskFile, Done, OpenMode } from '../../node/storage/log/disk.ts';

export interface DiskUnderTest {
  readonly disk: Disk;
  /** An existing empty directory. */
  readonly root: string;
  /** Runs the submitted operations; a no-op for the real disk. */
  readonly run: () => void;
}

export function diskContract(name: string, make: () => DiskUnderTest): void {
  const check = (title: string, body: (harness: Harness) => Promise<void>): void => {
    test(`${name}: ${title}`, () => body(new Harness(make())));
  };

  check('reads back written data, with gaps and overlaps', async (harness) => {
    const file = await harness.open('a', 'create');
    await harness.done((done) => file.write([bytes('abc'), bytes(''), bytes('def')], 0, done));
    await harness.done((done) => file.write([bytes('XY')], 4, done));
    await harness.done((done) => file.write([bytes('!')], 8, done));
    await harness.done((done) => file.datasync(done));
    assert.deepEqual(text(harness.disk.readFileSync(harness.path('a'))), 'abcdXY\0\0!');
    const target = Buffer.alloc(20);
    assert.equal(await harness.read(file, target, 4), 5);
    assert.equal(text(target.subarray(0, 5)), 'XY\0\0!');
    assert.equal(await harness.read(file, target, 9), 0);
    await harness.done((done) => file.close(done));
  });

  check('moves a file into a new directory, and tells the two apart', async (harness) => {
    const { disk } = harness;
    const file = disk.openSync(harness.path('a'), 'create');
    file.writeSync([bytes('abc')], 0);
    file.closeSync();
    await harness.done((done) => disk.makeDirectory(harness.path('d'), done));
    await harness.done((done) => disk.rename(harness.path('a'), harness.path('d/b'), done));
    const [a, d, b] = ['a', 'd', 'd/b'].map((name) => disk.statSync(harness.path(name)));
    assert.deepEqual([a, d?.isDirectory, b?.isDirectory, b?.bytes], [null, true, false, 3]);
  });

  check('deflated data inflates to the original', async (harness) => {
    for (const length of [0, 1, 100_000]) {
      const input = Buffer.alloc(length, 'a znode and another one, ');
      const deflated = await harness.deflate(input);
      assert.ok(deflated.length < 100 + length / 10);
      assert.deepEqual(inflateRawSync(deflated), input);
    }
  });

  check('lists files in order, and none in a missing directory', async (harness) => {
    for (const name of ['b', 'a']) harness.disk.openSync(harness.path(name), 'create').closeSync();
    const lists: string[][] = [];
    for (const directory of [harness.root, harness.path('missing')]) {
      await harness.done((done) =>
        harness.disk.list(directory, (error, names) => {
          lists.push(names);
          done(error);
        }),
      );
    }
    assert.deepEqual(lists, [['a', 'b'], []]);
  });

  check('reports free space', async (harness) => {
    assert.ok(harness.disk.freeBytesSync(harness.root) > 0);
  });

  check('the synchronous calls behave the same', async (harness) => {
    const file = harness.disk.openSync(harness.path('a'), 'create');
    file.writeSync([bytes('abc'), bytes('def')], 2);
    file.syncSync();
    const target = Buffer.alloc(4);
    assert.equal(file.readSync(target, 0), 4);
    assert.equal(text(target), '\0\0ab');
    file.closeSync();
    assert.equal(text(harness.disk.readFileSync(harness.path('a'))), '\0\0abcdef');
  });

  check('create refuses a file that exists, the other modes one that does not', async (harness) => {
    harness.disk.openSync(harness.path('a'), 'create').closeSync();
    assert.throws(() => harness.disk.openSync(harness.path('a'), 'create'), hasErrorCode('EEXIST'));
    await assert.rejects(harness.open('a', 'create'), hasErrorCode('EEXIST'));
    assert.throws(() => harness.disk.openSync(harness.path('b'), 'read'), hasErrorCode('ENOENT'));
    await assert.rejects(harness.open('b', 'update'), hasErrorCode('ENOENT'));
    assert.throws(() => harness.disk.readFileSync(harness.path('b')), hasErrorCode('ENOENT'));
  });

  check('update keeps the existing content', async (harness) => {
    const created = harness.disk.openSync(harness.path('a'), 'create');
    created.writeSync([bytes('abc')], 0);
    created.closeSync();
    const file = harness.disk.openSync(harness.path('a'), 'update');
    file.writeSync([bytes('Z')], 1);
    file.closeSync();
    assert.equal(text(harness.disk.readFileSync(harness.path('a'))), 'aZc');
  });

  check('an uncached read returns durable and flushed writes', async (harness) => {
    const created = harness.disk.openSync(harness.path('a'), 'create');
    created.writeSync([Buffer.alloc(12_288, 'a')], 0);
    created.syncSync();
    created.closeSync();
    const file = await harness.open('a', 'durable');
    await harness.done((done) => file.write([Buffer.alloc(4096, 'b')], 4096, done));
    const content = await harness.readDirect('a', 4096, 8192);
    assert.equal(text(content), 'b'.repeat(4096) + 'a'.repeat(4096));
    file.writeSync([Buffer.alloc(4096, 'c')], 8192);
    assert.equal(
      text(harness.disk.readDirectSync(harness.path('a'), 8192, 8192)),
      'c'.repeat(4096),
    );
    await harness.done((done) => file.close(done));
    await assert.rejects(harness.open('b', 'durable'), hasErrorCode('ENOENT'));
    await assert.rejects(harness.readDirect('b', 0, 4096), hasErrorCode('ENOENT'));
  });

  check('one write accepts many small buffers', async (harness) => {
    const file = await harness.open('a', 'create');
    const buffers = Array.from({ length: 5000 }, (_, i) => bytes(`${i % 10}`));
    await harness.done((done) => file.write(buffers, 0, done));
    const content = text(harness.disk.readFileSync(harness.path('a')));
    assert.equal(content, Array.from({ length: 5000 }, (_, i) => i % 10).join(''));
    await harness.done((done) => file.close(done));
  });

  check('rename replaces, remove removes, a missing file is an error', async (harness) => {
    for (const name of ['a', 'b']) {
      const file = harness.disk.openSync(harness.path(name), 'create');
      file.writeSync([bytes(name)], 0);
      file.closeSync();
    }
    await harness.done((done) => harness.disk.rename(harness.path('a'), harness.path('b'), done));
    assert.deepEqual(harness.disk.listSync(harness.root), ['b']);
    assert.equal(text(harness.disk.readFileSync(harness.path('b'))), 'a');
    harness.disk.renameSync(harness.path('b'), harness.path('c'));
    await harness.done((done) => harness.disk.syncDirectory(harness.root, done));
    harness.disk.syncDirectorySync(harness.root);
    const removal = harness.done((done) => harness.disk.remove(harness.path('b'), done));
    await assert.rejects(removal, hasErrorCode('ENOENT'));
    await harness.done((done) => harness.disk.remove(harness.path('c'), done));
    assert.throws(() => harness.disk.removeSync(harness.path('c')), hasErrorCode('ENOENT'));
    assert.deepEqual(harness.disk.listSync(harness.root), []);
  });

  check(
    'list returns sorted files, no folders, and nothing for a missing directory',
    async (harness) => {
      harness.disk.makeDirectorySync(harness.path('folder'));
      harness.disk.makeDirectorySync(harness.path('folder'));
      for (const name of ['b', 'a', 'c'])
        harness.disk.openSync(harness.path(name), 'create').closeSync();
      assert.deepEqual(harness.disk.listSync(harness.root), ['a', 'b', 'c']);
      assert.deepEqual(harness.disk.listSync(harness.path('missing')), []);
      assert.throws(
        () => harness.disk.syncDirectorySync(harness.path('missing')),
        hasErrorCode('ENOENT'),
      );
    },
  );

  check('a completion callback never runs synchronously', async (harness) => {
    const file = await harness.open('a', 'create');
    let isSubmitting = true;
    const completed = harness.done((done) => {
      file.write([bytes('x')], 0, (error) => {
        assert.equal(isSubmitting, false);
        done(error);
      });
      isSubmitting = false;
    });
    await completed;
    await harness.done((done) => file.close(done));
  });
}

class Harness {
  readonly disk: Disk;
  readonly root: string;
  private readonly run: () => void;

  constructor(subject: DiskUnderTest) {
    this.disk = subject.disk;
    this.root = subject.root;
    this.run = subject.run;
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
      this.disk.readDirect(this.path(name), offset, length, (error, content) => {
        if (content === null) reject(error);
        else resolve(content.slice());
      });
    });
    this.run();
    return read;
  }

  async deflate(input: Uint8Array): Promise<Uint8Array> {
    const deflated = new Promise<Uint8Array>((resolve, reject) => {
      this.disk.deflate(input, (error, out) => (out === null ? reject(error) : resolve(out)));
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

function hasErrorCode(code: string): (error: unknown) => boolean {
  return (error) => errorCode(error) === code;
}
