import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServerSpec } from '../../../../../node/common/config/peer-config.ts';
import type { BoardView } from '../../../../../node/core/boards/board-report.ts';
import type {
  ElectionRecord,
  Outcome,
} from '../../../../../node/core/elections/election-record.ts';
import { countRefusal } from '../../../../../node/core/log-sink.ts';
import {
  decodeHistory,
  encodeHistory,
} from '../../../../../node/server/admin/events/event-format.ts';
import { EventLog } from '../../../../../node/server/admin/events/event-log.ts';
import { createLogger } from '../../../../../node/server/runtime/logger.ts';
import { board, UNKNOWN_BOARD } from '../../../../helpers/boards/board-views.ts';
import { VirtualClock } from '../../../../helpers/sim/virtual-time.ts';

const OFFLINE = { role: 'offline', health: null } as const;
const NO_LEADER = { ...UNKNOWN_BOARD, isSpare: null };
const LOST = {
  pending: { cause: 'leader 2 did not respond', formerLeader: 2, detectionMs: 500 },
  records: [],
};

function ledBy(leader: number, outcome: Outcome = 'vote') {
  return { pending: null, records: [{ leader, epoch: 7, outcome } as ElectionRecord] };
}

/** The events of server 1, starting with a healthy ensemble that server 2 leads. */
function startEvents() {
  const clock = new VirtualClock();
  const events = new EventLog(() => clock.wallMs(), clock);
  const observe = (leaderSid: number | null, third: Partial<BoardView> = {}, boot = 'a'): void => {
    const boards = [board(1), board(2, leaderSid === null ? NO_LEADER : {}), board(3, third)];
    events.servers.onBoards(boards, new Map([[3, boot]]));
  };
  observe(2);
  clock.time.runFor(10_000);
  const ofThird = (): string[] =>
    events
      .newestFirst()
      .filter(({ sid }) => sid === 3)
      .map(({ type, timeMs }) => `${type} at ${timeMs}`)
      .reverse();
  return { time: clock.time, events, observe, ofThird };
}

test('faults and elections are recorded once, and joining late is not a fault', () => {
  let nowMs = 0;
  let knownLeader: number | null = null;
  const events = new EventLog(() => nowMs);
  const observe = (
    afterMs: number,
    leaderSid: number | null,
    third: Partial<BoardView> = {},
  ): void => {
    nowMs += afterMs;
    events.servers.onBoards([board(1), board(2), board(3, third)]);
    if (leaderSid !== knownLeader) events.recordRole(leaderSid === null ? LOST : ledBy(leaderSid));
    knownLeader = leaderSid;
  };
  observe(0, 2, OFFLINE);
  observe(9000, 2);
  observe(9000, 2, { health: 'degraded', reason: '84 °C' });
  observe(1000, 2, { health: 'degraded', reason: '85 °C' });
  observe(9000, 2, OFFLINE);
  observe(1000, 2, { health: null });
  observe(9000, null, { role: null, health: null });
  observe(50, 1, OFFLINE);
  observe(1000, 1);
  assert.deepEqual(
    events.newestFirst().map(({ text }) => text),
    [
      'Server 1 was elected leader',
      'This server lost its leader: leader 2 did not respond',
      'Server 3 recovered',
      'Server 3 went offline',
      'Server 3 is degraded: 84 °C',
      'Server 2 was elected leader',
    ],
  );
});

test('a server that joins a leader does not report an election, also after its restart', () => {
  const events = new EventLog(() => 5);
  events.recordRole(ledBy(2, 'join'));
  const text = 'This server joined the ensemble, which server 2 leads';
  const joined = { timeMs: 5, kind: 'election', text, count: 1, type: 'elected', sid: 2 };
  const { events: stored } = decodeHistory(encodeHistory(1, events.faultHistory()));
  assert.deepEqual(stored, [{ ...joined, epoch: 7, hasJoined: true }]);
});

test('failures come before the election that they caused, although they are confirmed later', () => {
  const { time, events } = startEvents();
  events.recordRole(ledBy(2));
  time.runFor(1000);
  events.recordRole(LOST);
  time.runFor(100);
  events.recordRole(ledBy(1));
  time.runFor(4000);
  events.servers.onBoards([board(1), board(2, OFFLINE), board(3)]);
  time.runFor(100);
  events.servers.onBoards([board(1), board(2, OFFLINE), board(3, OFFLINE)]);
  assert.deepEqual(
    events.faultHistory().map(({ type, sid, timeMs }) => `${type} ${sid} at ${timeMs}`),
    [
      'elected 2 at 10000',
      'offline 2 at 10499',
      'leaderLost 2 at 11000',
      'elected 1 at 11100',
      'offline 3 at 15200',
    ],
  );
});

test('a flood of warnings is bounded and does not evict the event of the last halt', () => {
  const events = new EventLog(() => 100_000);
  const text = 'This server stopped: hot';
  const halt = { timeMs: 40_000, kind: 'fault', text, count: 1, type: 'stopped', sid: 1 } as const;
  events.recordStart(1, [halt]);
  const log = events.wrap(createLogger({ level: 'silent' }));
  for (let i = 0; i < 1000; i += 1) log.warn(`warning ${i >> 1}`);
  const all = events.newestFirst();
  assert.equal(all.filter(({ count }) => count === 2).length, 100);
  assert.deepEqual(all.at(-1), halt);
});

test('without a leader, a lost election connection means offline unless a vote follows', () => {
  const { time, events, observe, ofThird } = startEvents();
  observe(null, NO_LEADER);
  events.servers.onLinkDown(3);
  time.runFor(1000);
  events.servers.onVote(3, 'a');
  observe(null, { ...NO_LEADER, role: 'looking' });
  time.runFor(9000);
  events.servers.onLinkDown(3);
  time.runFor(9000);
  events.servers.onVote(3, 'b');
  assert.deepEqual(ofThird(), ['offline at 20000', 'online at 29000']);
});

test('a server that loses only its election connection is not offline', () => {
  const { time, events, observe, ofThird } = startEvents();
  events.servers.onLinkDown(3);
  time.runFor(60_000);
  observe(null, NO_LEADER);
  time.runFor(500);
  events.servers.onVote(3, 'a');
  time.runFor(60_000);
  assert.deepEqual(ofThird(), []);
});

test('a restart is recorded once, however quick it is', () => {
  const { time, events, observe, ofThird } = startEvents();
  events.servers.onLinkDown(3);
  time.runFor(50);
  events.servers.onVote(3, 'b');
  observe(2, { role: 'looking', health: null }, 'a');
  time.runFor(50);
  observe(2, {}, 'b');
  time.runFor(100);
  observe(2, {}, 'c');
  time.runFor(100);
  // The loss of the connection shows that it was not just slow to join the new leader.
  events.servers.onLinkDown(3);
  observe(1, OFFLINE, 'c');
  time.runFor(100);
  observe(1, {}, 'd');
  assert.deepEqual(ofThird(), [
    'offline at 10000',
    'online at 10100',
    'offline at 10200',
    'online at 10200',
    'offline at 10300',
    'online at 10400',
  ]);
});

test('a failure from before the start is recorded with the time that the leader reports', () => {
  const events = new EventLog(() => 9000);
  events.servers.onBoards([board(3, { ...OFFLINE, sinceMs: 4000 })]);
  assert.equal(events.newestFirst().find(({ type }) => type === 'offline')?.timeMs, 4000);
});

test('a change of members is an event, and a removed server does not go offline', () => {
  const { time, events, ofThird } = startEvents();
  const line = (sid: number, role: ServerSpec['role'], host = 'pi'): ServerSpec => {
    return { sid, host, role, quorumPort: 2888, electionPort: 3888 };
  };
  const members = [line(1, 'participant'), line(2, 'observer'), line(3, 'participant')];
  events.recordMembers(members);
  events.recordMembers([...members]);
  events.servers.onLinkDown(3);
  events.recordMembers([
    line(1, 'participant', 'new'),
    line(2, 'participant'),
    line(4, 'observer'),
  ]);
  events.servers.onBoards([board(1), board(2), board(4)]);
  time.runFor(60_000);
  assert.deepEqual(ofThird(), []);
  assert.deepEqual(
    events.newestFirst().flatMap(({ type, text }) => (type === 'members' ? text : [])),
    [
      'Members changed: server 1 has a new address, server 2 is now a voter, server 4 was added ' +
        'as an observer, server 3 was removed',
    ],
  );
});

test('a flood of refusals is aggregated, and displaces no event and no other refusal', () => {
  const { events } = startEvents();
  const before = events.newestFirst();
  const log = events.wrap(createLogger({ level: 'silent' }));
  countRefusal(log, { cause: 'peer', address: '10.0.0.9', reason: 'wrong key' }).warn('10.0.0.9');
  for (let i = 0; i < 3000; i += 1) {
    const user = `${Math.floor(i / 3)}`.padEnd(1000, 'x');
    countRefusal(log, { cause: 'httpLogin', address: '10.0.0.7', reason: 'wrong', user }).warn(
      user,
    );
  }
  assert.deepEqual(events.newestFirst(), before);
  assert.doesNotMatch(JSON.stringify(events.refusals.newestFirst(false)), /10\.0\.0|xxx|wrong/);
  const [peer, http] = events.refusals.newestFirst(true);
  assert.equal(peer?.sources?.[0]?.address, '10.0.0.9');
  assert.equal(http?.count, 3000);
  assert.deepEqual(
    http?.sources?.map(({ count }) => count),
    Array(20).fill(3),
  );
  assert.equal(http?.sources?.[0]?.user, '999'.padEnd(64, 'x'));
});
