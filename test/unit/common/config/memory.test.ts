/** Available memory, and the default limits derived from it. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { availableMemory } from '../../../../node/common/config/available-memory.ts';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { checkLimits, limitsFor } from '../../../../node/core/limits.ts';
import { defaultTreeBytes } from '../../../../node/core/memory-budget.ts';
import { readFile } from '../../../helpers/repository/source-files.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const MIB = 1024 * 1024;
const FRAME_BYTES = 0xfffff;
/** Measured memory use during a restart, excluding the tree. */
const RECOVERY_BYTES = 70 * MIB;

function memoryMib(files: Record<string, unknown>, arch = 'arm64'): number {
  const root = tempDir();
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    fs.writeFileSync(path.join(root, name), `${text}\n`);
  }
  return availableMemory({ totalBytes: 8192 * MIB, constrainedBytes: 2 ** 64, arch, root }) / MIB;
}

function loadWith(t: TestContext, mib: number, lines = '') {
  t.mock.method(process, 'constrainedMemory', () => mib * MIB);
  t.mock.method(os, 'totalmem', () => 2 ** 40);
  return loadConfig(`dataDir=/data\nclientPort=1\n${lines}`, { file: 'zoo.cfg' });
}

test('a 32-bit process cannot use all of an 8 GB board', () => {
  assert.equal(memoryMib({}), 8192);
  assert.equal(memoryMib({}, 'arm'), 2048);
});

test('the limit of a parent cgroup applies, in v1 and v2', () => {
  const v2 = {
    'proc/self/cgroup': '0::/small.slice/picket.service',
    'sys/fs/cgroup/small.slice/memory.max': 256 * MIB,
    'sys/fs/cgroup/small.slice/picket.service/memory.max': 'max',
  };
  assert.equal(memoryMib(v2), 256);
  const v1 = {
    'proc/self/cgroup': '5:cpu:/other\n4:memory:/pod/one\n0::/',
    'sys/fs/cgroup/memory/other/memory.limit_in_bytes': MIB,
    'sys/fs/cgroup/memory/pod/memory.limit_in_bytes': 128 * MIB,
    'sys/fs/cgroup/memory/pod/one/memory.limit_in_bytes': '9223372036854771712',
  };
  assert.equal(memoryMib(v1), 128);
});

test("two full trees fit in memory, as needed to receive the leader's snapshot", (t) => {
  for (const mib of [128, 256, 1024]) {
    assert.ok(RECOVERY_BYTES + 2 * loadWith(t, mib).config.treeBytesMax < mib * MIB, `${mib} MiB`);
  }
});

test('the tree, the watches and the buffers fit in memory together', (t) => {
  for (const mib of [256, 512, 830, 1024]) {
    const { treeBytesMax, watchBytesMax, memoryBytes } = loadWith(t, mib).config;
    const limits = limitsFor(FRAME_BYTES, watchBytesMax, memoryBytes);
    const clients = limits.clientOutboundTotalBytesMax + limits.clientRequestBytesMax;
    const quorumBytes = limits.unproposedBytesMax + limits.proposalBytesMax;
    const buffers = clients + quorumBytes + limits.learnerOutboundBytesMax;
    assert.ok(RECOVERY_BYTES + 1.25 * treeBytesMax + watchBytesMax + buffers < mib * MIB, `${mib}`);
  }
});

test('the limits are consistent for any memory and frame size', () => {
  for (const mib of [32, 128, 300, 1024]) {
    for (const frameBytes of [1024, FRAME_BYTES, 64 * MIB]) {
      checkLimits(limitsFor(frameBytes, MIB, mib * MIB), frameBytes);
    }
  }
});

test('by default, znodes of just over 4 KiB cannot use up the 2^19 chunks of a tree', () => {
  assert.ok(defaultTreeBytes(16_384 * MIB) / 4104 < 2 ** 19);
});

test('a configured limit above the available memory is kept, with a warning', (t) => {
  const { config, warnings } = loadWith(t, 128, 'picket.watches.bytesMax=134217728');
  assert.equal(config.watchBytesMax, 128 * MIB);
  assert.match(warnings.join(), /picket\.watches\.bytesMax.*out of memory/);
});

test('docs/reference/configuration.md lists the actual default limits', (t) => {
  const rows = readFile('docs/reference/configuration.md').text.match(/^\| \d+ MiB \|.*$/gm) ?? [];
  assert.ok(rows.length > 0);
  for (const row of rows) {
    const [mib = 0, ...documented] = (row.match(/\d+/g) ?? []).map(Number);
    const { treeBytesMax, watchBytesMax, memoryBytes } = loadWith(t, mib).config;
    const { replyBytesMax } = limitsFor(FRAME_BYTES, watchBytesMax, memoryBytes);
    const defaults = [treeBytesMax, watchBytesMax, replyBytesMax];
    assert.deepEqual(
      defaults.map((bytes) => Math.floor(bytes / MIB)),
      documented,
    );
  }
});
