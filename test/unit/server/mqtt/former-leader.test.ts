/** Late messages from a deposed leader must not stay retained. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeZxid } from '../../../../node/core/zxid.ts';
import { MqttBridge } from '../../../../node/server/mqtt/bridge.ts';
import type { BrokerLink, LinkEvents } from '../../../../node/server/mqtt/broker-link.ts';
import { encodeCursor } from '../../../../node/server/mqtt/envelope.ts';
import { PathFilter } from '../../../../node/server/mqtt/path-filter.ts';
import { FakeTree, quietLog } from '../../../helpers/mqtt/mqtt.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';

const CURSOR = 'picket/cursor';
const SETTINGS = { appliesAcls: true, filter: new PathFilter({}, true).fingerprint };

/** Server 1 leads epoch 1 and has sent a change that the broker has not acknowledged yet. */
class Fixture {
  readonly sent: { topic: string; payload: string; onAck: () => void }[] = [];
  readonly clock = new VirtualClock();
  readonly bridge: MqttBridge;
  private events: LinkEvents | null = null;
  /** The index of the next packet to acknowledge. The first connection acknowledges none. */
  private nextAck = Number.POSITIVE_INFINITY;

  constructor() {
    const tree = new FakeTree();
    const link: BrokerLink = {
      isUp: true,
      hasCapacity: true,
      protocolVersion: 4,
      messageBytesMax: Number.POSITIVE_INFINITY,
      problem: '',
      start: () => undefined,
      publish: (topic, payload, _isRetained, onAck) =>
        this.sent.push({ topic, payload: String(payload), onAck }),
      subscribe: (_filter, _qos, onDone) => onDone?.(),
      unsubscribe: () => undefined,
      drop: () => undefined,
      reconnect: () => undefined,
      stop: () => Promise.resolve(),
    };
    this.bridge = new MqttBridge({
      url: 'mqtt://127.0.0.1:1883',
      sid: 1,
      log: quietLog,
      source: tree,
      clock: this.clock,
      newLink: (events) => {
        this.events = events;
        return link;
      },
    });
    this.bridge.restart(tree.zxid);
    this.bridge.lead(1, tree.zxid);
    this.receiveCursor(1, 1, true);
    tree.observers.add(this.bridge);
    tree.create('/a', 'old');
    this.clock.time.runFor(1);
    assert.ok(this.sent.some(({ topic }) => topic === 'picket/state/a'));
  }

  receiveCursor(epoch: number, sid: number, isRetained = false): void {
    const cursor = { zxid: makeZxid(epoch, 0), epoch, sid, isResyncing: false, ...SETTINGS };
    this.events?.onMessage(CURSOR, Buffer.from(encodeCursor(cursor)), isRetained);
    while (this.nextAck < this.sent.length) this.sent[this.nextAck++]?.onAck();
  }

  reconnect(): void {
    this.nextAck = this.sent.length;
    this.events?.onDown(undefined);
    this.events?.onUp();
  }

  /** The number of epoch 1 cursors sent after the change. */
  get finalCursors(): number {
    const change = this.sent.findLastIndex(({ topic }) => topic === 'picket/event/a');
    return this.sent.slice(change + 1).filter(({ topic }) => topic === CURSOR).length;
  }
}

test('a deposed leader sends one cursor after its in-flight messages', () => {
  const fixture = new Fixture();
  assert.equal(fixture.finalCursors, 0);
  fixture.receiveCursor(2, 2);
  fixture.receiveCursor(2, 2);
  assert.equal(fixture.finalCursors, 1);
});

test('the final cursor asks for a resync, in case the new leader is disconnected', () => {
  const deposed = new Fixture();
  deposed.receiveCursor(2, 2);
  const final = deposed.sent.findLast(({ topic }) => topic === CURSOR);
  assert.equal(JSON.parse(final?.payload ?? '{}').resync, true);
});

test('a leader that stepped down sends a final cursor when it sees the new leader', () => {
  const fixture = new Fixture();
  fixture.bridge.stopLeading();
  assert.equal(fixture.finalCursors, 0);
  fixture.receiveCursor(2, 2);
  assert.equal(fixture.finalCursors, 1);
});

test('a deposed leader sends no cursor if the broker has acknowledged everything', () => {
  const fixture = new Fixture();
  fixture.bridge.stopLeading();
  for (const { onAck } of fixture.sent) onAck();
  fixture.receiveCursor(2, 2);
  fixture.reconnect();
  fixture.receiveCursor(2, 2, true);
  assert.equal(fixture.finalCursors, 0);
});

for (const [when, prepare] of Object.entries({
  'before it has seen the new leader': () => {},
  'after it has stepped down': (fixture: Fixture) => fixture.bridge.stopLeading(),
  'with the final cursor in flight': (fixture: Fixture) => {
    const late = [...fixture.sent];
    fixture.receiveCursor(2, 2);
    for (const { onAck } of late) onAck();
  },
})) {
  test(`a deposed leader repeats the final cursor if it is disconnected ${when}`, () => {
    const fixture = new Fixture();
    prepare(fixture);
    const before = fixture.finalCursors;
    for (const attempt of [1, 2]) {
      fixture.reconnect();
      fixture.bridge.stopLeading();
      fixture.receiveCursor(2, 2, true);
      fixture.receiveCursor(2, 2);
      assert.equal(fixture.finalCursors, before + attempt);
    }
    const final = fixture.sent.findLast(({ topic }) => topic === CURSOR);
    const { epoch, resync } = JSON.parse(final?.payload ?? '{}');
    assert.deepEqual([epoch, resync], [1, true]);
    fixture.receiveCursor(1, 1);
    fixture.reconnect();
    fixture.receiveCursor(2, 2, true);
    assert.equal(fixture.finalCursors, before + 2);
  });
}

test('a deposed leader sends no cursor if it reconnects before the new leader publishes', () => {
  const fixture = new Fixture();
  fixture.reconnect();
  fixture.bridge.stopLeading();
  fixture.receiveCursor(1, 1, true);
  fixture.receiveCursor(2, 2);
  assert.equal(fixture.finalCursors, 0);
});

test('a deposed leader that reconnects while it still leads sends only one cursor', () => {
  const fixture = new Fixture();
  fixture.reconnect();
  fixture.receiveCursor(2, 2, true);
  assert.equal(fixture.finalCursors, 1);
});

test("a leader resumes its resync although a deposed leader's cursor asks for none", () => {
  const fixture = new Fixture();
  fixture.bridge.lead(2, makeZxid(2, 0));
  fixture.receiveCursor(1, 2, true);
  fixture.receiveCursor(1, 2);
  fixture.clock.time.runFor(1);
  assert.equal(fixture.bridge.status().resyncs, 1);
  fixture.reconnect();
  fixture.receiveCursor(1, 2, true);
  assert.equal(fixture.bridge.status().resyncs, 2);
});
