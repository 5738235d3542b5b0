/** What a server finds by itself, and how that reaches its log and its MQTT state. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { type Finding, finding } from '../../../../node/core/boards/finding.ts';
import type { BrdsResponse } from '../../../../node/server/admin/words/boards.ts';
import {
  findOwnProblems,
  type OwnFacts,
} from '../../../../node/server/ensemble/health/own-problems.ts';
import { startSelfCheck } from '../../../../node/server/main/self-check.ts';
import type { FindingSummary } from '../../../../node/server/mqtt/envelope.ts';
import { board, brds, ensemble } from '../../../helpers/boards/board-views.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

const HOUR_MS = 3_600_000;
const NOW_MS = Date.UTC(2031, 0, 1);
const hoursAgo = (hours: number) => (NOW_MS - hours * HOUR_MS) / 1000;

function problemsOf(fields: Partial<BrdsResponse>, facts: Partial<OwnFacts> = {}): string[] {
  const own = brds(ensemble(), fields);
  const all = { nowMs: NOW_MS, uptimeMs: 0, wearPercent: 89, disks: [], ...facts };
  return findOwnProblems(own, all).map((it) => `${it.severity} ${it.code}: ${it.text}`);
}

describe("a server's own problems", () => {
  it("include its certificates, but not another board's", () => {
    const certificates = [{ key: 'k', subject: 'CN=a', expiresAtMs: NOW_MS - 120 * HOUR_MS }];
    const boards = [board(1), board(2, { role: 'leading' }), board(3, { certificates })];
    assert.deepEqual(problemsOf({ boards }), []);
    assert.deepEqual(problemsOf({ boards, askedSid: 3 }), [
      'error certificate: the certificate CN=a in k of server 3 expired 5 days ago',
    ]);
  });

  it('include an offline member, on the leader only', () => {
    const boards = [board(1), board(2, { role: 'leading' }), board(3, { role: 'offline' })];
    assert.deepEqual(problemsOf({ boards }), []);
    assert.match(problemsOf({ boards, askedSid: 2 }).join(), /^error peer-unreachable: server 3/);
  });

  it('include a backup that is old or never came, but not one from the future', () => {
    const of = (latest: number, external: number, uptimeMs = 0) =>
      problemsOf(
        { lastBackupSeconds: latest, lastExternalBackupSeconds: external },
        { uptimeMs },
      ).join();
    assert.equal(of(hoursAgo(47), 0), '');
    assert.equal(of(hoursAgo(-1000), 0), '');
    assert.equal(of(0, 0, 25 * HOUR_MS), '');
    assert.match(of(0, 0, 27 * HOUR_MS), /^warning backup: .* has taken no backup$/);
    assert.match(of(hoursAgo(49), hoursAgo(49)), /^warning backup: [^:]* backup is [^:]* old$/);
    assert.match(of(hoursAgo(1), hoursAgo(49)), /backup off its card is .* old$/);
    assert.deepEqual(problemsOf({}, { uptimeMs: 1000 * HOUR_MS }), []);
  });

  it('include a disk that is nearly full or worn', () => {
    const disk = (freeBytes: number, neededBytes: number, files = 0, ffree = 0) =>
      problemsOf(
        {},
        { disks: [{ directory: '/data', freeBytes, neededBytes, files, ffree }] },
      ).join();
    assert.equal(disk(101e6, 1e6, 5000, 100), '');
    assert.match(disk(101e6, 1e6, 5000, 99), /^warning disk-full: .* 99 inodes free$/);
    assert.equal(disk(101e6, 1e6), '');
    assert.match(disk(99e6, 1e6), /^warning disk-full: the disk of \/data/);
    assert.match(disk(199e6, 100e6), /^warning disk-full/);
    assert.match(problemsOf({}, { wearPercent: 90 }).join(), /^warning board: .* 90 %/);
  });
});

describe('the self-check', () => {
  const EXPIRING = finding('warning', 'certificate', 'it expires');
  const NO_LEADER = finding('error', 'not-serving', 'no leader');

  async function start(...initial: Finding[]) {
    const [timers, log] = [new ManualTimers(), new RecordingLog()];
    const state = {
      found: initial as Finding[] | Error,
      published: [] as readonly FindingSummary[],
    };
    const stop = startSelfCheck({
      find: async () => (state.found instanceof Error ? Promise.reject(state.found) : state.found),
      publish: (findings) => Object.assign(state, { published: findings }),
      timers,
      log,
    });
    const pass = async (minutes: number) => {
      for (let seconds = 0; seconds < 60 * minutes; seconds += 2) {
        timers.advance(2000);
        await nextIteration();
      }
    };
    await nextIteration();
    return { timers, log, state, stop, pass };
  }

  it('logs a problem at once and then daily, also if it comes and goes', async () => {
    const { log, state, pass, stop, timers } = await start(EXPIRING);
    assert.deepEqual(log.lines, ['warn: needs attention: it expires']);
    state.found = [];
    await pass(1);
    assert.deepEqual(state.published, []);
    state.found = [{ ...EXPIRING, text: 'it expires sooner' }];
    await pass(24 * 60 - 2);
    assert.equal(log.lines.length, 1);
    await pass(1);
    assert.equal(log.lines.length, 2);
    state.found = [{ ...EXPIRING, severity: 'error', text: 'it expired' }];
    await pass(1);
    assert.deepEqual(log.lines.slice(2), ['error: needs attention: it expired']);
    stop();
    assert.equal(timers.pendingCount, 0);
  });

  it('ignores an election, but not a lasting lack of a leader', async () => {
    const { log, state, pass } = await start(NO_LEADER);
    // It is absent for a moment in each minute.
    for (const found of [[], [NO_LEADER], [NO_LEADER], [], [NO_LEADER], [NO_LEADER]]) {
      state.found = found;
      await pass(1 / 3);
    }
    assert.deepEqual([log.lines, state.published], [[], []]);
    await pass(2);
    assert.deepEqual(state.published, [{ code: 'not-serving', severity: 'error' }]);
    assert.equal(log.lines.length, 1);
  });

  it('tells the absences of two servers apart', async () => {
    const absent = (sid: number) => finding('error', 'peer-unreachable', `server ${sid} is off`);
    const { log, state, pass } = await start(absent(1));
    await pass(2 / 3);
    state.found = [absent(2)];
    await pass(2 / 3);
    assert.deepEqual(log.lines, []);
    await pass(1);
    state.found = [absent(3)];
    await pass(2);
    assert.deepEqual([log.count(/server 2/), log.count(/server 3/)], [1, 1]);
  });

  it('publishes each public code once, errors first, and logs the private ones too', async () => {
    const secret = { ...finding('error', 'key-differs', 'the key of server 3'), isPrivate: true };
    const backup = finding('warning', 'backup', 'old');
    const { log, state, pass } = await start(backup, EXPIRING, secret, {
      ...EXPIRING,
      severity: 'error',
    });
    await pass(1);
    assert.deepEqual(state.published, [
      { code: 'certificate', severity: 'error' },
      { code: 'backup', severity: 'warning' },
    ]);
    assert.equal(log.lines.at(-1), 'error: needs attention: key-differs');
  });

  it('outlasts a failure of its own', async () => {
    const { log, state, pass } = await start();
    state.found = new Error('EMFILE');
    await pass(5);
    assert.equal(log.count(/the self-check failed: EMFILE/), 1);
    state.found = [EXPIRING];
    await pass(1);
    assert.equal(state.published.length, 1);
  });
});
