/** In every phase, the bridge replaces a connection that stays open but stops responding. */
import assert from 'node:assert/strict';
import { afterEach, describe, test } from 'node:test';
import { PacketType } from '../../helpers/mqtt/broker-proxy.ts';
import { FakeTree, quietLog } from '../../helpers/mqtt/mqtt.ts';
import {
  assertRetainedEquals,
  awaitCursor,
  cleanUp,
  startAedes,
  startBridge,
  startProxy,
  WAIT_MS,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { until } from '../../helpers/system/processes.ts';

const { connack, publish, puback, suback, unsuback, pingresp } = PacketType;

/** The packets to drop, and on how many connections. A login to aedes takes two of them. */
const PHASES = [
  ['the login', [connack], 2, /connack timeout/],
  ['a subscription, although pings are answered', [suback, publish], 6, /no SUBACK/],
  ['a publish', [puback], 2, /no PUBACK/],
  ['the listing of retained state', [unsuback], 2, /no SUBACK/],
  ['the ping of an idle connection', [pingresp], 2, /Keepalive timeout/],
] as const;

describe('the MQTT bridge reconnects if the broker does not respond to', () => {
  afterEach(cleanUp);

  for (const [phase, dropped, count, reason] of PHASES) {
    test(phase, async () => {
      const broker = await startAedes();
      const tree = new FakeTree();
      tree.create('/a', 'x');
      const warnings: string[] = [];
      const log = {
        ...quietLog,
        warn: (...line: unknown[]) => warnings.push(JSON.stringify(line)),
      };
      const limits = {
        connectTimeoutMs: 500,
        ackTimeoutMs: 500,
        keepaliveS: 1,
        reconnectGraceMs: 60_000,
      };
      const proxy = await startProxy(broker.port);
      proxy.rewrite = (packet, type, login) =>
        login < count && dropped.some((it) => it === type) ? undefined : packet;
      startBridge(proxy.url, tree, 1, { log, limits }).lead(1, tree.zxid);
      await until(String(reason), WAIT_MS, () => reason.test(warnings.join()));
      tree.set('/a', 'y');
      await awaitCursor(broker.url, tree.zxid);
      await assertRetainedEquals(broker.url, tree);
      assert.doesNotMatch(warnings.join(), /another client/);
    });
  }
});
