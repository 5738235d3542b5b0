/** Server 1 corrects the topics of server 3, with a manual clock. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { BoardView, EnsembleView } from '../../../../node/core/boards/board-report.ts';
import { BRIDGE_LIMITS } from '../../../../node/server/mqtt/limits.ts';
import { PeerWatch } from '../../../../node/server/mqtt/peer-watch.ts';
import { board, ensemble, UNKNOWN_BOARD } from '../../../helpers/boards/board-views.ts';
import { ManualClock } from '../../../helpers/sim/manual-clock.ts';

const { offlineGraceMs, reconnectGraceMs } = BRIDGE_LIMITS;
const FOLLOWING = { state: 'following', sid: 3, health: 'sound' };
const LEADING = { ...FOLLOWING, state: 'leading' };
const LOST = { ...UNKNOWN_BOARD, role: 'offline' } as const;
const WILL = { state: 'offline', sid: 3 };
const STOPPED = { ...WILL, reason: 'stopped' };
const MARKED_STATE = 'picket/peer/3/state {"state":"offline","sid":3,"by":1}';
const MARKED_BOARD = 'picket/peer/3/board {"state":"offline","sid":3,"by":1}';
const CLEARED = ['picket/peer/3/state ', 'picket/peer/3/board '];

function viewWith(leaderSid: number | null, third?: Partial<BoardView>): EnsembleView {
  const others = third === undefined ? [] : [board(3, third)];
  return ensemble({ leaderSid, boards: [board(1), board(2, UNKNOWN_BOARD), ...others] });
}

const NO_QUORUM = viewWith(null, UNKNOWN_BOARD);
const APACHE_LEADER = viewWith(2, UNKNOWN_BOARD);

class Fixture {
  private readonly clock = new ManualClock();
  private readonly sent: string[] = [];
  readonly watch = new PeerWatch({
    ...{ base: 'picket', sid: 1, clock: this.clock, limits: BRIDGE_LIMITS },
    outbox: { publish: (topic, payload) => void this.sent.push(`${topic} ${payload}`) },
    probe: () => this.sent.push('probe'),
  });

  constructor(state: { sid: number }, boardState = 'sound') {
    this.receive(state, true);
    this.watch.onBoard(3, Buffer.from(JSON.stringify({ state: boardState, sid: 3 })));
  }

  receive(state: { sid: number }, isRetained = false): void {
    this.watch.onState(state.sid, Buffer.from(JSON.stringify(state)), isRetained);
  }

  /** What is published within this time. */
  run(view: EnsembleView, durationMs = 5 * reconnectGraceMs): string[] {
    this.watch.check(view);
    for (let ms = 0; ms < durationMs; ms += 500) this.clock.advance(500);
    return this.sent.splice(0);
  }
}

describe("another server's topics", () => {
  it('get an offline board after its will, without a quorum and under a ZooKeeper leader', () => {
    for (const view of [NO_QUORUM, APACHE_LEADER])
      assert.deepEqual(new Fixture(WILL).run(view), [MARKED_BOARD]);
  });

  it('keep a failed board with its reason', () => {
    assert.deepEqual(new Fixture(WILL, 'failed').run(NO_QUORUM), []);
  });

  it('keep the board of a server that has lost only the broker', () => {
    assert.deepEqual(new Fixture(WILL).run(viewWith(2, { role: 'following' })), []);
    assert.deepEqual(new Fixture(WILL).run(viewWith(3, UNKNOWN_BOARD)), []);
  });

  it('stay as they are if the server reconnects soon after its will', () => {
    const fixture = new Fixture(WILL);
    assert.deepEqual(fixture.run(NO_QUORUM, offlineGraceMs - 500), []);
    fixture.receive(FOLLOWING);
    assert.deepEqual(fixture.run(NO_QUORUM), []);
  });

  it("become offline again if a bridged broker replays a dead server's state", () => {
    const fixture = new Fixture(WILL, 'offline');
    fixture.run(NO_QUORUM);
    fixture.receive(FOLLOWING);
    assert.deepEqual(fixture.run(NO_QUORUM), ['probe', MARKED_STATE]);
  });

  it('become offline if the server died without a will', () => {
    assert.deepEqual(new Fixture(FOLLOWING).run(NO_QUORUM), ['probe', MARKED_STATE, MARKED_BOARD]);
  });

  it('stay as they are if the server answers the probe, or the leader confirms its role', () => {
    const fixture = new Fixture(FOLLOWING);
    assert.deepEqual(fixture.run(APACHE_LEADER, offlineGraceMs), ['probe']);
    fixture.receive(FOLLOWING);
    assert.deepEqual(fixture.run(APACHE_LEADER), []);
    assert.deepEqual(new Fixture(FOLLOWING).run(viewWith(2, { role: 'following' })), []);
  });

  it('become offline soon after the leader has lost a server that has no will yet', () => {
    const fixture = new Fixture(FOLLOWING);
    fixture.receive(FOLLOWING);
    assert.deepEqual(fixture.run(viewWith(2, LOST)), [], 'only the leader asks');
    assert.deepEqual(fixture.run(viewWith(1, LOST), 2 * offlineGraceMs), ['probe', MARKED_STATE]);
  });

  it('stop naming a former leader within a second', () => {
    for (const third of [LOST, { role: 'following' } as const]) {
      const fixture = new Fixture(LEADING);
      fixture.receive(LEADING);
      assert.deepEqual(fixture.run(viewWith(3, { role: 'leading' })), []);
      assert.deepEqual(fixture.run(viewWith(1, third), 1000), ['probe', MARKED_STATE]);
    }
  });

  it('are left to a former leader that answers, or that returns', () => {
    for (const state of ['leading', 'looking', 'following']) {
      for (const waitMs of [500, 1000]) {
        const fixture = new Fixture(LEADING);
        fixture.receive(LEADING);
        assert.equal(fixture.run(viewWith(1, LOST), waitMs).includes(MARKED_STATE), waitMs > 500);
        fixture.receive({ ...LEADING, ...{ state } });
        assert.deepEqual(fixture.run(viewWith(1, LOST)), []);
      }
    }
  });

  it('become offline on the next broker if the server died with the last one', () => {
    const fixture = new Fixture(FOLLOWING);
    fixture.watch.pause();
    assert.deepEqual(fixture.run(NO_QUORUM), ['probe', MARKED_STATE, MARKED_BOARD]);
  });

  it('are restored with their reason if the broker loses them', () => {
    const fixture = new Fixture(STOPPED, 'offline');
    assert.deepEqual(fixture.run(NO_QUORUM), []);
    fixture.watch.pause();
    assert.deepEqual(fixture.run(NO_QUORUM), [
      'picket/peer/3/state {"state":"offline","sid":3,"reason":"stopped","by":1}',
      MARKED_BOARD,
    ]);
  });

  it('are cleared once the server is removed and stopped', () => {
    const fixture = new Fixture(WILL);
    fixture.receive(FOLLOWING);
    assert.deepEqual(fixture.run(viewWith(1)), []);
    fixture.receive(STOPPED);
    assert.deepEqual(fixture.run(viewWith(null)), [], 'this member list may be outdated');
    assert.deepEqual(fixture.run(viewWith(1)), CLEARED);
  });

  it('are cleared as quickly if the server had just seemed to be back without a bridge', () => {
    const fixture = new Fixture(STOPPED);
    assert.deepEqual(fixture.run(viewWith(1, { role: 'following' }), 0), []);
    assert.deepEqual(fixture.run(viewWith(1), offlineGraceMs), CLEARED);
  });

  it('are cleared by a follower only if its leader cannot do that', () => {
    const fixture = new Fixture(STOPPED);
    const leader = { state: 'leading', sid: 2, health: 'sound' };
    for (const state of [{ ...leader, state: 'looking' }, leader]) fixture.receive(state);
    assert.deepEqual(fixture.run(viewWith(2)), []);
    assert.deepEqual(new Fixture(STOPPED).run(viewWith(2)), CLEARED);
  });

  it('are cleared if the server comes back without a bridge', () => {
    const fixture = new Fixture(STOPPED, 'offline');
    const view = viewWith(1, { ...UNKNOWN_BOARD, role: 'following' });
    assert.deepEqual(fixture.run(view, 59_000), []);
    assert.deepEqual(fixture.run(view), CLEARED);
  });
});
