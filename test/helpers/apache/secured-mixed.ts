/** One ZooKeeper server between two Picket servers, for tests of TLS and SASL between them. */
import assert from 'node:assert/strict';
import { connectClient } from '../clients/client-tree.ts';
import { awaitLeader, type Ensemble, logsOf } from '../servers/ensemble.ts';
import { claimMembers, PicketEnsemble, STABLE_LEADER } from '../servers/picket.ts';
import { jaasFile } from '../servers/secured-ensemble.ts';
import { ApacheEnsemble } from './apache.ts';

export const APACHE_SID = 1;

/**
 * The Picket servers have the ids 0 and 2, so each kind both dials the other and requests a
 * callback. One of them leads when `body` starts; the ZooKeeper server may not be serving yet.
 */
export async function withSecuredMix(
  lines: {
    readonly apache: readonly string[];
    readonly picket: readonly string[];
    readonly apacheJaasFile?: string;
  },
  body: (picket: Ensemble, apache: Ensemble) => Promise<void>,
): Promise<void> {
  const members = (await claimMembers(3, 0)).filter(({ sid }) => sid !== APACHE_SID);
  const apache = await ApacheEnsemble.start(1, {
    foreign: members,
    config: [...lines.apache, 'fips-mode=false'],
    jvmFlags: [`-Djava.security.auth.login.config=${lines.apacheJaasFile ?? jaasFile()}`],
    wait: false,
  });
  let picket: Ensemble | undefined;
  try {
    const options = { members, foreign: apache.servers, hasBootstrapMarker: true };
    picket = await PicketEnsemble.start(2, {
      ...options,
      config: [...STABLE_LEADER, ...lines.picket],
    });
    await body(picket, apache);
  } catch (error) {
    const logs = `${picket === undefined ? '' : logsOf(picket, 25)}\n${logsOf(apache, 40)}`;
    throw new Error(`${error}\n${logs}`, { cause: error });
  } finally {
    await Promise.all([apache.stop(), picket?.stop()]);
  }
}

/** Replicates a write from Picket to ZooKeeper, and then one with ZooKeeper as the leader. */
export async function assertEitherKindLeads(picket: Ensemble, apache: Ensemble): Promise<void> {
  await apache.awaitServing();
  assert.equal(await apache.mode(APACHE_SID), 'follower');
  const leader = await awaitLeader(picket);
  const follower = 2 - leader;
  // After this write, ZooKeeper has the longest history of the servers that are left.
  await picket.kill(follower);
  const first = await connectClient(apache, [APACHE_SID]);
  await first.create('/first', 'led by Picket');
  await first.close();
  await picket.kill(leader);
  await picket.restart(follower);
  assert.equal(await awaitLeader(apache), APACHE_SID);
  await picket.restart(leader);
  for (const sid of [follower, leader]) {
    const client = await connectClient(picket, [sid]);
    await client.create(`/first/${sid}`, 'led by ZooKeeper');
    await client.close();
  }
}
