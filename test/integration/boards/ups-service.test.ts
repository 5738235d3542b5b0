/** The host agent's UPS client on real sockets: valid responses and protocol errors. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { SupplySensor } from '../../../firmware-host/host/sensors/supply-sensor.ts';
import { HostReadings } from '../../../node/common/signals/sources/host-readings.ts';
import type { HostReading } from '../../../node/server/net/local/host-messages.ts';
import { UpsServer } from '../../helpers/boards/ups-server.ts';
import { ManualTimers } from '../../helpers/sim/manual-clock.ts';
import { eventually } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';

const HEALTHY = { 'ups.status': 'OL', 'battery.charge': '84' };

let service: UpsServer;
let timers: ManualTimers;
let log: RecordingLog;
let sent: readonly HostReading[];
let reasons: string[];
let sensor: SupplySensor;

beforeEach(async () => {
  service = await UpsServer.start(HEALTHY);
  timers = new ManualTimers();
  log = new RecordingLog();
  reasons = [];
  sensor = new SupplySensor({
    supplies: { ups: service.ups, mainsLost: undefined },
    timers,
    log,
    run: () => Promise.reject(new Error('this needs no program')),
    report: (readings) => {
      sent = readings;
    },
    onPowerFailure: (reason) => reasons.push(reason),
  });
});
afterEach(async () => {
  sensor.stop();
  await service.stop();
});

/** Polls, and returns the readings sent to the server as text. */
async function readingTexts(): Promise<string[]> {
  await sensor.poll();
  return sent.map(({ signal, state, text }) => `${signal} ${state}: ${text}`);
}

async function pollWithStatus(text: string): Promise<string> {
  service.variables = { ...HEALTHY, 'ups.status': text };
  return (await readingTexts())[0] ?? '';
}

describe('a UPS', () => {
  it('reports its mains state and battery charge', async () => {
    assert.deepEqual(await readingTexts(), ['mains known: present', 'battery known: 84 %']);
    assert.equal(await pollWithStatus('OB DISCHRG'), 'mains known: lost');
    assert.equal(await pollWithStatus('OL CHRG LB'), 'mains known: present');
    assert.equal(await pollWithStatus('OFF'), 'mains unknown: the UPS does not report it');
    assert.equal(service.connections, 1, 'the connection is reused');
  });

  it('may omit its charge', async () => {
    service.variables = { 'ups.status': 'OL' };
    assert.equal(
      (await readingTexts())[1],
      'battery unsupported: the UPS does not report its charge',
    );
    for (const charge of ['', '-1', '400', 'full']) {
      service.variables = { ...HEALTHY, 'battery.charge': charge };
      assert.equal(
        (await readingTexts())[1],
        'battery unknown: the sensor does not respond',
        charge,
      );
    }
  });

  it('halts the server once, after two consecutive low-battery reports', async () => {
    await pollWithStatus('OB LB');
    await pollWithStatus('OB');
    await pollWithStatus('OB LB');
    assert.deepEqual(reasons, []);
    await pollWithStatus('OB DISCHRG LB');
    await pollWithStatus('OB LB');
    assert.deepEqual(reasons, ['mains power is lost, and the UPS is nearly empty']);
  });

  it('does not halt the server while charging or calibrating', async () => {
    for (const text of ['OL LB', 'OL CHRG LB', 'OB OL LB', 'OB CAL LB', 'LB']) {
      await pollWithStatus(text);
      await pollWithStatus(text);
    }
    assert.deepEqual(reasons, []);
  });

  it('has mains power during a calibration', async () => {
    assert.equal(await pollWithStatus('OB DISCHRG LB CAL'), 'mains known: present');
  });

  it('is critical whenever upsmon considers it critical', async () => {
    const texts = ['OB CHRG LB', 'OL OB LB', 'ob lb', 'FSD OB LB CAL'];
    for (const text of texts) for (const next of [text, text, 'OL']) await pollWithStatus(next);
    assert.equal(reasons.length, texts.length);
  });

  it('keeps its alarm until it reports another state, or for 30 s', async () => {
    const readings = new HostReadings(timers);
    const alarmAfter = async (text: string): Promise<number | undefined> => {
      await pollWithStatus(text);
      readings.update(sent);
      return readings.alarm?.count;
    };
    assert.deepEqual([await alarmAfter('OB LB'), await alarmAfter('OB LB')], [1, 2]);
    assert.equal(await alarmAfter('OL CHRG LB'), undefined);
    await alarmAfter('OB LB');
    timers.advance(29_000);
    assert.deepEqual([await alarmAfter('ERR DATA-STALE'), await alarmAfter('WAIT')], [1, 1]);
    timers.advance(1000);
    assert.equal(readings.alarm, undefined);
  });

  it('can be shut down by its service, with or without mains power', async () => {
    await pollWithStatus('FSD OL');
    await pollWithStatus('FSD OL');
    assert.deepEqual(reasons, ['the UPS service has announced a shutdown']);
  });
});

describe('a UPS service', () => {
  const noServiceText = 'mains unknown: no Network UPS Tools service responds at that address';

  it('that hangs times out, and is queried again on a new connection', async () => {
    service.fixedResponse = '';
    const pendingPoll = readingTexts();
    await eventually('the request', () => service.connections === 1);
    timers.advance(1500);
    assert.equal((await pendingPoll)[0], noServiceText);
    service.fixedResponse = null;
    assert.deepEqual(await readingTexts(), ['mains known: present', 'battery known: 84 %']);
    assert.equal(service.connections, 2);
    assert.equal(log.count(/^warn: cannot read the UPS board@127.0.0.1:\d+ \(picket/), 1);
    assert.equal(log.count(/^info: the UPS board@127.0.0.1:\d+ responds again$/), 1);
  });

  it('that dies is logged once, and reconnected when it is back', async () => {
    const { port } = service.ups;
    await readingTexts();
    await service.stop();
    assert.equal((await readingTexts())[0], noServiceText);
    assert.equal((await readingTexts())[0], noServiceText);
    assert.equal(log.count(/cannot read the UPS/), 1);
    service = await UpsServer.start(HEALTHY, port);
    assert.equal((await readingTexts())[0], 'mains known: present');
  });

  it('that keeps failing gets fewer connections after a minute, and few log lines', async () => {
    const pollFor = async (seconds: number): Promise<void> => {
      for (let second = 0; second < seconds; second += 2) {
        timers.advance(2000);
        await sensor.poll();
      }
    };
    service.fixedResponse = '\n';
    await pollFor(60);
    assert.equal(service.connections, 30);
    await pollFor(200);
    assert.equal(service.connections, 40);
    service.fixedResponse = null;
    await pollFor(20);
    assert.equal((await readingTexts())[0], 'mains known: present');
    for (let round = 0; round < 30; round += 1)
      for (const text of ['ERR DATA-STALE', 'OL']) await pollWithStatus(text);
    assert.equal(log.count(/^info.*responds again/), 20);
  });

  for (const garbage of [
    'HTTP/1.1 400 Bad Request\r\n\r\n',
    '\n',
    'VAR board ups.status "OB LB"\nVAR board ups.status "OB LB"\n',
    'VAR other ups.status "OB LB"\n',
    'VAR board battery.charge "3"\n',
    'VAR board ups.status OB LB\n',
    'x'.repeat(5000),
  ]) {
    it(`that responds ${JSON.stringify(garbage.slice(0, 45))} is rejected`, async () => {
      service.fixedResponse = garbage;
      assert.equal((await readingTexts())[0], noServiceText);
      assert.equal((await readingTexts())[0], noServiceText);
      assert.deepEqual(reasons, []);
    });
  }

  it('that has lost its UPS reports an error', async () => {
    assert.equal(
      await pollWithStatus('ERR DATA-STALE'),
      'mains unknown: the service reports DATA-STALE',
    );
    service.fixedResponse = 'ERR UNKNOWN-UPS\n';
    assert.equal((await readingTexts())[0], 'mains unknown: the service has no UPS with that name');
  });
});
