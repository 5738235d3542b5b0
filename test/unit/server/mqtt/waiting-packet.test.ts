/** A message can wait in the outbox for seconds, and its znode can become private meanwhile. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MqttBridge } from '../../../../node/server/mqtt/bridge.ts';
import type { LinkEvents } from '../../../../node/server/mqtt/broker-link.ts';
import { encodeCursor } from '../../../../node/server/mqtt/envelope.ts';
import { PathFilter } from '../../../../node/server/mqtt/path-filter.ts';
import { FakeTree, quietLog } from '../../../helpers/mqtt/mqtt.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';

test('a message awaiting retry is sent without data if the znode has become private', () => {
  const [tree, clock] = [new FakeTree(), new VirtualClock()];
  const settings = { appliesAcls: true, filter: new PathFilter({}, true).fingerprint };
  const cursor = { zxid: tree.zxid, epoch: 1, sid: 1, isResyncing: false, ...settings };
  let sent: { payload: string; onAck: () => void }[] = [];
  let events: LinkEvents | undefined;
  const bridge = new MqttBridge({
    ...{ url: 'mqtt://127.0.0.1:1883', sid: 1, log: quietLog, source: tree, clock },
    newLink: (linkEvents) => {
      events = linkEvents;
      return {
        isUp: true,
        hasCapacity: true,
        protocolVersion: 4,
        messageBytesMax: Number.POSITIVE_INFINITY,
        problem: '',
        publish: (_topic, payload, _isRetained, onAck) =>
          sent.push({ payload: String(payload), onAck }),
        subscribe: (_filter, _qos, onDone) => onDone?.(),
        ...{ start() {}, unsubscribe() {}, drop() {}, reconnect() {}, async stop() {} },
      };
    },
  });
  const connect = (): void => {
    sent = [];
    events?.onMessage('picket/cursor', Buffer.from(encodeCursor(cursor)), true);
    clock.time.runFor(1);
  };
  bridge.restart(tree.zxid);
  bridge.lead(1, tree.zxid);
  tree.observers.add(bridge);
  tree.create('/a', 'secret');
  connect();
  // Only the znode's messages are unacknowledged, so the bridge retries them one at a time.
  for (const { payload, onAck } of sent) if (!payload.includes('secret')) onAck();
  events?.onDown();
  connect();
  tree.setPrivate('/a', true);
  for (const { onAck } of sent) {
    onAck();
    clock.time.runFor(1);
  }
  const payloads = sent.map(({ payload }) => payload).join();
  assert.match(payloads, /"event":"created"/);
  assert.doesNotMatch(payloads, /secret/);
});
