/** What the records of scripted ensembles tell about their elections. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  describeTransfer,
  ELECTIONS_MAX,
  type ElectionRecord,
  transferReasonOf,
  VOTES_MAX,
} from '../../../../node/core/elections/election-record.ts';
import {
  type ElectionSource,
  tellElection,
} from '../../../../node/core/elections/election-story.ts';
import { serverName, summarizeRecord } from '../../../../node/core/elections/election-text.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { decodeElections } from '../../../../node/server/admin/events/election-format.ts';
import { encodeHistory } from '../../../../node/server/admin/events/event-format.ts';
import { ZabLab } from '../../../helpers/zab/zab-lab.ts';

function startCluster(participants: number, seed = 1, observers = 0) {
  const prng = new Prng(seed);
  const cluster = new ZabLab({ participants, observers, prng });
  const running = () => [...cluster.nodes.values()].filter(({ peer }) => peer !== null);
  const recordsOf = (sid: number) => cluster.node(sid).peer?.elections.records;
  const leaderSid = () => cluster.leaders[0];
  const settle = (): number => {
    const isSettled = () => {
      const leader = leaderSid();
      return running().every(({ peer }) => peer?.isServing && peer.leaderSid === leader);
    };
    assert.ok(cluster.waitUntil(isSettled), 'all running servers have one leader');
    cluster.wait(200);
    return isSettled() ? (leaderSid() ?? 0) : settle();
  };
  const lastOf = (sid: number): ElectionRecord => recordsOf(sid)?.at(-1) ?? assert.fail();
  const tell = (overrides: [number, ElectionSource][] = []) => {
    const sids = [...cluster.nodes.keys()];
    const sources = sids.map((sid) => [sid, recordsOf(sid) ?? 'noResponse'] as const);
    return tellElection(lastOf(settle()), new Map([...sources, ...overrides]), serverName);
  };
  const write = (): void => {
    for (const sid of cluster.leaders) cluster.write(sid, 'x');
    cluster.wait(1500);
  };
  for (const sid of cluster.nodes.keys()) cluster.start(sid);
  settle();
  write();
  return { cluster, prng, settle, lastOf, recordsOf, tell, write };
}

test('equal histories: the higher id wins, and the dead leader has no part', () => {
  const { cluster, tell, lastOf } = startCluster(3);
  cluster.crash(3);
  const { summary, diagram, parts, gaps } = tell();
  assert.equal(summary, 'Server 2 won: both had the same writes, and it has the higher id.');
  assert.deepEqual(diagram?.steps.map(({ remark }) => remark).slice(2), [
    'Server 1 changes its vote to server 2: the same zxid, a higher id.',
    'Server 2 is elected with the votes of servers 1 and 2.',
  ]);
  assert.ok(diagram?.steps.every(({ from, receivers }) => from !== 2 && !receivers?.includes(2)));
  assert.deepEqual(gaps, ['The part of server 3 is missing: no response.']);
  assert.match(parts[0]?.text ?? '', /leader 3.*had every.*Detection \d+ ms, voting \d+ ms, sync/);
  assert.match(summarizeRecord(lastOf(1))[0], /^election: server 2 won: both had the same writes/);
});

test('the diagram marks the voters without a vote, but not one whose record is missing', () => {
  const { cluster, tell } = startCluster(5);
  cluster.crash(1);
  cluster.crash(5);
  assert.deepEqual(tell([[2, 'unsupported']]).diagram?.absent, [
    { party: 0, label: 'no vote' },
    { party: 4, label: 'former leader' },
  ]);
});

test('newer writes win, and the loser reports how it caught up', () => {
  const { cluster, tell, write } = startCluster(3);
  cluster.crash(2);
  write();
  write();
  cluster.crash(3);
  cluster.start(2);
  const { summary, parts } = tell();
  assert.equal(summary, 'Server 1 won: it had newer writes than server 2.');
  assert.match(parts[1]?.text ?? '', /had just started\. It received 2 transactions \(DIFF\)/);
});

test('a later epoch wins, and the loser discards its uncommitted write', () => {
  const { cluster, tell, settle, write } = startCluster(3);
  cluster.cut([[1, 2]]);
  write();
  cluster.crash(3);
  cluster.heal();
  settle();
  cluster.crash(2);
  cluster.start(3);
  const { summary, parts } = tell();
  assert.equal(summary, 'Server 1 won: it was in a later epoch than server 3.');
  assert.match(parts[1]?.text ?? '', /discarded uncommitted writes/);
});

test('a server that needed several attempts says why', () => {
  const { cluster, tell } = startCluster(3);
  cluster.hold('dial 1->2');
  cluster.crash(3);
  cluster.wait(3000);
  cluster.release('dial 1->2');
  assert.match(tell().parts[0]?.text ?? '', /It needed \d attempts; the last began with: \w/);
});

test('a degraded board declines, and only its own record knows why', () => {
  const { cluster, tell } = startCluster(3);
  cluster.input(cluster.node(2), { type: 'boardDegraded', isDegraded: true });
  cluster.crash(3);
  const reason = 'Server 1 won: server 2 declined to lead, because its board is degraded.';
  assert.equal(tell().summary, reason);
  const { summary, gaps } = tell([[2, 'unsupported']]);
  assert.match(summary, /^Server 1 won: (server 2 declined to lead|no other .* better vote)\.$/);
  assert.match(gaps.join(), /server 2 is missing: ZooKeeper keeps no record/);
});

test('a transfer has a reason and no votes', () => {
  const { cluster, tell } = startCluster(3);
  cluster.input(cluster.node(3), {
    type: 'transferLeadership',
    cause: 'request',
    reason: '84 °C',
    untilMs: 1e9,
  });
  cluster.wait(3000);
  const { summary, diagram } = tell();
  assert.match(summary, /^Server [12] took over: server 3 transferred leadership to it \(84 °C\)/);
  assert.equal(diagram, null);
});

test('the cause of a transfer is written and read as in release 0.7.0', () => {
  const cause = 'leadership transfer: picket.leader.prefer is site=home';
  assert.equal(describeTransfer('picket.leader.prefer is site=home'), cause);
  assert.equal(transferReasonOf(cause), 'picket.leader.prefer is site=home');
  const stall = 'the journal has been stalled for 300 ms';
  assert.equal(transferReasonOf(stall), stall);
});

test('only a leader that transfers leadership has handed over, whatever the reason says', () => {
  for (const type of ['transferLeadership', 'resign'] as const) {
    const { cluster, settle, lastOf } = startCluster(3);
    const reason = 'leadership transfer: asked';
    cluster.input(cluster.node(3), { type, cause: 'request', reason, untilMs: 0 });
    cluster.wait(3000);
    settle();
    assert.deepEqual(
      [1, 2, 3].map((sid) => cluster.node(sid).peer?.elections.isHandover(lastOf(sid))),
      [false, false, type === 'transferLeadership'],
    );
  }
});

test('a server that returns has joined, and knows nothing about the votes', () => {
  const { cluster, tell, settle, lastOf } = startCluster(3);
  cluster.crash(3);
  settle();
  cluster.start(3);
  assert.match(tell().gaps.join(), /^No record shows that server 3 voted/);
  assert.equal(summarizeRecord(lastOf(3))[0], 'election: joined leader 2');
  const alone = tell([1, 2].map((sid) => [sid, 'noResponse']));
  assert.equal(alone.summary, 'Server 2 became the leader; no record of the votes is available.');
  assert.equal(alone.diagram, null);
  const { summary } = tellElection({ epoch: 9, leader: 77 }, new Map(), serverName);
  assert.equal(summary, 'No record shows an election of server 77.');
});

test('random failovers: each change of a vote follows a message with that vote', () => {
  for (let seed = 1; seed <= 8; seed += 1) {
    const { cluster, prng, tell, settle, recordsOf, write } = startCluster(5, seed, 4);
    for (let round = 0; round < 3; round += 1) {
      const victims = new Set([settle(), 1 + prng.below(5)]);
      for (const sid of victims) cluster.crash(sid);
      const { diagram, parts } = tell();
      const { parties = [], steps = [] } = diagram ?? {};
      const context = `seed ${seed}: ${JSON.stringify(steps)}`;
      assert.equal(parties.length, 5, context);
      assert.ok(steps.length <= 12, context);
      assert.equal(parts.filter(({ isObserver }) => isObserver).length, 4);
      for (const [index, { from, label, remark }] of steps.entries()) {
        if (!remark.includes('changes its vote')) continue;
        const causes = steps.slice(0, index).filter((it) => it.label === label);
        assert.ok(
          causes.some(({ receivers }) => receivers?.includes(from)),
          context,
        );
      }
      for (const sid of victims) cluster.start(sid);
      settle();
      write();
    }
    const records = recordsOf(1) ?? [];
    assert.deepEqual(decodeElections(1, encodeHistory(1, [], records)), records);
  }
});

test('the records are bounded', () => {
  const { cluster, settle, recordsOf, lastOf } = startCluster(3);
  for (let i = 0; i < 2 * ELECTIONS_MAX; i += 1) {
    cluster.input(cluster.node(settle()), { type: 'resign', reason: 'test' });
    cluster.wait(100);
  }
  settle();
  assert.equal(recordsOf(1)?.length, ELECTIONS_MAX);
  for (const sid of [2, 3]) cluster.crash(sid);
  cluster.wait(5000);
  for (let electionEpoch = 100; electionEpoch < 200; electionEpoch += 1) {
    const vote = { leader: 2, zxid: 0, peerEpoch: 0, state: 0, version: 2, config: '' } as const;
    const notification = { ...vote, electionEpoch };
    cluster.input(cluster.node(1), { type: 'notification', from: 2, notification });
  }
  cluster.wait(1000);
  cluster.start(2);
  settle();
  assert.equal(lastOf(1).votes.length, VOTES_MAX);
  assert.ok(lastOf(1).omittedVotes > 100);
});

test('a response with foreign or hostile records is read safely', () => {
  const record = { ...startCluster(3).lastOf(1), cause: 'EIO: /srv/secret \u001b[2J' };
  const [header = ''] = encodeHistory(1, [], [record]).split('\n');
  const { elections } = JSON.parse(header);
  const others = [null, 7, { ...record, outcome: 'lottery' }, { ...record, epoch: '1' }];
  const text = JSON.stringify({ ...JSON.parse(header), elections: [...others, ...elections] });
  assert.deepEqual(decodeElections(1, text), [{ ...record, cause: 'EIO: … ?[2J' }]);
  assert.equal(decodeElections(2, text), null);
});
