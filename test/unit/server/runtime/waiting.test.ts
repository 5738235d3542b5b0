/** The content and rate of the warnings about a server that is not serving or a slow write. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServerSpec } from '../../../../node/common/config/peer-config.ts';
import { AMNESIAC_ZXID, NO_VOTE, PeerState } from '../../../../node/core/zab/election/vote.ts';
import { MembershipMemory } from '../../../../node/core/zab/membership-memory.ts';
import { MajorityVerifier } from '../../../../node/core/zab/quorum-verifier.ts';
import { createQuotaWarner } from '../../../../node/server/proposals/quota-warnings.ts';
import { SlowFlushMonitor } from '../../../../node/server/runtime/waiting/slow-flushes.ts';
import { WaitMonitor } from '../../../../node/server/runtime/waiting/wait-monitor.ts';
import type {
  WaitingConfig,
  WaitingPeer,
} from '../../../../node/server/runtime/waiting/wait-reason.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

const verifier = new MajorityVerifier({ version: 0, participants: [1, 2, 3], observers: [] });
const servers = [1, 2, 3].map((sid): ServerSpec => {
  return { sid, host: `pi${sid}`, quorumPort: 1, electionPort: 2, role: 'participant' };
});

const NO_CONFLICT = { ensembleId: null, foreignServers: [], isOutvoted: false, refusal: null };

/** Server 1 of three, which has just started waiting. */
function startWaiting(
  overrides: Partial<WaitingPeer> = {},
  remembered = '1:2:3',
  obstacle?: string,
  config: Partial<WaitingConfig> = {},
) {
  const [clock, log, counts] = [new VirtualClock(), new RecordingLog(), { redials: 0 }];
  const members = new MembershipMemory(1, verifier, [remembered], () => 0);
  const monitor = new WaitMonitor({
    config: {
      configVersion: 0,
      voters: { max: 0 },
      sid: 1,
      file: 'zoo.cfg',
      installation: 'manual',
      servers,
      maxNotificationIntervalMs: 60_000,
      initLimitTicks: 10,
      tickTimeMs: 2000,
      ...config,
    },
    clock,
    log,
    peer: {
      verifier,
      members,
      leaderSid: -1,
      assumesFirstStart: false,
      mayVote: true,
      ...NO_CONFLICT,
      describeCatchUp: () => '',
      ...overrides,
    },
    blockedBy: () => obstacle ?? null,
    redial: () => counts.redials++,
    onPolled: () => undefined,
  });
  monitor.start();
  const receiveVote = (from: number, zxid = 1): string => {
    const vote = { ...NO_VOTE, zxid, state: PeerState.looking, electionEpoch: 1 };
    monitor.onInput({
      type: 'notification',
      from,
      notification: { ...vote, version: 2, config: '' },
    });
    return monitor.reason ?? '';
  };
  return { watch: monitor, time: clock.time, log, counts, receiveVote };
}

test('an isolated server warns after three seconds, then every ten minutes, and redials', () => {
  const { watch: monitor, time, log, counts } = startWaiting();
  time.runFor(2999);
  assert.deepEqual([log.lines.length, counts.redials], [0, 0]);
  time.runFor(600_000);
  const line = 'warn: not serving: 1 of 3 servers reachable; not enough for a quorum';
  assert.deepEqual(log.lines, [`${line}; missing: server 2 (pi2), server 3 (pi3)`]);
  time.runFor(1);
  monitor.end();
  time.runFor(3_600_000);
  assert.deepEqual(log.lines.slice(1), [log.lines[0], 'info: serving after waiting 603 s']);
  assert.deepEqual([monitor.reason, counts.redials], [null, 601]);
});

test('with automatic voters, only an empty server suspects that its file is outdated', () => {
  const suspects = (mayVote: boolean, max: 0 | 5, configVersion = 0) => {
    const { watch } = startWaiting({ mayVote }, '1:2:3', undefined, {
      voters: { max },
      configVersion,
    });
    return watch.reason?.includes('repeat picket join');
  };
  assert.equal(suspects(false, 5), true);
  assert.equal(suspects(true, 5), false);
  assert.equal(suspects(false, 0), false);
  assert.equal(suspects(false, 5, 0x100000004), false);
});

test('a server that is waiting for its address logs that as its reason for not serving', () => {
  const { time, log } = startWaiting({}, '1:2:3', 'waiting for an address');
  time.runFor(60_000);
  assert.deepEqual(log.lines, ['warn: not serving: waiting for an address']);
});

test('a link that flaps for an hour produces twelve log lines', () => {
  const { watch: monitor, time, log, receiveVote } = startWaiting();
  for (let count = 0; count < 1800; count += 1) {
    receiveVote(2);
    time.runFor(1000);
    monitor.onInput({ type: 'electionLink', sid: 2, isUp: false });
    time.runFor(1000);
  }
  assert.equal(log.lines.length, 12);
});

test('an unplugged server is reported missing, although its connection is open', () => {
  const { watch: monitor, time, receiveVote } = startWaiting();
  receiveVote(2);
  monitor.end();
  time.runFor(5000);
  monitor.start();
  assert.match(receiveVote(3), /^2 of 3 .*missing: server 2 \(pi2\)$/);
  time.runFor(90_000);
  assert.match(monitor.reason ?? '', /^1 of 3/);
});

test('the reason explains why a reachable majority is not enough', () => {
  assert.match(
    startWaiting({ assumesFirstStart: true }).receiveVote(2),
    /new ensemble waits for all.*server 3/,
  );
  assert.match(startWaiting().receiveVote(2, AMNESIAC_ZXID), /server 2 cannot vote/);
  assert.match(startWaiting({ mayVote: false }).receiveVote(2), /server 1 cannot vote/);
  assert.match(
    startWaiting({}, '1:2:3:4:5').receiveVote(2),
    /majority of the previous voters 1, 2, 3, 4, 5/,
  );
  assert.match(startWaiting({ leaderSid: 2 }).receiveVote(2), /quorum port of leader 2/);
});

test('slow flushes are logged once a minute, much slower ones immediately, a hung one once', () => {
  const [clock, log] = [new VirtualClock(), new RecordingLog()];
  const flushes = new SlowFlushMonitor(1000, clock, log);
  for (const flushMs of [1000, 1200, 1300, 5000, 5100]) flushes.recordFlush(flushMs);
  flushes.startMonitoring(() => clock.nowMs());
  clock.time.runFor(60_000);
  flushes.recordFlush(1100);
  const times = log.lines.map((line) => /\w+ \d+ m?s/.exec(line)?.[0]);
  assert.deepEqual(times, ['took 1200 ms', 'took 5000 ms', 'after 10 s', 'took 1100 ms']);
});

test('a thousand exceeded quotas produce twenty log lines a minute', () => {
  const [clock, log] = [new VirtualClock(), new RecordingLog()];
  const warn = createQuotaWarner(clock, log);
  for (let index = 0; index < 1000; index += 1) {
    warn({ path: `/${index}`, unit: 'count', value: 2, limit: 1, isHard: false });
    clock.time.runFor(100);
  }
  assert.equal(log.lines.length, 40);
});
