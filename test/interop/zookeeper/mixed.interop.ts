/**
 * Ensembles of Apache ZooKeeper and Picket servers, with each kind as leader, follower and
 * observer. Every kind of write goes through every member, and each member is killed and restarted.
 * Learners catch up by DIFF, by SNAP and from an empty disk, and a deposed leader discards
 * uncommitted writes. Whenever all servers are up, their trees must be equal. With
 * PICKET_INTEROP_ON=apache all members run ZooKeeper.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { MixedEnsemble, type MixedPlan } from '../../helpers/apache/mixed.ts';
import {
  fullRunTest,
  interopTest,
  onApache,
  startKazoo,
  withEnsemble,
} from '../../helpers/interop/harness.ts';
import {
  awaitLeader,
  connectStringOf,
  type Ensemble,
  hostPort,
} from '../../helpers/servers/ensemble.ts';
import { assertEqualTrees } from './tree-dump.ts';

/** More than the 500 transactions that ZooKeeper keeps in memory. */
const FAR_BEHIND = 700;

/** Makes a ZooKeeper leader send a SNAP instead of a DIFF from its on-disk log. */
const NO_DIFF_FROM_DISK = ['snapshotSizeFactor=-1'];

/** A ZooKeeper leader's log messages for learner synchronization. */
const DIFF = /Sending DIFF zxid/;
const SNAP = /Sending snapshot last zxid of peer/;
const DIFF_FROM_DISK = /Use txnlog and committedLog for peer/;
/** A TRUNC is logged at debug level only. */
const TRUNC = /^(?!.*Sending (DIFF|snapshot)).*Synchronizing with Learner sid/s;
const ANY_SYNC = /Synchronizing with Learner sid/;

function startMixed(plan: MixedPlan): Promise<Ensemble> {
  const observers = (plan.apacheObservers ?? 0) + (plan.picketObservers ?? 0);
  return onApache
    ? ApacheEnsemble.start(plan.apache + plan.picket, {
        observers,
        config: plan.apacheConfig ?? [],
      })
    : MixedEnsemble.start(plan);
}

/** The ensemble under test, and a counter for the rounds of writes. */
class Run {
  readonly ensemble: Ensemble;
  private rounds = 0;

  constructor(ensemble: Ensemble) {
    this.ensemble = ensemble;
  }

  get sids(): number[] {
    return this.ensemble.servers.map((server) => server.sid);
  }

  others(...except: number[]): number[] {
    return this.sids.filter((sid) => !except.includes(sid));
  }

  /** Every kind of write through each of `sids`. */
  async writeRound(sids: readonly number[] = this.sids): Promise<void> {
    this.rounds += 1;
    const hosts = connectStringOf(this.ensemble, sids);
    await startKazoo('mixed_work.py', hosts, '/work', `round-${this.rounds}`).awaitSuccess();
  }

  async writeBulk(sids: readonly number[]): Promise<void> {
    const hosts = connectStringOf(this.ensemble, sids);
    await startKazoo('mixed_bulk.py', hosts, '/bulk', String(FAR_BEHIND)).awaitSuccess();
  }

  hasQuorum(sids: readonly number[]): boolean {
    const voters = this.ensemble.servers.filter((server) => !server.observer);
    return voters.filter(({ sid }) => sids.includes(sid)).length * 2 > voters.length;
  }

  /** Waits until all servers are serving; returns the leader. */
  async awaitAllServing(): Promise<number> {
    await this.ensemble.awaitServing();
    return await awaitLeader(this.ensemble);
  }
}

/** Kills and restarts each member in turn. The others keep writing if they form a quorum. */
async function restartEach(run: Run): Promise<void> {
  for (const sid of run.sids) {
    await run.ensemble.kill(sid, 'SIGKILL');
    const rest = run.others(sid);
    if (run.hasQuorum(rest)) {
      await run.ensemble.awaitServing(rest);
      await run.writeRound(rest);
      await restartAndCheckSync(run, sid, DIFF);
    } else {
      await run.ensemble.restart(sid);
      await run.awaitAllServing();
    }
    await run.writeRound([sid]);
    await assertEqualTrees(run.ensemble, `after the restart of ${sid}`);
  }
}

/** Makes `sid` miss more writes than the leader keeps in memory, and then wipes its disk. */
async function testFarBehind(run: Run, sid: number, syncPattern = SNAP): Promise<void> {
  const rest = run.others(sid);
  if (!run.hasQuorum(rest)) return;
  for (const isWiped of [false, true]) {
    await run.ensemble.kill(sid, 'SIGKILL');
    await run.writeBulk(rest);
    if (isWiped) wipe(run.ensemble, sid);
    await restartAndCheckSync(run, sid, isWiped ? SNAP : syncPattern);
    await run.writeRound([sid]);
    const description = isWiped ? 'lost its disk' : `missed ${FAR_BEHIND} writes`;
    await assertEqualTrees(run.ensemble, `after ${sid} ${description}`);
  }
}

/**
 * Restarts `sid` and waits until it has caught up. A ZooKeeper leader's log must match
 * `syncPattern`, to confirm that the scenario tested the intended kind of synchronization.
 */
async function restartAndCheckSync(run: Run, sid: number, syncPattern: RegExp): Promise<void> {
  const { ensemble } = run;
  const leader = await awaitLeader(ensemble);
  const log = path.join(ensemble.server(leader).dir, 'server.log');
  const before = readIfExists(log).length;
  await ensemble.restart(sid);
  assert.equal(await run.awaitAllServing(), leader, 'the leader is unchanged');
  if (before > 0) assert.match(readIfExists(log).slice(before), syncPattern);
}

function readIfExists(file: string): string {
  return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
}

function wipe(ensemble: Ensemble, sid: number): void {
  const data = path.join(ensemble.server(sid).dir, 'data');
  for (const name of fs.readdirSync(data)) {
    if (name !== 'myid') fs.rmSync(path.join(data, name), { recursive: true });
  }
}

/**
 * The leader logs a write that no follower receives, and is killed; the others elect a new leader.
 * When it restarts, its uncommitted tail is removed by a TRUNC, or by a SNAP if the new epoch
 * already has writes.
 */
async function testUncommittedWrites(run: Run): Promise<void> {
  await testUncommittedWrite(run, TRUNC, async () => undefined);
  await testUncommittedWrite(run, SNAP, (rest) => run.writeRound(rest));
}

async function testUncommittedWrite(
  run: Run,
  syncPattern: RegExp,
  proceed: (rest: readonly number[]) => Promise<void>,
): Promise<void> {
  const { ensemble } = run;
  const leader = await run.awaitAllServing();
  const rest = run.others(leader);
  const program = startKazoo('mixed_orphan.py', hostPort(ensemble.server(leader)), '/orphan');
  await program.waitFor(/^READY$/m);
  await Promise.all(rest.map((sid) => ensemble.kill(sid, 'SIGKILL')));
  program.write('go\n');
  await program.waitFor(/^LOST$/m, 90_000);
  assert.doesNotMatch(program.output, /ACKNOWLEDGED/, 'a write without a quorum was acknowledged');
  await ensemble.kill(leader, 'SIGKILL');
  program.write('end\n');
  await program.awaitSuccess();
  await Promise.all(rest.map((sid) => ensemble.restart(sid)));
  await proceed(rest);
  // Accept any kind of sync here: a Picket leader may step down without logging the write.
  await restartAndCheckSync(run, leader, onApache ? syncPattern : ANY_SYNC);
  await run.writeRound([leader]);
  const tree = await assertEqualTrees(ensemble, `after ${leader} came back with an orphaned write`);
  const orphans = [...tree.keys()].filter((name) => name.startsWith('/orphan'));
  assert.deepEqual(orphans, [], 'uncommitted writes are discarded');
}

/**
 * Makes `targetSid` the leader of three voters: the third voter misses a write and the current
 * leader is killed, so that `targetSid` has the higher zxid of the remaining two.
 */
async function makeLeader(run: Run, targetSid: number): Promise<void> {
  const { ensemble } = run;
  const currentLeader = await run.awaitAllServing();
  if (currentLeader !== targetSid) {
    const [third = 0] = run.others(targetSid, currentLeader);
    await ensemble.kill(third, 'SIGKILL');
    await run.writeRound([currentLeader, targetSid]);
    await ensemble.kill(currentLeader, 'SIGKILL');
    await ensemble.restart(third);
    await ensemble.restart(currentLeader);
  }
  assert.equal(await run.awaitAllServing(), targetSid, `server ${targetSid} leads`);
}

/** Runs `body` while a session holds ephemerals; then closes it and compares all trees. */
async function withMixedEnsemble(
  plan: MixedPlan,
  body: (run: Run) => Promise<void>,
): Promise<void> {
  await withEnsemble(startMixed(plan), async (ensemble) => {
    const run = new Run(ensemble);
    await run.awaitAllServing();
    const holder = startKazoo('mixed_hold.py', ensemble.connectString, '/held');
    await holder.waitFor(/^HOLDING$/m);
    await run.writeRound();
    await assertEqualTrees(ensemble, 'after the first writes');
    await body(run);
    await run.awaitAllServing();
    await run.writeRound();
    holder.write('end\n');
    await holder.awaitSuccess();
    await assertEqualTrees(ensemble, 'at the end');
  });
}

async function testAllScenarios(run: Run, syncPattern = SNAP): Promise<void> {
  await restartEach(run);
  const leader = await run.awaitAllServing();
  for (const sid of run.others(leader)) await testFarBehind(run, sid, syncPattern);
  await testUncommittedWrites(run);
}

interopTest('mixed: two ZooKeeper servers and a Picket follower', ['zookeeper', 'kazoo'], () =>
  withMixedEnsemble({ apache: 2, picket: 1, first: 'apache' }, async (run) => {
    if (!onApache) assert.equal(await run.ensemble.mode(3), 'follower');
    await makeLeader(run, 2);
    await testAllScenarios(run, DIFF_FROM_DISK);
  }),
);

interopTest('mixed: two ZooKeeper servers and a Picket leader', ['zookeeper', 'kazoo'], () =>
  withMixedEnsemble({ apache: 2, picket: 1, first: 'apache' }, async (run) => {
    await makeLeader(run, 3);
    for (const sid of [1, 2]) await testFarBehind(run, sid, DIFF_FROM_DISK);
    await testUncommittedWrites(run);
  }),
);

fullRunTest('mixed: ZooKeeper and two Picket servers, each leading', ['zookeeper', 'kazoo'], () =>
  withMixedEnsemble(
    { apache: 1, picket: 2, apacheConfig: NO_DIFF_FROM_DISK, first: 'picket' },
    async (run) => {
      await testAllScenarios(run);
      await makeLeader(run, 1);
      await run.writeRound();
      await testFarBehind(run, 2);
      await testUncommittedWrites(run);
    },
  ),
);

interopTest('mixed: two ZooKeeper servers and a Picket observer', ['zookeeper', 'kazoo'], () =>
  withMixedEnsemble(
    { apache: 2, picket: 1, picketObservers: 1, apacheConfig: NO_DIFF_FROM_DISK, first: 'apache' },
    async (run) => {
      assert.equal(await run.ensemble.mode(3), 'observer');
      await restartEach(run);
      await testFarBehind(run, 3);
    },
  ),
);

interopTest('mixed: two Picket servers and a ZooKeeper observer', ['zookeeper', 'kazoo'], () =>
  withMixedEnsemble(
    { apache: 1, picket: 2, apacheObservers: 1, apacheConfig: NO_DIFF_FROM_DISK, first: 'picket' },
    async (run) => {
      const observer = onApache ? 3 : 1;
      assert.equal(await run.ensemble.mode(observer), 'observer');
      await restartEach(run);
      await testFarBehind(run, observer);
    },
  ),
);
