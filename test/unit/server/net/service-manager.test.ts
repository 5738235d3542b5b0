/** Notifications sent to systemd. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ServiceManager } from '../../../../node/server/net/local/service-manager.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { NotifySocket, notifySkipReason } from '../../../helpers/system/notify-socket.ts';
import { eventually } from '../../../helpers/system/processes.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

const skip = notifySkipReason() ?? false;

test('an unhealthy process stops sending watchdog heartbeats', { skip }, async () => {
  const socket = await NotifySocket.listen();
  const timers = new ManualTimers();
  const env = { ...process.env, ...socket.environment(3000) };
  const manager = ServiceManager.open(new RecordingLog(), env);
  let isHealthy = true;
  manager?.startWatchdog(timers, () => isHealthy);
  await socket.listener.waitFor(/WATCHDOG=1/);
  timers.advance(1000);
  await socket.listener.waitFor(/WATCHDOG=1/);
  isHealthy = false;
  timers.advance(1000);
  manager?.notifyStopping();
  await socket.listener.waitFor(/STOPPING=1/);
  assert.equal(socket.listener.output.split('WATCHDOG=1').length - 1, 2);
  assert.equal(timers.pendingCount, 0);
  await socket.close();
});

test('nothing is sent if systemd did not start the process', () => {
  assert.equal(ServiceManager.open(new RecordingLog(), {}), null);
});

test('a missing systemd-notify is reported', { skip }, async () => {
  const log = new RecordingLog();
  ServiceManager.open(log, { PATH: '/bin/none', NOTIFY_SOCKET: '/none' });
  await eventually('the message', () => log.count(/install systemd-notify/) === 1);
});

test('a status is one short line, sent once, and the first exit reason is kept', {
  skip,
}, async (t) => {
  const socket = await NotifySocket.listen();
  t.after(() => socket.close());
  const log = new RecordingLog();
  const manager = ServiceManager.open(log, { ...process.env, ...socket.environment(0) });
  for (const text of ['Leading', 'Leading', 'x'.repeat(5000)]) manager?.setStatus(text);
  manager?.notifyExit(2, 'one mistake\nand another');
  manager?.setStatus('Looking for a leader');
  manager?.notifyStopping();
  await manager?.close();
  await socket.listener.waitFor(/STOPPING=1/);
  assert.deepEqual(socket.listener.output.match(/(?<=^STATUS=).*/gm), [
    'Leading',
    'x'.repeat(900),
    'Exited with code 2: one mistake and another',
  ]);
  assert.equal(log.count(/install systemd-notify/), 0);
});
