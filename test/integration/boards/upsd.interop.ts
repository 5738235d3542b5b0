/**
 * The host agent against the real Network UPS Tools, whose dummy driver simulates a UPS from a
 * file.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { SupplySensor } from '../../../firmware-host/host/sensors/supply-sensor.ts';
import { systemClock } from '../../../node/common/system/system-clock.ts';
import type { HostReading } from '../../../node/server/net/local/host-messages.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const WAIT_MS = 30_000;
/** The service reads its configuration from /etc/nut, so a test directory is mounted there. */
const START = `
  mount --make-rprivate / && mount --bind "$1" /etc/nut || exit 1
  mount -t tmpfs tmpfs /run && mkdir /run/nut || exit 1
  /lib/nut/dummy-ups -a board -D -u root &
  upsd -D -u root &
  wait; wait`;

interopTest('the host agent reads a UPS and detects its low battery', ['nut'], async () => {
  const directory = tempDir();
  const writeFile = (name: string, ...lines: readonly string[]): void => {
    fs.writeFileSync(path.join(directory, name), `${lines.join('\n')}\n`, { mode: 0o640 });
  };
  const setUpsState = (status: string, charge: number): void => {
    writeFile('board.seq', `ups.status: ${status}`, `battery.charge: ${charge}`, 'TIMER 1');
  };
  const [port = 0] = await claimPorts(1);
  writeFile('nut.conf', 'MODE=standalone');
  writeFile('ups.conf', 'user = root', '[board]', 'driver = dummy-ups', 'port = board.seq');
  writeFile('upsd.conf', `LISTEN 127.0.0.1 ${port}`);
  writeFile('upsd.users');
  setUpsState('OL', 84);
  const service = new Program('unshare', ['-m', 'sh', '-c', START, 'sh', directory]);
  const reasons: string[] = [];
  let reported: readonly HostReading[] = [];
  const sensor = new SupplySensor({
    supplies: { ups: { name: 'board', host: '127.0.0.1', port }, mainsLost: undefined },
    timers: systemClock,
    log: new RecordingLog(),
    run: () => Promise.reject(new Error('this needs no program')),
    report: (readings) => {
      reported = readings;
    },
    onPowerFailure: (reason) => reasons.push(reason),
  });
  const awaitReadings = (...texts: readonly string[]): Promise<unknown> =>
    until(texts.join(' and '), WAIT_MS, async () => {
      await sensor.poll();
      return reported.map(({ text }) => text).join() === texts.join();
    });
  try {
    await awaitReadings('present', '84 %');
    setUpsState('OB DISCHRG', 60);
    await awaitReadings('lost', '60 %');
    assert.deepEqual(reasons, []);
    setUpsState('OB DISCHRG LB', 7);
    await until('the power to fail', WAIT_MS, async () => {
      await sensor.poll();
      return reasons.length > 0;
    });
  } finally {
    sensor.stop();
    await service.stop();
  }
});
