/** A real server with Debian's RabbitMQ and NATS, which each lack parts of MQTT. */
import assert from 'node:assert/strict';
import mqtt from 'mqtt';
import type { BridgeReport } from '../../../node/core/bridge-report.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { type DebianBroker, startNats, startRabbitMq } from '../../helpers/mqtt/debian-brokers.ts';
import { retain } from '../../helpers/mqtt/mqtt.ts';
import {
  awaitRetained,
  BridgedServer,
  cleanUp,
  cleanups,
  listen,
  startProxy,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 120_000;
const KEYS = ['picket.mqtt.locks=true', 'picket.mqtt.values=true', 'picket.mqtt.writable=/home'];
const LOCK = 'picket/lock/pump';

function brokerTest(
  name: string,
  start: () => Promise<DebianBroker>,
  body: (broker: DebianBroker, server: BridgedServer) => Promise<void>,
): void {
  interopTest(name, ['otherBrokers'], async () => {
    const broker = await start();
    cleanups.push(broker.stop);
    await body(broker, new BridgedServer()).finally(cleanUp);
  });
}

/** Waits until the bridge's part of `picket status --json` matches, and resolves to it. */
async function awaitReport({ port }: BridgedServer, pattern: RegExp): Promise<string> {
  let text = '';
  await until(String(pattern), WAIT_MS, async () => {
    const { output } = await runPicket(['status', '--json', '--server', `127.0.0.1:${port}`]);
    JSON.parse(output, (key, value: BridgeReport) => {
      if (key === 'mqtt') text = JSON.stringify(value);
      return value;
    });
    return pattern.test(text);
  }).catch((error) => assert.fail(`${error}: ${text}`));
  return text;
}

brokerTest('RabbitMQ: status names its limits', startRabbitMq, async ({ url, port }, server) => {
  const proxy = await startProxy(port);
  const client = await server.start(proxy.url, ...KEYS);
  await client.create('/pump', '');
  const contend = () =>
    client.create('/pump/lock-', 'a', { flags: CreateMode.ephemeralSequential });
  const duringOutage = async (action: () => Promise<unknown>): Promise<void> => {
    proxy.onMqtt5 = (socket) => socket.end(Buffer.from([0x20, 3, 0, 0x88, 0]));
    proxy.disconnect();
    await awaitReport(server, /"disconnected"/);
    await action();
    proxy.onMqtt5 = undefined;
  };

  // A lock that the leader has seen end is cleared by name.
  const first = await contend();
  await awaitRetained(url, LOCK, /"id":"a"/);
  await duringOutage(() => client.delete(first));
  await awaitReport(server, /no retained messages for wildcards/);
  await awaitRetained(url, LOCK, /^$/);

  const second = await contend();
  await awaitRetained(url, LOCK, /"id":"a"/);
  await duringOutage(async () => {
    await client.delete(second);
    await client.create('/light.porch', 'on');
    await server.start(proxy.url, ...KEYS);
  });
  const report = await awaitReport(server, /no retained messages for wildcards/);
  assert.match(report, /with a dot \(RabbitMQ makes dots slashes.*resync/);
  assert.doesNotMatch(report, /let its user|ACL/);
  await awaitRetained(url, LOCK, /"id":"a"/);
  await retain(url, LOCK, '');
  await awaitRetained(url, LOCK, /^$/);

  const sender = await mqtt.connectAsync(url);
  cleanups.push(() => sender.endAsync(true));
  await sender.publishAsync('picket/set/home/light.porch', 'off', { qos: 1 });
  await awaitRetained(url, 'picket/state/home/light/porch', /"path":"\/home\/light\/porch"/);
});

brokerTest(
  'NATS: spaces and dots do not hold up other znodes',
  startNats,
  async ({ url }, server) => {
    const listener = await listen(url, 'picket/#');
    const client = await server.start(url, ...KEYS);
    await awaitReport(server, /"verified"/);
    const paths = [1, 2, 3, 4].flatMap((it) => [`/a ${it}`, `/b.${it}`]);
    for (const path of [...paths, '/plain']) await client.create(path, 'x');
    await listener.until('/plain', () => listener.events().some(({ path }) => path === '/plain'));
    const wills = listener.received.filter(({ payload }) => payload.includes('"offline"'));
    assert.ok(wills.length <= 1, `${wills.length} last wills`);
    const report = await awaitReport(server, /contain a space or a dot.*"unverified"/);
    assert.doesNotMatch(report + server.process?.output, /let its user|ACL/);
    assert.match(server.process?.output ?? '', /disconnects on topics that contain a dot/);

    // One remedy for each half of the znodes.
    const exclude = `picket.mqtt.exclude=${paths.filter((it) => it.includes('.')).join(',')}`;
    for (const path of paths.filter((it) => it.includes(' '))) await client.delete(path);
    await server.start(url, ...KEYS, exclude);
    await awaitReport(server, /"verified"/);
  },
);

for (const [name, start] of [
  ['RabbitMQ', startRabbitMq],
  ['NATS', startNats],
] as const) {
  brokerTest(`${name}: status names a dot in the base topic`, start, async ({ url }, server) => {
    await server.start(url, 'picket.mqtt.topic=my.home');
    await awaitReport(server, new RegExp(`with ${name}, remove dots`));
  });
}
