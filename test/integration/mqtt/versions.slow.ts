/** The link uses MQTT 5 where the broker has it, and otherwise 3.1.1. */
import assert from 'node:assert/strict';
import { afterEach, describe, test } from 'node:test';
import type { MessageProperties } from '../../../node/server/mqtt/broker-link.ts';
import { BRIDGE_LIMITS } from '../../../node/server/mqtt/limits.ts';
import { MqttLink } from '../../../node/server/mqtt/link.ts';
import { WITHOUT_MQTT_5 } from '../../helpers/mqtt/broker-proxy.ts';
import { mosquittoSkipReason, retain } from '../../helpers/mqtt/mqtt.ts';
import {
  cleanUp,
  cleanups,
  startAedes,
  startProxy,
  startTestMosquitto,
  WAIT_MS,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { until } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';

const NEVER_MS = 3_600_000;

/** By default, a backoff or a wait for the MQTT 5 login outlasts the test. */
function startLink(url: string, limits: Partial<typeof BRIDGE_LIMITS> = {}) {
  const log = new RecordingLog();
  const failures: string[] = [];
  const messages: [string, Buffer, boolean, MessageProperties | undefined][] = [];
  const link = new MqttLink({
    url,
    log,
    clientId: () => 'link',
    will: () => undefined,
    limits: { ...BRIDGE_LIMITS, backoffMinMs: NEVER_MS, versionWaitMs: NEVER_MS, ...limits },
    onUp() {},
    onDown() {},
    onUnreachable: (reason) => failures.push(reason),
    onMessage: (topic, payload, isRetained, properties) =>
      messages.push([topic, Buffer.from(payload), isRetained, properties]),
  });
  link.start();
  cleanups.push(() => link.stop());
  const awaitVersion = (version: number) =>
    until(
      `protocol level ${version}`,
      WAIT_MS,
      () => link.isUp && link.protocolVersion === version,
    );
  return { link, log, failures, messages, awaitVersion };
}

afterEach(cleanUp);

describe('the link falls back to MQTT 3.1.1 without a backoff or a warning', () => {
  test('with aedes', async () => {
    const proxy = await startProxy((await startAedes()).port);
    const { log, failures, awaitVersion } = startLink(proxy.url);
    await awaitVersion(4);
    assert.deepEqual([proxy.logins, failures], [[5, 4], []]);
    assert.deepEqual(log.lines, ['info: MQTT broker connected']);
  });

  for (const [behavior, onMqtt5] of Object.entries(WITHOUT_MQTT_5)) {
    test(`if the broker ${behavior}`, async () => {
      const proxy = await startProxy((await startAedes()).port);
      proxy.onMqtt5 = onMqtt5;
      const limits = behavior === 'stays silent' ? { versionWaitMs: 50 } : {};
      const { log, failures, awaitVersion } = startLink(proxy.url, limits);
      await awaitVersion(4);
      assert.deepEqual([failures, log.lines], [[], ['info: MQTT broker connected']]);
    });
  }
});

describe('with a broker that has MQTT 5', { skip: mosquittoSkipReason() }, () => {
  test('bytes, properties and subscription options pass in both directions', async () => {
    const { url } = await startTestMosquitto();
    await retain(url, 'a/old', 'x');
    const { link, messages, awaitVersion } = startLink(url);
    await awaitVersion(5);
    await new Promise((resolve) => link.subscribe('a/#', 1, resolve, { rap: true, rh: 2 }));
    const bytes = Uint8Array.of(9, 0, 255, 9).subarray(1, 3);
    link.publish('a/new', bytes, true, () => {}, { responseTopic: 'b', correlationData: bytes });
    link.publish('a/plain', '', false, () => {}, { responseTopic: undefined });
    await until('both messages', WAIT_MS, () => messages.length >= 2);
    const sent = Buffer.from(bytes);
    assert.deepEqual(messages, [
      ['a/new', sent, true, { responseTopic: 'b', correlationData: sent }],
      ['a/plain', Buffer.alloc(0), false, undefined],
    ]);
  });

  for (const behavior of ['closes', 'stays silent'] as const) {
    test(`an outage in which it ${behavior} causes no lasting downgrade`, async () => {
      const proxy = await startProxy((await startTestMosquitto()).port);
      proxy.onMqtt5 = WITHOUT_MQTT_5[behavior];
      // The outage ends just in time for the fallback.
      proxy.rewrite = (packet) => {
        proxy.onMqtt5 = undefined;
        return packet;
      };
      const limits = behavior === 'stays silent' ? { versionWaitMs: 200 } : {};
      const { failures, awaitVersion } = startLink(proxy.url, limits);
      await awaitVersion(5);
      assert.deepEqual([proxy.logins.includes(4), failures], [true, []]);
    });
  }

  test('if only the probe gets MQTT 5, the link settles for 3.1.1', async () => {
    const proxy = await startProxy((await startTestMosquitto()).port);
    const isProbe = (): boolean => proxy.logins.length === 3;
    proxy.onMqtt5 = (client) => client.end(Buffer.from(isProbe() ? [0x20, 3, 0, 0x85, 0] : []));
    const { link, awaitVersion } = startLink(proxy.url);
    await until('the second fallback', WAIT_MS, () => proxy.logins.length >= 5);
    await awaitVersion(4);
    await new Promise((resolve) => link.publish('a', 'x', false, resolve));
    assert.deepEqual(proxy.logins, [5, 4, 5, 5, 4]);
  });

  test('the link follows when it is replaced by another kind, and back', async () => {
    const proxy = await startProxy((await startTestMosquitto()).port);
    const { awaitVersion } = startLink(proxy.url, { backoffMinMs: 10 });
    await awaitVersion(5);
    proxy.onMqtt5 = WITHOUT_MQTT_5['refuses with return code 1'];
    proxy.disconnect();
    await awaitVersion(4);
    proxy.onMqtt5 = undefined;
    proxy.disconnect();
    await awaitVersion(5);
  });

  test('a refused login is reported with its code, and not repeated with 3.1.1', async () => {
    const proxy = await startProxy((await startTestMosquitto('allow_anonymous false')).port);
    const { failures } = startLink(proxy.url);
    await until('the refusal', WAIT_MS, () => failures.length > 0);
    assert.match(failures.join(), /^Connection refused: 0x87 Not authorized; check picket\.mqtt/);
    assert.deepEqual(proxy.logins, [5]);
  });
});
