/** `picket.leader.prefer` on complete servers, clause by clause. Server 1 is at home. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { LEASE_PATH, MARKER_PATH, TURN_PATH } from '../../node/core/boards/restart-turn.ts';
import { parseServerStats } from '../../node/core/boards/server-stats.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import { formatServerLine } from '../../node/core/zab/membership/server-line.ts';
import { createFinding } from '../helpers/boards/fake-board.ts';
import { Boards } from './boards.ts';
import type { Plan } from './plan.ts';
import { ROLE_CHANGES } from './self-care/plans.ts';
import type { SimBoard } from './world/sim-board.ts';

const HOT = createFinding({ reason: 'the processor was at 82 °C' });
const ACL = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
/** Fewer heartbeats make simulated time cheaper. */
const CONFIG = ['picket.heartbeat.intervalMs=1000', 'picket.heartbeat.limitMs=3000'];

class Sites extends Boards {
  /** Three voters, unless `plan` has more. The highest id wins the first election. */
  static async start(plan: Partial<Plan> = {}, prepare?: (sites: Sites) => void): Promise<Sites> {
    const sites = new Sites(3, CONFIG, { plan: { preference: { homeSids: [1] }, ...plan } });
    prepare?.(sites);
    for (const board of sites.ensemble.boards) board.start();
    await sites.runFor(8000);
    assert.ok((sites.leader?.sid ?? 0) > 2);
    return sites;
  }

  get leader(): SimBoard | undefined {
    return this.ensemble.leader;
  }

  get home(): SimBoard {
    return this.ensemble.board(1);
  }

  /** For running servers, whose only promises are sensor polls. It is faster than `runFor`. */
  async runUntil(ms: number, isDone = (): boolean => false): Promise<void> {
    const { time } = this.ensemble;
    const endMs = time.nowMs + ms;
    for (let settledMs = time.nowMs; !isDone() && time.runNext(endMs); ) {
      if (time.nowMs - settledMs < 50) continue;
      settledMs = time.nowMs;
      await undefined;
    }
    if (!isDone()) time.nowMs = endMs;
  }

  async expectLeader(sid: number, withinMs: number): Promise<void> {
    await this.runUntil(withinMs, () => this.leader?.sid === sid);
    assert.equal(this.leader?.sid, sid);
  }

  async expectNoChange(ms: number): Promise<void> {
    const epoch = this.leader?.peer?.peer.epoch;
    assert.notEqual(epoch, undefined);
    await this.runUntil(ms, () => this.leader?.peer?.peer.epoch !== epoch);
    assert.equal(this.leader?.peer?.peer.epoch, epoch);
  }

  async restart(board: SimBoard | undefined): Promise<void> {
    board?.cutPower();
    await this.runFor(6000);
    board?.start();
    await this.runFor(3000);
  }

  /** Afterwards, only the board at home knows its past. */
  async restartOthers(): Promise<void> {
    await this.runFor(1000);
    for (const sid of [2, 3]) await this.restart(this.ensemble.board(sid));
    assert.notEqual(this.leader, this.home);
  }

  lastElection(sid: number) {
    return this.ensemble.board(sid).peer?.peer.elections.records.at(-1);
  }
}

describe('a leader outside the preferred domain', () => {
  it('hands over after 30 s, without an election, and again after a crash', async () => {
    const sites = await Sites.start();
    await sites.expectNoChange(22_000);
    await sites.expectLeader(1, 5000);
    await sites.expectNoChange(40_000);
    assert.equal(sites.lastElection(3)?.outcome, 'transfer');
    assert.match(`${sites.lastElection(3)?.cause}`, /transfer: picket.leader.prefer is site=home/);
    await sites.restart(sites.home);
    await sites.expectNoChange(26_000);
    await sites.expectLeader(1, 10_000);
  });

  it('gives distant voters the time to prepare', async () => {
    const sites = await Sites.start({ participants: 5, delayMaxMs: 250 });
    await sites.expectLeader(1, 40_000);
    await sites.runFor(3000);
    assert.equal(sites.lastElection(1)?.outcome, 'transfer');
  });

  it('stays for an observer, or a voter with no or another preference', async () => {
    const preference = { homeSids: [1, 2, 4], outdatedSid: 1 };
    const sites = await Sites.start({ observers: 1, preference }, ({ ensemble }) => {
      const board = ensemble.board(2);
      const domains = new Map([[2, new Map([['rack', 'a']])]]);
      board.config = { ...board.config, domains, preferredDomain: 'rack=a' };
    });
    await sites.expectNoChange(40_000);
  });

  it('hands over although a follower lacks the key', async () => {
    const sites = await Sites.start({ preference: { homeSids: [1], outdatedSid: 2 } });
    await sites.expectLeader(1, 30_000);
  });

  it('stays if a quorum cannot take part in a transfer', async () => {
    const sites = await Sites.start({ participants: 5 });
    for (const learner of sites.leader?.peer?.peer.leading?.learners ?? [])
      learner.supportsTransfer = learner.sid === 1;
    await sites.expectNoChange(40_000);
  });

  it('waits a minute after a transfer that ended in an election', async () => {
    const sites = await Sites.start();
    await sites.runUntil(21_000);
    sites.home.drive.stall(8000);
    await sites.expectLeader(2, 8000);
    await sites.runFor(1000);
    sites.leader?.transferLeadership();
    await sites.expectLeader(3, 2000);
    await sites.expectNoChange(50_000);
    await sites.expectLeader(1, 15_000);
  });

  it('returns after 30 s to a voter that lost the leadership in an outage', async () => {
    const sites = await Sites.start();
    await sites.expectLeader(1, 30_000);
    await sites.expectNoChange(30_000);
    sites.home.freeze();
    await sites.runFor(6000);
    sites.home.thaw();
    await sites.runFor(2000);
    await sites.expectNoChange(26_000);
    await sites.expectLeader(1, 10_000);
  });

  it('waits longer for a voter that keeps failing as the leader', async () => {
    const sites = await Sites.start();
    for (const _ of [1, 2]) {
      await sites.expectLeader(1, 35_000);
      await sites.runFor(2000);
      await sites.restart(sites.home);
    }
    await sites.expectNoChange(115_000);
    await sites.expectLeader(1, 10_000);
  });

  it('waits while a follower has just lost its link to the successor', async () => {
    const sites = await Sites.start({}, ({ ensemble }) => {
      for (const board of ensemble.boards) board.stats = parseServerStats({ version: '0.7.0' });
    });
    const { network } = sites.ensemble;
    const follower = sites.ensemble.board(2);
    await sites.runFor(21_000);
    network.cut(follower.host, sites.home.host);
    network.cut(sites.home.host, follower.host);
    await sites.expectNoChange(40_000);
    assert.ok((follower.peer?.roleMs ?? 0) > 60_000);
    network.healAll();
    await sites.expectLeader(1, 15_000);
  });

  it('remembers that a voter had damaged data', async () => {
    const sites = await Sites.start();
    const peer = sites.home.peer ?? assert.fail();
    const value = { ...peer.dataStatus, state: 'damaged', reason: 'a snapshot is damaged' };
    Object.defineProperty(peer, 'dataStatus', { value, configurable: true });
    await sites.runFor(3000);
    Reflect.deleteProperty(peer, 'dataStatus');
    await sites.expectNoChange(40_000);
  });

  it('waits for a voter that is behind', async () => {
    const sites = await Sites.start();
    await sites.runUntil(19_000);
    sites.home.drive.stall(8000);
    await sites.create(3, '/a');
    await sites.expectNoChange(6500);
    await sites.expectLeader(1, 40_000);
  });

  it('remembers a degraded voter, even if that reboots and the leader changes', async () => {
    const sites = await Sites.start();
    sites.home.sensors.findings = [HOT];
    await sites.expectNoChange(30_000);
    sites.home.sensors.findings = [];
    await sites.restart(sites.home);
    sites.leader?.transferLeadership();
    await sites.expectLeader(2, 1000);
    await sites.expectNoChange(40_000);
  });

  it('learns from a voter that it was degraded', async () => {
    const sites = await Sites.start();
    sites.home.sensors.findings = [HOT];
    await sites.runFor(2000);
    sites.home.sensors.findings = [];
    await sites.restartOthers();
    await sites.expectNoChange(40_000);
  });

  it('waits ten minutes for a voter that has handed over, under any leader', async () => {
    const sites = await Sites.start();
    await sites.expectLeader(1, 30_000);
    // Until then, the former leader would decline in the next election too.
    await sites.expectNoChange(30_000);
    sites.home.transferLeadership();
    await sites.restartOthers();
    await sites.expectNoChange(575_000);
    await sites.expectLeader(1, 10_000);
  });

  it('does not return to a voter that stepped down for a stalled journal', async () => {
    const sites = await Sites.start();
    await sites.expectLeader(1, 30_000);
    await sites.runFor(2000);
    sites.home.drive.stall(6000);
    for (let count = 0; count < 8; count += 1) {
      sites.client(2);
      await sites.runFor(1000);
    }
    assert.match(`${sites.lastElection(1)?.cause}`, /journal has been stalled/);
    await sites.expectNoChange(40_000);
  });

  it("waits for the end of a restart's turn", async () => {
    const sites = await Sites.start();
    await sites.create(2, TURN_PATH);
    const client = sites.client(2);
    await sites.runFor(500);
    const path = `${TURN_PATH}/lock-`;
    client.request({ type: OpCode.create, path, data: null, acl: ACL, flags: 3, ttlMs: 0 });
    await sites.expectNoChange(60_000);
    client.stop();
    await sites.expectLeader(1, 40_000);
  });

  for (const request of [
    { type: OpCode.create, path: MARKER_PATH, data: null, acl: ACL, flags: 0, ttlMs: 0 },
    { type: OpCode.setData, path: LEASE_PATH, data: null, version: 0 },
  ] as const) {
    it(`waits until an interrupted restart has expired in ${request.path}`, async () => {
      const sites = await Sites.start();
      const client = sites.client(2);
      await sites.runFor(500);
      client.request(request);
      await sites.expectNoChange(44_000);
      await sites.expectLeader(1, 5000);
    });
  }

  it('waits for the end of a reconfiguration', async () => {
    const sites = await Sites.start({ reconfig: ROLE_CHANGES, diskLatencyMaxMs: 100 });
    await sites.runUntil(21_000);
    const { peer } = sites.ensemble.board(3);
    const { configurations } = peer?.peer ?? {};
    assert.ok(peer && configurations);
    const lines = peer.config.servers.map((it) => `server.${it.sid}=${formatServerLine(it)}`);
    await sites.runUntil(6000, () => {
      if (configurations.pending === null)
        peer.leaderService?.reconfigure(lines, -1, () => undefined);
      return peer.role !== 'leading';
    });
    assert.equal(sites.leader?.sid, 3);
    await sites.expectLeader(1, 3000);
  });

  it('waits while the files list different voters', async () => {
    const sites = await Sites.start({ observers: 1 });
    sites.ensemble.configure(sites.ensemble.board(2), [1, 2, 3, 4]);
    await sites.restart(sites.ensemble.board(2));
    assert.ok(sites.ensemble.board(2).isServing);
    await sites.expectNoChange(40_000);
  });
});

describe('the preference', () => {
  it('delays no transfer for health, though no voter in the domain is ready', async () => {
    const sites = await Sites.start();
    sites.home.sensors.findings = [HOT];
    sites.ensemble.board(3).sensors.findings = [HOT];
    await sites.expectLeader(2, 6000);
  });

  it('delays no transfer for health right after its own', async () => {
    const sites = await Sites.start();
    await sites.expectLeader(1, 30_000);
    sites.home.sensors.findings = [HOT];
    await sites.runFor(6000);
    assert.match(`${sites.lastElection(1)?.cause}`, /leadership transfer: the processor/);
  });

  it('lets an urgent request hurry its transfer', async () => {
    const sites = await Sites.start();
    await sites.runUntil(21_000);
    sites.ensemble.board(2).drive.stall(20_000);
    const { peer } = sites.ensemble.board(3);
    await sites.runUntil(5000, () => peer?.peer.history.acceptedEpoch !== peer?.peer.epoch);
    await sites.expectNoChange(500);
    peer?.transferLeadership('the processor was at 82 °C');
    await sites.expectLeader(1, 300);
  });

  it('makes any other transfer stay in the domain if it can', async () => {
    const sites = await Sites.start({ preference: { homeSids: [1, 2] } }, ({ ensemble }) => {
      const at = (site: string) => new Map([['site', site]]);
      const domains = new Map([
        [1, at('home')],
        [2, at('home')],
        [3, at('away')],
      ]);
      for (const board of ensemble.boards) board.config = { ...board.config, domains };
    });
    await sites.runUntil(58_000);
    const sid = sites.leader?.sid ?? 0;
    assert.ok(sid < 3);
    sites.leader?.stop();
    await sites.expectLeader(3 - sid, 1000);
  });

  it('changes no election', async () => {
    const sites = await Sites.start({ participants: 5, preference: { homeSids: [1, 2] } });
    await sites.runUntil(58_000);
    sites.leader?.kill();
    await sites.expectLeader(5, 5000);
  });

  it('is ignored by automatic voters', async () => {
    const voters = { max: 3, delayMs: 2000, racks: [] } as const;
    const setup = { observers: 1, reconfig: ROLE_CHANGES, voters, preference: { homeSids: [4] } };
    // Without other domains, a promotion would not spread the voters.
    const sites = await Sites.start(setup, ({ ensemble }) => {
      for (const board of ensemble.boards.slice(0, 3))
        board.config = { ...board.config, domains: new Map() };
    });
    await sites.expectNoChange(40_000);
    assert.equal(sites.ensemble.board(4).peer?.role, 'observing');
    sites.home.cutPower();
    await sites.expectLeader(4, 90_000);
  });
});
