/** The leader's timers, probes and pauses, on a manual clock with the default delay of 60 s. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  sidsWithRole,
  toConfiguration,
} from '../../../../../node/core/zab/membership/configuration.ts';
import {
  MembershipProblem,
  parseMembership,
} from '../../../../../node/core/zab/membership/parse-membership.ts';
import { voterListOf } from '../../../../../node/core/zab/voter-list.ts';
import { AutomaticVoters } from '../../../../../node/server/runtime/board/automatic-voters.ts';
import type { ConnectedServer } from '../../../../../node/server/runtime/board/member-timers.ts';
import { ManualTimers } from '../../../../helpers/sim/manual-clock.ts';

const VOTING = { max: 3, isEligible: true, hasVote: true, domains: [] };
const SIDS = [1, 2, 3, 4, 5];

function parse(lines: readonly string[], version: number) {
  const members = parseMembership(lines.join('\n'), version);
  assert.ok(!(members instanceof MembershipProblem));
  return toConfiguration(members);
}

function withVoters(count: number, firstHost = 'board1') {
  const lines = SIDS.map((sid) => {
    const host = sid === 1 ? firstHost : `board${sid}`;
    return `server.${sid}=${host}:2888:3888${sid > count ? ':observer' : ''}`;
  });
  return parse(lines, count);
}

/** Server 1 leads 2 and 3. Of the observers, 4 is online and 5 is offline. */
class Term extends ManualTimers {
  readonly configurations = { committed: withVoters(3), pending: null, isReconfigured: false };
  readonly offline = new Set([5]);
  readonly overrides = new Map<number, Partial<ConnectedServer>>();
  readonly reports = new Map<number, object>();
  readonly changes: string[] = [];
  probe = (): Error | null => null;
  isRefusing = false;
  proposalCount = 0;
  readonly runtime = new AutomaticVoters({
    sid: 1,
    config: { max: 3, isEligible: true, delayMs: 60_000 },
    configurations: this.configurations,
    timers: this,
    domains: () => new Map(),
    lastZxid: () => this.nowMs(),
    connected: () =>
      new Map(SIDS.filter((sid) => !this.offline.has(sid)).map((sid) => [sid, this.server(sid)])),
    isInDoubt: () => false,
    dialCheck: { probe: (_sid, _boot, done) => done(this.probe()) },
    service: {
      reconfigure: (lines, version, done) => {
        this.proposalCount += 1;
        assert.equal(version, this.configurations.committed.configVersion);
        assert.equal(lines.length, SIDS.length);
        if (this.isRefusing) return done(null);
        this.configurations.committed = parse(lines, version + 1);
        done(version + 1);
      },
    },
    onCommitted: (text) => this.changes.push(text),
  });

  override afterIteration(action: () => void): void {
    action();
  }

  /** Returns the voters after that time. */
  run(seconds: number): string {
    for (let i = 0; i < seconds; i += 1) {
      this.advance(1000);
      this.runtime.update();
    }
    return sidsWithRole(this.configurations.committed.servers, 'participant').join('');
  }

  private server(sid: number): ConnectedServer {
    const report = { boot: 'b', zxid: this.nowMs(), voting: VOTING, ...this.reports.get(sid) };
    return {
      link: sid,
      isCounted: true,
      isHealthy: true,
      voters: null,
      report,
      ...this.overrides.get(sid),
    };
  }
}

describe('automatic voters on a leader', () => {
  it('replaces a voter only after it was offline for the whole delay', () => {
    const term = new Term();
    for (let reboot = 0; reboot < 3; reboot += 1) {
      term.offline.delete(3);
      term.run(1);
      term.offline.add(3);
      assert.equal(term.run(60), '123');
    }
    assert.equal(term.runtime.waitsFor, 'server 3 may still return; the delay is 60 s');
    assert.equal(term.run(1), '124');
    assert.match(term.changes.join(), /^promoted server 4 and demoted server 3, because server 3 /);
  });

  it('names the standby that it will promote, from the failure until the commit', () => {
    const term = new Term();
    const nextAfter = (seconds: number): string => {
      term.run(seconds);
      return term.runtime.nextVoters.join();
    };
    assert.equal(nextAfter(15), '');
    term.offline.add(3);
    assert.equal(nextAfter(1), '4');
    term.offline.delete(3);
    assert.equal(nextAfter(1), '');
    term.offline.add(3);
    assert.equal(nextAfter(60), '4');
    assert.equal(nextAfter(1), '');
    assert.equal(term.proposalCount, 1);
  });

  it('counts the 10 s of a standby from its last connection', () => {
    const term = new Term();
    term.offline.add(3);
    term.run(55);
    assert.deepEqual(term.runtime.standbys, [4]);
    term.overrides.set(4, { link: 9 });
    assert.equal(term.run(10), '123');
    assert.equal(term.run(1), '124');
  });

  const voting = (sid: number, fields: object) => (term: Term) =>
    term.reports.set(sid, { voting: { ...VOTING, ...fields } });
  const otherVoters = voterListOf(withVoters(4).verifier);
  const obstacles: [string, (term: Term) => unknown][] = [
    ['4 has no vote', voting(4, { hasVote: false })],
    ['no standby can replace server 3; server 5', voting(4, { isEligible: false })],
    ['4 does not report', (term) => term.reports.set(4, { voting: undefined })],
    ['4 has damaged data', (term) => term.reports.set(4, { dataProblem: 'bad checksum' })],
    ['4 has not been synchronized', (term) => term.reports.set(4, { zxid: 1 })],
    ['4 failed a probe', (term) => Object.assign(term, { probe: () => new Error('firewall') })],
    ['2 did not report picket.voters=3', voting(2, { max: 5 })],
    ['2 did not report', (term) => term.reports.set(2, { voting: undefined })],
    ['servers 2 and 3', (term) => term.overrides.set(2, { isCounted: false })],
    ['2 have different voters', (term) => term.overrides.set(2, { voters: otherVoters })],
    [
      'at 0.0.0.0',
      (term) => Object.assign(term.configurations, { committed: withVoters(3, '0.0.0.0') }),
    ],
    ['in progress', (term) => Object.assign(term.configurations, { pending: withVoters(4) })],
  ];
  for (const [reason, obstruct] of obstacles) {
    it(`waits with "${reason}" until that ends`, () => {
      const term = new Term();
      term.run(20);
      obstruct(term);
      term.offline.add(3);
      assert.equal(term.run(100), '123');
      assert.ok(term.runtime.waitsFor.includes(reason), term.runtime.waitsFor);
      term.reports.clear();
      term.overrides.clear();
      term.probe = () => null;
      Object.assign(term.configurations, { committed: withVoters(3), pending: null });
      assert.equal(term.run(12), '124');
      assert.equal(term.runtime.waitsFor, '');
    });
  }

  it('drops a change if the voter returns or the term ends during the probe', () => {
    for (const event of [(it: Term) => it.offline.delete(3), (it: Term) => it.runtime.stop()]) {
      const term = new Term();
      term.offline.add(3);
      term.run(30);
      term.probe = () => {
        event(term);
        return null;
      };
      assert.equal(term.run(100), '123');
    }
  });

  it('swaps for health after ten minutes, and once in ten minutes', () => {
    const term = new Term();
    term.offline.clear();
    term.run(100);
    term.overrides.set(2, { isHealthy: false }).set(3, { isHealthy: false });
    assert.equal(term.run(600), '123');
    assert.match(term.runtime.waitsFor, /degraded servers 2 and 3 can be replaced after 600 s/);
    assert.equal(term.run(1), '134');
    assert.equal(term.run(599), '134');
    assert.equal(term.run(1), '145');
  });

  it('leaves a manual change alone for one delay', () => {
    const term = new Term();
    term.run(100);
    term.configurations.committed = withVoters(4);
    assert.equal(term.run(60), '1234');
    assert.match(term.runtime.waitsFor, /manual change/);
    assert.equal(term.run(1), '134');
  });

  it('promotes nobody between the steps of a manual change', () => {
    const term = new Term();
    term.run(100);
    term.configurations.committed = withVoters(2);
    assert.equal(term.run(10), '12');
    assert.equal(term.run(1), '123');
  });

  it('changes nothing once the leader itself is demoted', () => {
    const term = new Term();
    const lines = SIDS.map(
      (sid) => `server.${sid}=board${sid}:2888:3888${sid < 3 ? ':observer' : ''}`,
    );
    term.run(100);
    term.configurations.committed = parse(lines, 9);
    assert.equal(term.run(100), '345');
    assert.equal(term.runtime.waitsFor, 'a leadership transfer is in progress');
  });

  it('retries a refused change once per delay', () => {
    const term = new Term();
    term.offline.add(3);
    term.isRefusing = true;
    term.run(180);
    assert.deepEqual([term.proposalCount, term.changes], [2, []]);
    term.isRefusing = false;
    assert.equal(term.run(1), '124');
  });
});
