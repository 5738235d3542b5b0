/**
 * The sequence numbers that distinguish the supervisor's responses from its unsolicited reports.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeFrame } from '../../../../firmware-host/serial/frames.ts';
import { encodeHello } from '../../../../firmware-host/serial/messages.ts';
import { SupervisorLink } from '../../../../firmware-host/serial/supervisor-link.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { eventually } from '../../../helpers/system/processes.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

test('the host agent of server 0 skips sequence number 0, as in unsolicited reports', async () => {
  const sent: Uint8Array[] = [];
  const port = { send: (bytes: Uint8Array) => sent.push(bytes) > 0, close: async () => undefined };
  const link = new SupervisorLink({
    path: '/dev/not-wired',
    sid: 0,
    timers: new ManualTimers(),
    log: new RecordingLog(),
    ports: { open: async () => port, random: () => 65_535 / 65_536 },
    onPowerLoss: () => undefined,
    onState: () => undefined,
  });
  link.start();
  await eventually('the hello', () => sent.length > 0);
  await link.close();
  assert.deepEqual(sent, [encodeFrame(encodeHello(0, 1))]);
});
