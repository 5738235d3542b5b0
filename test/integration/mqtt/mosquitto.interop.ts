/**
 * End-to-end MQTT test with stock tools: Mosquitto as the broker, `mosquitto_sub` as the
 * subscriber, and zkCli and kazoo as writers, with the leader killed midway. Every committed change
 * is delivered in zxid order and retained.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { MixedEnsemble } from '../../helpers/apache/mixed.ts';
import { interopTest, onApache, startKazoo, withEnsemble } from '../../helpers/interop/harness.ts';
import { MOSQUITTO, MOSQUITTO_SUB } from '../../helpers/interop/software.ts';
import { awaitStatus, cleanUp, connect } from '../../helpers/mqtt/mqtt-bridge.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { awaitLeader, hostPort } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { ZkCliSession } from '../../interop/zookeeper/zkcli-session.ts';

const RECEIVE_TIMEOUT_MS = 60_000;
const WRITES = 200;

interface Message {
  readonly topic: string;
  /** Undefined for an empty payload, which clears a retained message. */
  readonly value: Payload | undefined;
}

/** The envelope fields that this test checks. */
interface Payload {
  readonly event?: unknown;
  readonly zxid?: unknown;
  readonly version?: unknown;
  readonly data?: unknown;
}

async function startBroker(dir: string): Promise<number> {
  const [port = 0] = await claimPorts(1);
  const config = path.join(dir, 'mosquitto.conf');
  const lines = [`listener ${port} 127.0.0.1`, 'allow_anonymous true', 'persistence false'];
  fs.writeFileSync(config, `${[...lines, 'log_dest stderr'].join('\n')}\n`);
  const broker = new Program(MOSQUITTO, ['-c', config]);
  await broker.waitFor(/mosquitto version \S+ running/);
  return port;
}

/** Resolves once the broker has acknowledged the subscription to `filter`. */
async function subscribe(port: number, filter: string): Promise<Program> {
  const address = ['-h', '127.0.0.1', '-p', String(port)];
  const options = [...address, '-d', '-v', '-q', '1', '-t', filter];
  // Without stdbuf, output to a pipe is block-buffered.
  const subscriber = new Program('stdbuf', ['-oL', MOSQUITTO_SUB, ...options]);
  await subscriber.waitFor(/^Subscribed \(mid/m);
  return subscriber;
}

/** The messages that the subscriber has printed so far, without its debug output. */
function parseMessages(subscriber: Program): Message[] {
  const messages: Message[] = [];
  for (const line of subscriber.output.split('\n').slice(0, -1)) {
    const space = line.indexOf(' ');
    const topic = line.slice(0, space);
    if (!topic.startsWith('picket/')) continue;
    const payload = line.slice(space + 1);
    messages.push({
      topic,
      value: payload === '' || payload === '(null)' ? undefined : parse(payload),
    });
  }
  return messages;
}

function parse(payload: string): Payload {
  const value: unknown = JSON.parse(payload);
  assert.ok(typeof value === 'object' && value !== null, `an object: ${payload}`);
  return value;
}

async function waitForMessage(
  subscriber: Program,
  description: string,
  matches: (message: Message) => boolean,
): Promise<Message> {
  try {
    return await until(description, RECEIVE_TIMEOUT_MS, () =>
      parseMessages(subscriber).find(matches),
    );
  } catch (error) {
    throw new Error(`${error}; received:\n${subscriber.output.slice(-4_000)}`);
  }
}

/** The first delivery of each event must be in zxid order. Duplicates are allowed. */
function assertZxidOrder(messages: readonly Message[]): void {
  const seenKeys = new Set<string>();
  let last = 0;
  for (const { topic, value } of messages) {
    if (!topic.startsWith('picket/event/') || value === undefined) continue;
    const zxid = Number(value.zxid);
    const key = `${topic} ${zxid} ${value.event}`;
    if (seenKeys.has(key)) continue;
    seenKeys.add(key);
    assert.ok(zxid >= last, `${key} first arrived after zxid ${last}`);
    last = zxid;
  }
}

/** Each change made in zkCli produces an event, and the final state is retained. */
async function testZkCliChanges(
  hosts: string,
  port: number,
  allSubscriber: Program,
): Promise<void> {
  const session = await ZkCliSession.open(hosts);
  const event = (kind: string, topic: string) => (message: Message) =>
    message.topic === `picket/event${topic}` && message.value?.event === kind;
  await session.run('create /typed one');
  const created = await waitForMessage(
    allSubscriber,
    'the event of the create',
    event('created', '/typed'),
  );
  assert.equal(created.value?.data, 'one');
  await session.run('set /typed two');
  const changed = await waitForMessage(
    allSubscriber,
    'the event of the set',
    event('changed', '/typed'),
  );
  assert.equal(changed.value?.data, 'two');
  await session.run('create -e /typed/mine here');
  await waitForMessage(
    allSubscriber,
    'the event of the ephemeral',
    event('created', '/typed/mine'),
  );
  await waitForMessage(allSubscriber, 'the state', ({ topic, value }) => {
    return topic === 'picket/state/typed' && value?.data === 'two' && value.version === 1;
  });
  const lateSubscriber = await subscribe(port, 'picket/state/#');
  await waitForMessage(lateSubscriber, 'the retained state', ({ topic, value }) => {
    return topic === 'picket/state/typed' && value?.data === 'two';
  });
  await session.quit();
  await waitForMessage(
    allSubscriber,
    'the deletion of the ephemeral',
    event('deleted', '/typed/mine'),
  );
  await waitForMessage(
    lateSubscriber,
    'the retained ephemeral to be cleared',
    ({ topic, value }) => {
      return topic === 'picket/state/typed/mine' && value === undefined;
    },
  );
  await lateSubscriber.stop('SIGTERM');
}

interopTest(
  'mosquitto_sub receives every change, also across a leader kill',
  ['zookeeper', 'kazoo', 'mosquitto'],
  async () => {
    const dir = tempDir();
    // Skip this test on ZooKeeper, which has no MQTT bridge.
    if (onApache) return;
    const port = await startBroker(dir);
    const allSubscriber = await subscribe(port, '#');
    const config = [`picket.mqtt.url=mqtt://127.0.0.1:${port}`, ...STABLE_LEADER];
    await withEnsemble(PicketEnsemble.start(3, { config }), async (ensemble) => {
      await testZkCliChanges(hostPort(ensemble.server(1)), port, allSubscriber);
      const leader = await awaitLeader(ensemble);
      const writer = startKazoo('kazoo_survival.py', ensemble.connectString, '/survival');
      await writer.waitFor(/^WRITING$/m);
      await ensemble.kill(leader, 'SIGKILL');
      await writer.waitFor(/^WRITTEN$/m, 60_000);
      await ensemble.restart(leader);
      writer.write('restarted\n');
      await writer.awaitSuccess();
      const lateSubscriber = await subscribe(port, 'picket/state/survival/#');
      for (let i = 0; i < WRITES; i += 1) {
        const name = `/survival/n-${String(i).padStart(4, '0')}`;
        await waitForMessage(allSubscriber, `the event of ${name}`, ({ topic, value }) => {
          return topic === `picket/event${name}` && value?.data === String(i);
        });
        await waitForMessage(
          lateSubscriber,
          `the retained state of ${name}`,
          ({ topic, value }) => {
            return topic === `picket/state${name}` && value?.data === String(i);
          },
        );
      }
      assertZxidOrder(parseMessages(allSubscriber));
    });
  },
);

interopTest(
  'the bridge is paused under a ZooKeeper leader',
  ['zookeeper', 'mosquitto'],
  async (t) => {
    const dir = tempDir();
    if (onApache) return;
    t.after(cleanUp);
    const url = `mqtt://127.0.0.1:${await startBroker(dir)}`;
    const picketConfig = [`picket.mqtt.url=${url}`, 'picket.mqtt.writable=/'];
    const plan = { apache: 2, picket: 1, first: 'apache', picketConfig } as const;
    await withEnsemble(MixedEnsemble.start(plan), async (ensemble) => {
      const server = ensemble.server(3);
      await (await connect(server.clientPort)).create('/unheard', 'x');
      const paused = /: paused, lag 1 change\..*Apache ZooKeeper server/;
      await awaitStatus(hostPort(server), paused);
      assert.match(await fourLetter(server.clientPort, 'mntr'), /mqtt_requests_listening\t0/);
    });
  },
);
