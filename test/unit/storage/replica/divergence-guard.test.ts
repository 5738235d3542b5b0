/** When a server reports its digest, and what it does after diverging. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import { DivergenceGuard } from '../../../../node/storage/replica/divergence-guard.ts';
import { Quarantine } from '../../../../node/storage/replica/quarantine.ts';
import { Replica } from '../../../../node/storage/replica/replica.ts';
import { quietLog } from '../../../helpers/mqtt/mqtt.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { SimDisk } from '../../../helpers/storage/sim-disk.ts';
import { create, TreeDriver } from '../../../helpers/tree/tree-driver.ts';
import { zabConfig } from '../../../helpers/zab/zab-config.ts';

class GuardHarness {
  readonly clock = new VirtualClock();
  readonly driver = new TreeDriver();
  readonly replica = new Replica(this.driver.tree, null);
  readonly guard: DivergenceGuard;
  readonly sent: unknown[] = [];
  readonly halts: string[] = [];
  private readonly reports: number[] = [];
  private readonly disk = new SimDisk();

  constructor(sid: number, participants: number, observers = 0) {
    this.guard = new DivergenceGuard({
      sid,
      verifier: zabConfig({ sid, participants, observers }).verifier,
      replica: this.replica,
      quarantine: new Quarantine({ disk: this.disk, dataDir: '/data', dataLogDir: '/data' }),
      isDiverged: false,
      timers: this.clock,
      log: quietLog,
      sendToLeader: (message) => this.recordReport(message),
      send: (link, message) => this.sent.push([link, message]),
      halt: (reason) => this.halts.push(reason),
    });
  }

  write(): void {
    const { tree } = this.driver;
    this.driver.write(create(`/z${tree.lastZxid}`));
    this.replica.digests.record(tree.lastZxid, tree.digest);
    this.guard.onApplied(tree.lastZxid);
  }

  /** Advances the clock and returns the zxids reported since the last call. */
  advance(ms: number): number[] {
    this.clock.time.runFor(ms);
    return this.reports.splice(0);
  }

  get isMarked(): boolean {
    return this.disk.listSync('/data/diverged').includes('found');
  }

  private recordReport(message: ZabMessage): void {
    assert.equal(message.type, 'digest');
    if (message.type !== 'digest') return;
    assert.equal(message.digest, this.replica.digests.at(message.zxid));
    this.reports.push(message.zxid);
  }
}

describe('the digest report of a learner', () => {
  it('is sent when the learner starts serving, and once after writes stop', () => {
    const learner = new GuardHarness(2, 3);
    learner.write();
    learner.guard.onRoleChanged('following');
    assert.deepEqual(learner.advance(5000), [1]);
    learner.write();
    assert.deepEqual(learner.advance(500), []);
    assert.deepEqual(learner.advance(2000), [2]);
    assert.deepEqual(learner.advance(60_000), []);
  });

  it('is sent at every 128th zxid while there are writes', () => {
    const learner = new GuardHarness(2, 3);
    learner.guard.onRoleChanged('following');
    learner.advance(0);
    const reports: number[] = [];
    for (let i = 0; i < 300; i += 1) {
      learner.write();
      reports.push(...learner.advance(400));
    }
    assert.deepEqual(reports, [128, 256]);
  });

  it('is sent only while the learner has a leader', () => {
    const learner = new GuardHarness(2, 3);
    learner.guard.onRoleChanged('looking');
    for (let i = 0; i < 130; i += 1) learner.write();
    assert.deepEqual(learner.advance(60_000), []);
  });
});

describe('the digest check on a leader', () => {
  function createLeader(voters = 3): GuardHarness {
    const leader = new GuardHarness(1, voters);
    leader.write();
    leader.guard.onRoleChanged('leading');
    return leader;
  }

  it('notifies a diverged learner and keeps running', () => {
    const leader = createLeader();
    const digest = leader.replica.digests.at(1) ?? '';
    leader.guard.onLearnerMessage(20, 2, { type: 'digest', zxid: 1, digest });
    leader.guard.onLearnerMessage(30, 3, { type: 'digest', zxid: 1, digest: 'f'.repeat(16) });
    assert.deepEqual(leader.sent, [[30, { type: 'diverged', zxid: 1, digest }]]);
    assert.deepEqual(leader.halts, []);
  });

  it('halts if its own tree differs from that of a quorum', () => {
    const leader = createLeader();
    const digest = 'f'.repeat(16);
    for (const sid of [2, 3])
      leader.guard.onLearnerMessage(sid, sid, { type: 'digest', zxid: 1, digest });
    assert.match(
      leader.halts.join(),
      /^the tree differs from that of a quorum at 0x1: .*f{16} there$/,
    );
    assert.ok(leader.isMarked);
  });

  it('ignores digests for a zxid that it no longer has or has not reached', () => {
    const leader = createLeader(5);
    for (const sid of [2, 3, 4, 5]) {
      const digest = (sid === 5 ? 'e' : 'f').repeat(16);
      leader.guard.onLearnerMessage(sid, sid, { type: 'digest', zxid: 7, digest });
    }
    assert.equal(leader.replica.metrics.counters.digest_mismatches_count, 0);
    assert.deepEqual([leader.halts, leader.sent], [[], []]);
  });
});

describe('a server with corrupted memory', () => {
  for (const [role, sid, participants, observers, isMarked] of [
    ['follower', 2, 3, 0, true],
    ['observer of one voter', 2, 1, 1, true],
    ['only voter', 1, 1, 0, false],
  ] as const) {
    it(`halts and ${isMarked ? 'marks' : 'does not mark'} its data: ${role}`, () => {
      const server = new GuardHarness(sid, participants, observers);
      server.write();
      server.guard.onRoleChanged(sid === 1 ? 'leading' : 'following');
      const node = server.driver.tree.get('/z0');
      assert.ok(node !== undefined);
      node.version += 1;
      server.advance(2000);
      assert.deepEqual(server.halts, ['/z0 changed in memory without a transaction']);
      assert.equal(server.isMarked, isMarked);
    });
  }
});
