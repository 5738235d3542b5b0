/**
 * The discovery messages and their removal, against aedes on loopback. How Home Assistant reads
 * them is tested by `npm run suite -- home-assistant`.
 */
import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { EnsembleView } from '../../../node/core/boards/board-report.ts';
import type { MqttBridge, MqttBridgeOptions } from '../../../node/server/mqtt/bridge.ts';
import { encodeCursor, takeOverCursor } from '../../../node/server/mqtt/envelope.ts';
import { deviceMessages } from '../../../node/server/mqtt/home-assistant/devices.ts';
import { board, ensemble, UNKNOWN_BOARD } from '../../helpers/boards/board-views.ts';
import { FakeTree, readRetained, retain } from '../../helpers/mqtt/mqtt.ts';
import {
  awaitCursor,
  awaitRetained,
  cleanUp,
  listen,
  startAedes,
  startBridge,
  WAIT_MS,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { until } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';

afterEach(cleanUp);

const LIMITS = {
  cursorWaitMs: 20,
  offlineGraceMs: 50,
  discoveryRetryMs: 50,
  reconnectGraceMs: 60_000,
};
const OFF = { homeAssistantPrefix: undefined };

/** The view of server `askedSid`. Only a leader knows the other boards. */
function viewOf(askedSid: number, leaderSid: number | null, sids = [1, 2, 3]): EnsembleView {
  const isLeader = askedSid === leaderSid;
  const role = isLeader ? 'leading' : leaderSid === null ? 'looking' : 'following';
  const other = isLeader ? {} : UNKNOWN_BOARD;
  const boards = sids.map((sid) => board(sid, sid === askedSid ? { role } : other));
  return ensemble({ askedSid, leaderSid, boards, mayFail: isLeader ? 1 : null });
}

function show(bridge: MqttBridge, view: EnsembleView): void {
  const { askedSid, leaderSid } = view;
  bridge.setRole(askedSid === leaderSid ? 'leading' : leaderSid === null ? 'looking' : 'following');
  bridge.updateBoards(view);
}

function startServer(
  url: string,
  view: EnsembleView,
  options: Partial<MqttBridgeOptions> = {},
  tree = new FakeTree(),
): MqttBridge {
  const defaults = { homeAssistantPrefix: 'homeassistant', limits: LIMITS };
  const bridge = startBridge(url, tree, view.askedSid, { ...defaults, ...options });
  show(bridge, view);
  return bridge;
}

async function awaitTopics(url: string, filter: string, expected: string[]): Promise<void> {
  let topics: string[] = [];
  await until(`the topics ${expected}`, WAIT_MS, async () => {
    topics = [...(await readRetained(url, filter)).keys()].sort();
    return isDeepStrictEqual(topics, expected);
  }).catch((error) => assert.fail(`${error}: ${topics}`));
}

/** Also waits for the list, without which the devices could not be removed. */
async function awaitDevices(url: string, sids: number[], prefix = 'homeassistant'): Promise<void> {
  const topics = [...sids, 'ensemble'].map((it) => `${prefix}/device/picket_picket_${it}/config`);
  await awaitTopics(url, `${prefix}/#`, topics);
  await awaitRetained(
    url,
    'picket/discovery',
    new RegExp(`^{"topics":\\["${topics.join('","')}"]`),
  );
}

describe('Home Assistant discovery', () => {
  it('announces each board and the ensemble, and removes a removed server', async () => {
    const { url } = await startAedes();
    const [first, third] = [startServer(url, viewOf(1, 1)), startServer(url, viewOf(3, 1))];
    await awaitDevices(url, [1, 2, 3]);
    await awaitRetained(url, 'picket/ensemble', /^{"leader":1,"toleratedFailures":1,/);
    const roleTopic = (topic: string) => new RegExp(`"role":{[^}]*"state_topic":"${topic}"`);
    const config = (sid: number) => `homeassistant/device/picket_picket_${sid}/config`;
    await awaitRetained(url, config(3), roleTopic('picket/peer/3/state'));
    await awaitRetained(url, config(2), roleTopic('picket/ensemble'));
    await third.stop();
    await awaitRetained(url, 'picket/peer/3/board', /"offline"/);
    show(first, viewOf(1, 1, [1, 2]));
    await awaitDevices(url, [1, 2]);
    await awaitTopics(url, 'picket/peer/#', ['picket/peer/1/board', 'picket/peer/1/state']);
  });

  it('reports a ZooKeeper leader, a lost quorum and the health', async () => {
    const { url } = await startAedes();
    // With a short grace time, a late answer to a probe makes server 3 overwrite the exit reason.
    const limits = { ...LIMITS, offlineGraceMs: 60_000 };
    const first = startServer(url, viewOf(1, 2), { limits });
    const third = startServer(url, viewOf(3, 2), { limits });
    await awaitRetained(url, 'picket/ensemble', /^{"leader":2,"toleratedFailures":null,/);
    await awaitRetained(url, 'picket/peer/1/state', /"following","sid":1,"health":"sound"/);
    await first.stop('halted with exit code 20');
    await awaitRetained(url, 'picket/peer/1/board', /"failed","reason":"halted with exit code 20"/);
    show(third, viewOf(3, null));
    await awaitRetained(url, 'picket/ensemble', /^{"leader":null,"toleratedFailures":null,/);
    third.updateBoards({ ...viewOf(3, null), boards: [board(3, { health: 'degraded' })] });
    await awaitRetained(url, 'picket/peer/3/state', /"health":"degraded"/);
  });

  it('replaces a dead leader whose will is missing, and answers probes', async () => {
    const { url } = await startAedes();
    const stale = { state: 'leading', sid: 1, health: 'sound', homeAssistant: true };
    await retain(url, 'picket/peer/1/state', JSON.stringify(stale));
    startServer(url, viewOf(2, null));
    await awaitRetained(url, 'picket/peer/1/state', /"offline","sid":1,"by":2/);
    await awaitRetained(url, 'picket/ensemble', /"leader":null/);
    const listener = await listen(url, 'picket/peer/2/state');
    await retain(url, 'picket/peer/3/state', '{"state":"looking","sid":3,"probe":true}');
    await listener.until('the answer', () => listener.received.some((it) => !it.isRetained));
  });

  it("replaces the messages of a reporter that resigns after the leader's", async () => {
    const { url } = await startAedes();
    const resigning = startServer(url, viewOf(3, 1));
    await awaitDevices(url, [1, 2, 3]);
    const listener = await listen(url, 'picket/peer/3/state');
    startServer(url, viewOf(1, 1));
    await listener.until('the notice', () => listener.received.some((it) => !it.isRetained));
    const device = 'homeassistant/device/picket_picket_1/config';
    await awaitRetained(url, device, /"state_topic":"picket\/peer\/1\/state"/);
    for (const topic of [device, 'picket/ensemble']) await retain(url, topic, '{}');
    resigning.setRole('looking');
    await awaitRetained(url, device, /"components"/);
    await awaitRetained(url, 'picket/ensemble', /"toleratedFailures":1/);
  });

  it('moves the devices to a new prefix, and removes them when it is switched off', async () => {
    const { url } = await startAedes();
    const original = startServer(url, viewOf(1, 1));
    await awaitDevices(url, [1, 2, 3]);
    await original.stop();
    const moved = startServer(url, viewOf(1, 1), { homeAssistantPrefix: 'ha' });
    await awaitDevices(url, [1, 2, 3], 'ha');
    await awaitTopics(url, 'homeassistant/#', []);
    startServer(url, viewOf(2, 1), OFF);
    await moved.stop();
    for (const filter of ['ha/#', 'picket/ensemble', 'picket/discovery'])
      await awaitTopics(url, filter, []);
  });

  for (const [cause, topic] of [
    ['the birth message', 'ha/status'],
    ['a resync request', 'picket/cursor'],
  ] as const) {
    it(`is repeated after ${cause}, also by a follower`, async () => {
      const { url, aedes } = await startAedes();
      const tree = new FakeTree();
      const filters: string[] = [];
      aedes.on('subscribe', (added) => filters.push(...added.map((each) => each.topic)));
      startServer(url, viewOf(1, 2), { homeAssistantPrefix: 'ha' }, tree);
      await awaitDevices(url, [1, 2, 3], 'ha');
      await until('the subscription', WAIT_MS, () => filters.includes(topic));
      const device = 'ha/device/picket_picket_1/config';
      await retain(url, device, '');
      const request = encodeCursor(takeOverCursor(`${tree.id}`));
      await retain(url, topic, topic === 'ha/status' ? 'online' : request);
      await awaitRetained(url, device, /"components"/);
    });
  }

  it('removes only its own devices, whatever the list says', async () => {
    const { url } = await startAedes();
    const others = ['ha/device/picket_attic_1/config', 'ha/switch/lamp/config'];
    const topics = [...others, 'ha/device/picket_picket_1/config'];
    for (const topic of topics) await retain(url, topic, '{}');
    const invalid = ['#/device/picket_picket_1/config', 7];
    await retain(url, 'picket/discovery', JSON.stringify({ topics: [...invalid, ...topics] }));
    startServer(url, viewOf(1, 1), OFF);
    await awaitTopics(url, 'picket/discovery', []);
    await awaitTopics(url, 'ha/#', others);
  });

  it('does not disturb the bridge if the broker disconnects on the prefix', async () => {
    const { url, aedes } = await startAedes();
    let isForbidden = true;
    let refusals = 0;
    aedes.authorizePublish = (_client, { topic }, done) => {
      const isRefused = isForbidden && topic.startsWith('homeassistant/');
      if (isRefused) refusals += 1;
      done(isRefused ? new Error('not authorized') : null);
    };
    let subscriptions = 0;
    aedes.authorizeSubscribe = (_client, subscription, done) => {
      const isRefused = subscription.topic === 'homeassistant/status';
      if (isRefused) subscriptions += 1;
      done(isRefused ? new Error('not authorized') : null, subscription);
    };
    const [log, tree] = [new RecordingLog(), new FakeTree()];
    startServer(url, viewOf(1, 1), { log }, tree).lead(tree.epoch, tree.zxid);
    await until('a retry', WAIT_MS, () => refusals > 1 && subscriptions > 1);
    tree.create('/a', 'x');
    await awaitCursor(url, tree.zxid);
    assert.equal(log.count(/^warn: MQTT broker not reachable/), 0);
    assert.ok(log.count(/^warn: .*cannot publish .* allows homeassistant\/device\/#/) > 0);
    isForbidden = false;
    await awaitDevices(url, [1, 2, 3]);
  });

  it('gives each base topic valid ids of its own', () => {
    const bases = ['picket', 'home/zk', 'home-zk', 'home_zk', 'Home/zk', 'a', 'a_1', 'küche 1'];
    const members = [{ sid: 1, host: 'board1', hasBridge: true }];
    const messages = bases.flatMap((base) => [
      ...deviceMessages({ base, prefix: 'ha', members, expireAfterS: 60 }),
    ]);
    const ids = messages.flatMap(([topic, payload]) => {
      assert.match(topic, /^ha\/device\/[\w-]+\/config$/);
      const { device, components } = JSON.parse(payload);
      const entities = Object.values<{ unique_id: string }>(components);
      return [topic, ...device.identifiers, ...entities.map((it) => it.unique_id)];
    });
    assert.equal(new Set(ids).size, bases.length * (2 + 6 + 2 + 2));
    // Home Assistant keeps its users' names, areas and history under these ids.
    assert.ok(ids.includes('picket_picket_1_health'));
    assert.ok(ids.includes('picket_home-2f-zk_ensemble_leader'));
  });
});
