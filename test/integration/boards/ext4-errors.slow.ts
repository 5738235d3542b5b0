/**
 * Injects errors into a real ext4 file system on a loop device backed by a test file. Needs root,
 * loop devices and e2fsprogs.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { BoardSensors } from '../../../node/common/signals/board.ts';
import { DEFAULT_FAULT_RULES } from '../../../node/common/signals/fault-rules.ts';
import { findBlockDevice } from '../../../node/common/signals/flash-device.ts';
import type { BoardState } from '../../../node/common/signals/signal.ts';
import { ManualTimers } from '../../helpers/sim/manual-clock.ts';
import { until } from '../../helpers/system/processes.ts';

const IMAGE_BYTES = 16 * 1024 * 1024;

let dir: string;
let mountPoint: string;

function succeeds(program: string, ...args: readonly string[]): boolean {
  return spawnSync(program, args, { stdio: 'ignore' }).status === 0;
}

function skipReason(): string | false {
  if (process.getuid?.() !== 0) return 'only root can mount';
  if (!succeeds('mkfs.ext4', '-V')) return 'apt-get install e2fsprogs';
  if (!fs.existsSync('/dev/loop-control')) return 'there are no loop devices';
  return false;
}

function mount(options: string): void {
  assert.ok(
    succeeds('mount', '-o', `loop,${options}`, path.join(dir, 'image'), mountPoint),
    'mount',
  );
}

function unmount(): void {
  assert.ok(succeeds('umount', mountPoint), 'umount');
}

/** Returns the kernel's name for the test's device, and asserts that it is a loop device. */
function loopDevice(): string {
  const { partition = '' } = findBlockDevice('/', fs.statSync(mountPoint).dev) ?? {};
  assert.match(partition, /^loop\d+$/);
  return partition;
}

class Fixture {
  private readonly timers = new ManualTimers();
  private readonly board: Promise<BoardSensors>;

  constructor() {
    const { dev: device } = fs.statSync(mountPoint);
    this.board = BoardSensors.open({ rules: DEFAULT_FAULT_RULES, timers: this.timers, device });
  }

  async poll(): Promise<BoardState> {
    this.timers.advance(5000);
    return await (await this.board).poll();
  }

  async readingText(): Promise<string> {
    const reading = (await this.poll()).readings.get('fileSystem');
    return reading?.state === 'known' ? reading.text : JSON.stringify(reading);
  }
}

describe('a file system with errors', { skip: skipReason() }, () => {
  beforeEach(() => {
    dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-ext4-'));
    mountPoint = path.join(dir, 'mounted');
    fs.mkdirSync(mountPoint);
    fs.writeFileSync(path.join(dir, 'image'), '');
    fs.truncateSync(path.join(dir, 'image'), IMAGE_BYTES);
    assert.ok(succeeds('mkfs.ext4', '-q', path.join(dir, 'image')));
  });
  afterEach(() => fs.rmSync(dir, { recursive: true }));

  const injectError = async (device: string): Promise<void> => {
    const sysfs = `/sys/fs/ext4/${device}`;
    fs.writeFileSync(`${sysfs}/trigger_fs_error`, 'a test');
    // With errors=continue, a kernel worker updates the count after the write has returned.
    await until('the kernel to count the error', 30_000, () => {
      return Number(fs.readFileSync(`${sysfs}/errors_count`, 'utf8')) > 0;
    });
  };

  it('is detected by the running server, and again after a restart', async () => {
    mount('errors=continue');
    try {
      const device = loopDevice();
      const fixture = new Fixture();
      assert.equal(await fixture.readingText(), `${device}, no new errors`);
      await injectError(device);
      assert.equal(await fixture.readingText(), `${device}, 1 new error`);
      await fixture.poll();
      const { findings } = await fixture.poll();
      const finding = findings.find(({ signal }) => signal === 'fileSystem');
      const reason = `the journal's file system has errors (${device}, 1 new error)`;
      assert.deepEqual([finding?.action, finding?.reason], ['observe', reason]);
      assert.equal(await new Fixture().readingText(), `${device}, 1 new error`);
    } finally {
      unmount();
    }
  });

  it('is detected as read-only', async () => {
    mount('errors=remount-ro');
    try {
      const device = loopDevice();
      const fixture = new Fixture();
      assert.equal(await fixture.readingText(), `${device}, no new errors`);
      await injectError(device);
      assert.throws(() => fs.writeFileSync(path.join(mountPoint, 'file'), 'text'), {
        code: 'EROFS',
      });
      assert.equal(await fixture.readingText(), `${device}, 1 new error, read-only`);
    } finally {
      unmount();
    }
  });
});
