/** A mixed ensemble in which ZooKeeper has a wrong quorum port for the highest id. */
import assert from 'node:assert/strict';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import type { ServerLine } from '../../helpers/servers/ensemble.ts';
import { claimMembers, PicketEnsemble } from '../../helpers/servers/picket.ts';

interopTest('ZooKeeper leads instead of an undialable Picket server', ['zookeeper'], async () => {
  const [closedPort = 0] = await claimPorts(1);
  const quorumPortOf = ({ sid, quorumPort }: ServerLine) => (sid === 2 ? closedPort : quorumPort);
  // With two voters, no election can finish without the undialable one.
  const members = await claimMembers(1, 2);
  const apache = await ApacheEnsemble.start(1, { foreign: members, quorumPortOf, wait: false });
  let picket: PicketEnsemble | undefined;
  try {
    picket = await PicketEnsemble.start(1, { members, foreign: apache.servers, wait: false });
    await apache.awaitServing();
    await picket.awaitServing();
    assert.equal(await apache.leader(), 1);
  } finally {
    await Promise.all([apache.stop(), picket?.stop()]);
  }
});
