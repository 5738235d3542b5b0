import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogOutput } from '../../../../node/server/runtime/log-output.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';

/** An output that takes `space` bytes and then fails with `code`. */
function createOutput(space: number, code: string) {
  const device = { space, text: '' };
  const timers = new ManualTimers();
  const write = (bytes: Uint8Array): number => {
    if (device.space === 0) throw Object.assign(new Error(code), { code });
    const count = Math.min(device.space, bytes.length);
    device.space -= count;
    device.text += Buffer.from(bytes.subarray(0, count)).toString('latin1');
    return count;
  };
  const notice = (dropped: number, cause: string): string => `${dropped} dropped: ${cause}\n`;
  return { device, timers, output: new LogOutput({ write, notice, timers }) };
}

test('a partial line is completed, and dropped lines are reported once', () => {
  const { device, timers, output } = createOutput(6, 'ENOSPC');
  for (const line of ['one\n', 'two\n', 'three\n', 'four\n']) output.write(line);
  timers.advance(5000);
  assert.equal(output.dropped, 2);
  device.space = 1000;
  timers.advance(1000);
  output.write('five\n');
  assert.equal(device.text, 'one\ntwo\n2 dropped: ENOSPC\nfive\n');
  assert.equal(output.dropped, 2);
  assert.equal(timers.pendingCount, 0);
});

test('a slow reader gets the backlog in order, and the backlog is bounded', () => {
  const { device, timers, output } = createOutput(0, 'EAGAIN');
  const lines = Array.from({ length: 100 }, (_, i) => `${String(i).padEnd(1023)}\n`);
  for (const line of lines) output.write(line);
  assert.equal(output.dropped, 36);
  device.space = 1e6;
  timers.advance(1000);
  assert.equal(device.text, `${lines.slice(0, 64).join('')}36 dropped: EAGAIN\n`);
});
