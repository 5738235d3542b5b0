/**
 * Kills the leader under an application that knows all servers: at least once while its session is
 * on a follower, and once while it is on that leader.
 */
import assert from 'node:assert/strict';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { interopTest, startKazoo, withEnsemble } from '../../helpers/interop/harness.ts';
import type { SoftwareName } from '../../helpers/interop/software.ts';
import { awaitLeader, type Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { type Program, until } from '../../helpers/system/processes.ts';
import { CURATOR_OPTIONS, startCurator } from './curator.ts';
import { LOAD_TIMEOUT_MS } from './load.ts';

export type Target = 'Picket' | 'ZooKeeper';

export interface Application {
  readonly sessionId: bigint;
  /**
   * Waits until it has done more work, and checks that it still has its session and ephemerals.
   * Returns the number of errors and disconnections that it has seen since it started.
   */
  verify(): Promise<number>;
}

/** The client picks its server, so it can take a few kills to move it. */
const KILLS_MAX = 12;
const TIMEOUT_MS = 4 * LOAD_TIMEOUT_MS;
/** Allows sessions of 40 s. A failed election costs ZooKeeper `initLimit`, which is shorter. */
const OPTIONS = { ...CURATOR_OPTIONS, tickTimeMs: 2000, initLimit: 7 };
/** On a busy test machine, elections and heartbeats can take longer than the defaults allow. */
const PATIENCE = ['picket.clients.electionPatienceMs=15000', 'picket.heartbeat.limitMs=10000'];

/** Declares a test on three servers. */
export function failoverTest(
  name: string,
  target: Target,
  needs: readonly SoftwareName[],
  body: (ensemble: Ensemble) => Promise<void>,
): void {
  const start = (): Promise<Ensemble> =>
    target === 'Picket'
      ? PicketEnsemble.start(3, { ...OPTIONS, config: PATIENCE })
      : ApacheEnsemble.start(3, OPTIONS);
  const all: readonly SoftwareName[] = target === 'Picket' ? needs : [...needs, 'zookeeper'];
  interopTest(`${name}: ${target}`, all, () => withEnsemble(start(), body), TIMEOUT_MS);
}

/** Curator, which uses ZooKeeper's Java client, and kazoo each hold a lock and keep writing. */
export function clientFailoverTests(target: Target): void {
  failoverTest('Curator and kazoo outlive the leader', target, ['curator', 'kazoo'], async (it) => {
    const hosts = it.connectString;
    const curator = await startCurator('Failover', [hosts, '/curator'], ['-DsessionMs=40000']);
    await killLeaderInBothRoles(it, await lockHolder(curator));
    await curator.stop();
    const kazoo = startKazoo('kazoo_failover.py', hosts, '/kazoo');
    await killLeaderInBothRoles(it, await lockHolder(kazoo));
  });
}

export async function killLeaderInBothRoles(ensemble: Ensemble, app: Application): Promise<void> {
  const remaining = new Set(['leader', 'follower']);
  for (let kills = 0; remaining.size > 0; kills += 1) {
    assert.ok(kills < KILLS_MAX, `the session was never on a ${[...remaining]}`);
    const errorsBefore = await app.verify();
    const leader = await awaitLeader(ensemble);
    const sid = await serverOfSession(ensemble, app.sessionId);
    const role = sid === leader ? 'leader' : 'follower';
    // If this role is done, kill the client's server, so that it tries another.
    const victim = remaining.delete(role) ? leader : sid;
    await ensemble.kill(victim);
    const errors = (await app.verify()) - errorsBefore;
    const what = `${errors} errors on server ${sid} after killing ${victim}; ${leader} was leader`;
    // ZooKeeper's followers close all connections during an election.
    assert.equal(errors === 0, victim !== sid && ensemble instanceof PicketEnsemble, what);
    await ensemble.restart(victim);
  }
}

function serverOfSession(ensemble: Ensemble, sessionId: bigint): Promise<number> {
  const field = `sid=0x${BigInt.asUintN(64, sessionId).toString(16)},`;
  return until(`a connection with ${field}`, LOAD_TIMEOUT_MS, async () => {
    for (const { sid, clientPort } of ensemble.servers) {
      if ((await fourLetter(clientPort, 'cons')).includes(field)) return sid;
    }
    return undefined;
  });
}

/** A program that prints `SESSION id`, and answers each line of input with `ERRORS n`. */
async function lockHolder(program: Program): Promise<Application> {
  const [, id = ''] = await program.waitFor(/^SESSION (-?\d+)\n/m, LOAD_TIMEOUT_MS);
  return {
    sessionId: BigInt(id),
    verify: async () => {
      program.write('verify\n');
      return Number((await program.waitFor(/^ERRORS (\d+)\n/m, LOAD_TIMEOUT_MS))[1]);
    },
  };
}
