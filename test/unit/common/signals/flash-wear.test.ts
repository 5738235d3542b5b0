/** Flash wear estimates, from fake kernel files. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, it } from 'node:test';
import { type FlashDevice, readFlashDevice } from '../../../../node/common/signals/flash-device.ts';
import { FlashMonitor } from '../../../../node/common/signals/flash-monitor.ts';
import { estimateWear, formatDays } from '../../../../node/common/signals/flash-wear.ts';
import { formatBytes } from '../../../../node/core/quantities.ts';
import { OsDisk, writtenBytes } from '../../../../node/storage/log/os-disk.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const CARD: FlashDevice = {
  name: 'mmcblk0',
  isCard: true,
  sizeBytes: 32e9,
  writtenBytes: 2e9,
  lifetimeBytes: 600e9,
  usedPercent: null,
};
const DEFAULT_CONFIG = { ratedTerabytes: undefined, dailyBudgetMb: undefined };
const DAY_SECONDS = 86_400;
const HOUR_MS = 3_600_000;

describe('disk statistics', () => {
  let root: string;
  const put = (name: string, text: string): void => {
    fs.mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    fs.writeFileSync(path.join(root, name), text);
  };
  beforeEach(() => {
    root = tempDir();
    const disk = 'sys/devices/mmc0/block/mmcblk0';
    put(`${disk}/stat`, '  48 18 2543 16 1287 191 4000 331 0 154 492 54 56 313 34 397 110\n');
    put(`${disk}/size`, '62333952\n');
    put(`${disk}/device/life_time`, '0x01 0x03\n');
    put(`${disk}/mmcblk0p2/partition`, '2\n');
    put('sys/fs/ext4/mmcblk0p2/lifetime_write_kbytes', '1000\n');
    fs.mkdirSync(path.join(root, 'sys/dev/block'), { recursive: true });
    fs.symlinkSync('../../devices/mmc0/block/mmcblk0/mmcblk0p2', `${root}/sys/dev/block/179:2`);
    fs.symlinkSync('../../devices/mmc0/block/mmcblk0', `${root}/sys/dev/block/179:0`);
  });

  it('cover the whole device and the file system on its partition', () => {
    const expected = {
      name: 'mmcblk0',
      isCard: true,
      sizeBytes: 62_333_952 * 512,
      writtenBytes: 4000 * 512,
      lifetimeBytes: 1_024_000,
      usedPercent: 30,
    };
    assert.deepEqual(readFlashDevice((179 << 8) + 2, root), expected);
    const wholeDevice = { ...expected, lifetimeBytes: null };
    assert.deepEqual(
      readFlashDevice(179 << 8, root),
      wholeDevice,
      'a device without ext4 has no lifetime counter',
    );
    put('sys/devices/mmc0/block/mmcblk0/device/life_time', '0x00 0x00\n');
    assert.equal(readFlashDevice(179 << 8, root)?.usedPercent, null);
    assert.equal(readFlashDevice(40, root), null, 'the file system has no block device');
  });

  it('count the writes of this process in whole blocks', () => {
    const before = writtenBytes();
    const file = new OsDisk().openSync(path.join(root, 'file'), 'create');
    file.writeSync([new Uint8Array(2), new Uint8Array(3)], 4094);
    file.writeSync([new Uint8Array(4096)], 8192);
    file.closeSync();
    assert.equal(writtenBytes() - before, 3 * 4096);
  });
});

describe('the life of a card', () => {
  it('is its rating minus the bytes written, at the current rate', () => {
    const rated = { ...DEFAULT_CONFIG, ratedTerabytes: 1.6 };
    const estimate = estimateWear(CARD, rated, 2 * DAY_SECONDS);
    assert.deepEqual([estimate.ratedBytes, estimate.isRatingAssumed], [1.6e12, false]);
    assert.deepEqual([estimate.bytesPerDay, estimate.daysLeft], [1e9, 1000]);
    const worn = estimateWear({ ...CARD, lifetimeBytes: 2e12 }, rated, DAY_SECONDS);
    assert.equal(worn.daysLeft, 0);
  });

  it('is assumed for an unrated card, and unknown for other disks', () => {
    const card = estimateWear(CARD, DEFAULT_CONFIG, DAY_SECONDS);
    assert.deepEqual([card.ratedBytes, card.isRatingAssumed], [9.6e12, true]);
    assert.equal(card.dailyBudgetBytes, 9.6e12 / 1825);
    const other = estimateWear({ ...CARD, isCard: false }, DEFAULT_CONFIG, DAY_SECONDS);
    assert.deepEqual(
      [other.ratedBytes, other.daysLeft, other.dailyBudgetBytes],
      [null, null, null],
    );
  });

  it('is not estimated during the first hour of uptime', () => {
    const { bytesPerDay, daysLeft } = estimateWear(CARD, DEFAULT_CONFIG, 3599);
    assert.deepEqual([bytesPerDay, daysLeft], [null, null]);
  });

  it('is formatted for display', () => {
    assert.deepEqual([0, 999, 1000, 9_960_000, 1.5e12, 3e18].map(formatBytes), [
      ...['0 bytes', '999 bytes', '1.0 kB', '10.0 MB', '1.5 TB', '3000 PB'],
    ]);
    assert.deepEqual([1.2, 700, 800, 1e6].map(formatDays), [
      ...['1 day', '700 days', '2 years', 'more than 100 years'],
    ]);
  });
});

describe('the monitor', () => {
  let writtenBytes = 0;
  const start = (dailyBudgetMb?: number, device: FlashDevice | null = CARD) => {
    writtenBytes = 50e9;
    const timers = new ManualTimers();
    const log = new RecordingLog();
    const monitor = new FlashMonitor({
      config: { ...DEFAULT_CONFIG, dailyBudgetMb },
      timers,
      log,
      readDevice: () => (device === null ? null : { ...device, writtenBytes }),
      uptimeSeconds: () => DAY_SECONDS,
      processBytes: () => 30_000_000,
    });
    const cancel = monitor.start();
    return { timers, log, monitor, cancel };
  };
  const warnings = (log: RecordingLog): number =>
    log.lines.filter((line) => line.startsWith('warn')).length;

  it("gives the wear as the disk's own figure, or as the share of its rated writes", () => {
    const devices = [CARD, { ...CARD, usedPercent: 30 }, { ...CARD, isCard: false }, null];
    const percents = devices.map((device) => start(0, device).monitor.wearPercent);
    assert.deepEqual(percents, [6.3, 30, null, null]);
  });

  it('warns once a day when writes exceed the budget', () => {
    const { timers, log, cancel } = start(1000);
    assert.match(log.lines.join(), /ratedTerabytes is not set.*300 full rewrites/);
    writtenBytes += 1e9;
    timers.advance(HOUR_MS);
    assert.equal(warnings(log), 0, 'writes up to the budget cause no warning');
    writtenBytes += 1;
    timers.advance(HOUR_MS);
    timers.advance(HOUR_MS);
    assert.equal(warnings(log), 1);
    timers.advance(24 * HOUR_MS);
    timers.advance(HOUR_MS);
    assert.equal(warnings(log), 1, 'the budget resets every day');
    writtenBytes += 2e9;
    timers.advance(HOUR_MS);
    assert.equal(warnings(log), 2);
    cancel();
    assert.equal(timers.pendingCount, 0);
  });

  it('does not poll without a budget or a disk that wears out', () => {
    assert.equal(start(0).timers.pendingCount, 0);
    assert.equal(start(undefined, { ...CARD, isCard: false }).timers.pendingCount, 0);
    assert.equal(start(1000, null).timers.pendingCount, 0);
  });

  it('provides metrics', () => {
    const totals = { txns: 100, txnBytes: 1_000_000, flushes: 50, journalBytes: 200_000 };
    const gauges = Object.fromEntries(start().monitor.gauges(totals));
    assert.deepEqual(gauges, {
      avg_journal_bytes_per_txn: 2000,
      avg_journal_flushes_per_txn: 0.5,
      avg_write_amplification: 30,
      storage_written_bytes: 30_000_000,
      device_written_bytes: 50e9,
      device_lifetime_written_bytes: 600e9,
      device_life_left_days: 180,
      device_daily_budget_bytes: 9.6e12 / 1825,
    });
    const zeroTotals = { txns: 0, txnBytes: 0, flushes: 0, journalBytes: 0 };
    const withoutDevice = Object.fromEntries(start(undefined, null).monitor.gauges(zeroTotals));
    assert.deepEqual(withoutDevice, {
      avg_journal_bytes_per_txn: 0,
      avg_journal_flushes_per_txn: 0,
      avg_write_amplification: 0,
      storage_written_bytes: 30_000_000,
    });
  });
});
