/**
 * Automatic voters on four real servers that require logins, and whose lines have no client port.
 * Cases build on each other.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { awaitVoters, startWithVoters } from '../../helpers/servers/automatic-voters.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import type { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { connectSuperUser } from '../../helpers/servers/reconfigurable.ts';
import { countLogLines } from '../../helpers/servers/secured-ensemble.ts';
import { until } from '../../helpers/system/processes.ts';

const SIDS = [1, 2, 3, 4];

describe('automatic voters', { timeout: 300_000 }, () => {
  let ensemble: PicketEnsemble;
  let voters: number[];
  const nonVoter = (): number => SIDS.find((sid) => !voters.includes(sid)) ?? assert.fail();

  before(async () => {
    ensemble = await startWithVoters(4, {
      observers: 1,
      config: ['enforce.auth.enabled=true', 'enforce.auth.schemes=digest'],
      configOf: (sid) => [`picket.domain.${sid}=rack=${'aabc'[sid - 1]}`],
    });
  });
  after(() => ensemble?.stop());

  it("spreads the voters over racks that only each board's own file names", async () => {
    voters = await awaitVoters(ensemble, [3, 4]);
    assert.equal(voters.length, 3);
    const change = /the leader promoted .*; the voters are servers [12], 3 and 4/;
    await until('each voter to log the change once', 30_000, () =>
      voters.every((sid) => countLogLines(ensemble, sid, change) === 1),
    );
    assert.equal(countLogLines(ensemble, 4, /update the file/), 0);
  });

  it('replaces a dead leader with a wiped observer while no client writes', async () => {
    const wiped = nonVoter();
    await ensemble.kill(wiped, 'SIGKILL');
    const dataDir = path.join(ensemble.server(wiped).dir, 'data');
    for (const name of fs.readdirSync(dataDir)) {
      if (name !== 'myid') fs.rmSync(path.join(dataDir, name), { recursive: true });
    }
    await ensemble.restart(wiped);
    const leader = await awaitLeader(ensemble);
    await ensemble.kill(leader, 'SIGKILL');
    voters = await awaitVoters(
      ensemble,
      SIDS.filter((sid) => sid !== leader),
    );
    assert.equal(nonVoter(), leader);
  });

  it('survives a second failure, and takes the first server back', async () => {
    const leader = await awaitLeader(ensemble);
    const client = await connectSuperUser(ensemble, voters.find((sid) => sid !== leader) ?? 0);
    try {
      await client.create('/kept', '');
      await ensemble.kill(leader, 'SIGKILL');
      await awaitLeader(ensemble, leader);
      await client.create('/kept/on-two', '');
      await ensemble.restart(nonVoter());
      const survivors = SIDS.filter((sid) => sid !== leader);
      assert.deepEqual(await awaitVoters(ensemble, survivors), survivors);
      await client.create('/kept/on-two/on-three', '');
    } finally {
      await client.close();
    }
  });
});
