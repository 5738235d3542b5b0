/**
 * Board health over MQTT, against aedes on loopback and with a manual clock. Each server reports
 * its own board, and the leader reports offline boards.
 */
import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import type { BoardView, EnsembleView } from '../../../node/core/boards/board-report.ts';
import type { MqttBridge } from '../../../node/server/mqtt/bridge.ts';
import { board, ensemble } from '../../helpers/boards/board-views.ts';
import { FakeTree, type Listener, type TestBroker } from '../../helpers/mqtt/mqtt.ts';
import {
  awaitRetained,
  cleanUp,
  listen,
  startAedes,
  startBridge,
  startProxy,
  WAIT_MS,
} from '../../helpers/mqtt/mqtt-bridge.ts';
import { ManualClock } from '../../helpers/sim/manual-clock.ts';
import { until } from '../../helpers/system/processes.ts';

afterEach(cleanUp);

/** Longer than the leader waits before it reports a board as offline. */
const LONG_MS = 10_000;
const OFFLINE: Partial<BoardView> = {
  ...{ role: 'offline', health: null, celsius: null, card: null, behind: null },
};

/** The ensemble view of server `askedSid`, with overrides for board 3. */
function viewFrom(askedSid: number, third: Partial<BoardView> = {}): EnsembleView {
  return ensemble({ askedSid, boards: [board(1), board(2, { role: 'leading' }), board(3, third)] });
}

async function awaitOwnership(bridge: MqttBridge, clock: ManualClock): Promise<void> {
  await until('the wait for a cursor to end', WAIT_MS, () => {
    clock.advance(LONG_MS);
    return bridge.status().ownership === 'own';
  });
}

class BoardListener {
  readonly broker: TestBroker;
  private readonly listener: Listener;

  static async open(): Promise<BoardListener> {
    const broker = await startAedes();
    return new BoardListener(broker, await listen(broker.url, 'picket/peer/#'));
  }

  private constructor(broker: TestBroker, listener: Listener) {
    this.broker = broker;
    this.listener = listener;
  }

  /** The payloads published for a board, in order. */
  payloadsFor(sid: number): string[] {
    const topic = `picket/peer/${sid}/board`;
    return this.listener.received.filter((it) => it.topic === topic).map(({ payload }) => payload);
  }

  async expectMessages(sid: number, expected: readonly object[]): Promise<void> {
    const expectedText = expected.map((it) => JSON.stringify(it)).join('\n');
    await until(
      `the messages of board ${sid}: ${expectedText}`,
      WAIT_MS,
      () => this.payloadsFor(sid).join('\n') === expectedText,
    ).catch((error: Error) =>
      assert.fail(`${error.message}; received:\n${this.payloadsFor(sid).join('\n')}`),
    );
  }

  /** Waits until the connection with the board topic's last will is open, or closed. */
  async awaitWill(sid: number, isArmed: boolean): Promise<void> {
    const isOpen = () => `picket-${sid}-board` in Reflect.get(this.broker.aedes, 'clients');
    await until('the last will', WAIT_MS, () => isOpen() === isArmed);
  }

  async startServerBridge(
    sid: number,
    clock: ManualClock,
    url = this.broker.url,
  ): Promise<MqttBridge> {
    const bridge = startBridge(url, new FakeTree(), sid, { clock });
    await awaitOwnership(bridge, clock);
    return bridge;
  }
}

const CARD = 'mmcblk0, 3 % used';

describe('the board topic', () => {
  it('reports each health change, and is retained', async () => {
    const topics = await BoardListener.open();
    const third = await topics.startServerBridge(3, new ManualClock());
    const healthy = { state: 'sound', sid: 3, celsius: 53, card: CARD };
    third.updateBoards(viewFrom(3));
    await topics.expectMessages(3, [healthy]);
    third.updateBoards(viewFrom(3, { celsius: 54 }));
    third.updateBoards(
      viewFrom(3, { health: 'degraded', reason: 'overheating', sinceMs: 7, celsius: 85.5 }),
    );
    const hot = { state: 'degraded', sid: 3, reason: 'overheating', since: 7, celsius: 85.5 };
    await topics.expectMessages(3, [healthy, { ...hot, card: CARD }]);
    assert.deepEqual(topics.payloadsFor(1), [], 'a follower reports only its own board');
    const lateListener = await listen(topics.broker.url, 'picket/peer/3/board');
    await lateListener.until('the retained message', () => lateListener.received.length === 1);
    assert.deepEqual(
      [lateListener.received[0]?.isRetained, lateListener.received[0]?.payload],
      [true, topics.payloadsFor(3)[1]],
    );
  });

  it('tracks the temperature and includes the rejoin time', async () => {
    const topics = await BoardListener.open();
    const third = await topics.startServerBridge(3, new ManualClock());
    const waitingBoard = {
      role: 'waiting',
      health: 'failed',
      reason: 'cooling down',
      card: null,
    } as const;
    third.updateBoards(viewFrom(3, { ...waitingBoard, celsius: 106 }));
    third.updateBoards(viewFrom(3, { ...waitingBoard, celsius: 50 }));
    third.updateBoards(viewFrom(3, { ...waitingBoard, celsius: 50, rejoinsAtMs: 90_000 }));
    const failed = { state: 'failed', sid: 3, reason: 'cooling down' };
    await topics.expectMessages(3, [
      { ...failed, celsius: 106 },
      { ...failed, celsius: 50 },
      { ...failed, rejoinsAt: 90_000, celsius: 50 },
    ]);
  });

  it('reports the wear, and small changes of the temperature after a while', async () => {
    const topics = await BoardListener.open();
    const clock = new ManualClock();
    const third = startBridge(topics.broker.url, new FakeTree(), 3, {
      clock,
      wearPercent: () => 3,
    });
    await awaitOwnership(third, clock);
    third.updateBoards(viewFrom(3));
    third.updateBoards(viewFrom(3, { celsius: 54 }));
    await until('the second message', WAIT_MS, () => {
      clock.advance(LONG_MS);
      return topics.payloadsFor(3).length > 1;
    });
    const healthy = { state: 'sound', sid: 3, celsius: 53, card: CARD, wearPercent: 3 };
    // The clock outruns the broker, so a late echo of the first message can cause a repetition.
    const firstTwo = topics.payloadsFor(3).slice(0, 2);
    assert.deepEqual(
      firstTwo.map((it) => JSON.parse(it)),
      [healthy, { ...healthy, celsius: 54 }],
    );
  });

  it('reports a dying gasp immediately, through the leader', async () => {
    const topics = await BoardListener.open();
    const leader = await topics.startServerBridge(2, new ManualClock());
    leader.updateBoards(viewFrom(2));
    leader.updateBoards(
      viewFrom(2, { ...OFFLINE, health: 'failed', reason: 'no power', sinceMs: 9 }),
    );
    await topics.expectMessages(3, [
      { state: 'failed', sid: 3, reason: 'no power', since: 9, by: 2 },
    ]);
  });

  it('reports an offline board after a grace period, and only from the leader', async () => {
    const topics = await BoardListener.open();
    const clock = new ManualClock();
    const [first, leader] = [
      await topics.startServerBridge(1, clock),
      await topics.startServerBridge(2, clock),
    ];
    for (const [bridge, sid] of [
      [first, 1],
      [leader, 2],
    ] as const) {
      bridge.updateBoards(viewFrom(sid, OFFLINE));
      bridge.updateBoards(viewFrom(sid));
      bridge.updateBoards(viewFrom(sid, OFFLINE));
    }
    await topics.expectMessages(1, [{ state: 'sound', sid: 1, celsius: 51, card: CARD }]);
    await topics.expectMessages(2, [{ state: 'sound', sid: 2, celsius: 52, card: CARD }]);
    assert.deepEqual(topics.payloadsFor(3), []);
    clock.advance(LONG_MS);
    await topics.expectMessages(3, [{ state: 'offline', sid: 3, by: 2 }]);
  });

  it('is overwritten by the board itself if it is still online', async () => {
    const topics = await BoardListener.open();
    const clock = new ManualClock();
    const [leader, third] = [
      await topics.startServerBridge(2, clock),
      await topics.startServerBridge(3, clock),
    ];
    const healthy = { state: 'sound', sid: 3, celsius: 53, card: CARD };
    third.updateBoards(viewFrom(3));
    await topics.expectMessages(3, [healthy]);
    leader.updateBoards(viewFrom(2, OFFLINE));
    clock.advance(LONG_MS);
    await topics.expectMessages(3, [healthy, { state: 'offline', sid: 3, by: 2 }, healthy]);
  });

  it('is cleared when a ZooKeeper server, which reports no health, is back online', async () => {
    const topics = await BoardListener.open();
    const clock = new ManualClock();
    const leader = await topics.startServerBridge(2, clock);
    leader.updateBoards(viewFrom(2, OFFLINE));
    clock.advance(LONG_MS);
    await topics.expectMessages(3, [{ state: 'offline', sid: 3, by: 2 }]);
    leader.updateBoards(viewFrom(2, { ...OFFLINE, role: 'following' }));
    clock.advance(LONG_MS);
    await until('the topic to be cleared', WAIT_MS, () => topics.payloadsFor(3)[1] === '');
  });

  it('becomes offline when the last server dies, but not while it runs', async () => {
    const topics = await BoardListener.open();
    const proxy = await startProxy(topics.broker.port);
    const third = await topics.startServerBridge(3, new ManualClock(), proxy.url);
    third.updateBoards(viewFrom(3));
    await topics.awaitWill(3, true);
    const healthy = { state: 'sound', sid: 3, celsius: 53, card: CARD };
    const will = { state: 'offline', sid: 3 };
    await topics.expectMessages(3, [healthy]);
    proxy.links.at(-1)?.destroy();
    await topics.expectMessages(3, [healthy, will, healthy]);
    await topics.awaitWill(3, true);
    proxy.close();
    await topics.expectMessages(3, [healthy, will, healthy, will]);
  });

  it("keeps the cause of a failure, which the last will doesn't know", async () => {
    const topics = await BoardListener.open();
    const clock = new ManualClock();
    const proxy = await startProxy(topics.broker.port);
    const leader = await topics.startServerBridge(2, clock);
    const third = await topics.startServerBridge(3, clock, proxy.url);
    leader.updateBoards(viewFrom(2));
    third.updateBoards(viewFrom(3));
    await topics.awaitWill(3, true);
    third.updateBoards(viewFrom(3, { health: 'failed', reason: 'overheating' }));
    await topics.awaitWill(3, false);
    await awaitRetained(topics.broker.url, 'picket/peer/3/board', /overheating/);

    third.updateBoards(viewFrom(3));
    await topics.awaitWill(3, true);
    for (const link of proxy.links) link.silence();
    leader.updateBoards(viewFrom(2, { ...OFFLINE, health: 'failed', reason: 'no power' }));
    await awaitRetained(topics.broker.url, 'picket/peer/3/board', /no power/);
    proxy.close();
    const isRestored = () => /offline.*no power/.test(topics.payloadsFor(3).slice(-2).join());
    await until('the cause after the will', WAIT_MS, isRestored);
  });

  it('keeps the reason for an exit during the login that sets the last will', async () => {
    const topics = await BoardListener.open();
    const third = await topics.startServerBridge(3, new ManualClock());
    const stopped = new Promise((resolve) => {
      topics.broker.aedes.on(
        'client',
        ({ id }) => id === 'picket-3-board' && resolve(third.stop('halted')),
      );
    });
    third.updateBoards(viewFrom(3));
    await stopped;
    await topics.awaitWill(3, false);
    await awaitRetained(topics.broker.url, 'picket/peer/3/board', /halted/);
    assert.doesNotMatch(topics.payloadsFor(3).join(), /offline/);
  });

  it('is republished after a broker outage', async () => {
    const topics = await BoardListener.open();
    const clock = new ManualClock();
    const third = await topics.startServerBridge(3, clock);
    third.updateBoards(viewFrom(3));
    const healthy = { state: 'sound', sid: 3, celsius: 53, card: CARD };
    await topics.expectMessages(3, [healthy]);
    const { port } = topics.broker;
    await topics.broker.stop();
    const restartedBroker = await startAedes({ port });
    const listener = await listen(restartedBroker.url, 'picket/peer/3/board');
    await awaitOwnership(third, clock);
    await listener.until('the status to be republished', () => listener.received.length > 0);
    assert.equal(listener.received[0]?.payload, JSON.stringify(healthy));
  });
});
