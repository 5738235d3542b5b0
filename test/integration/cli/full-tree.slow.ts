/** Follows the advice of `picket status` for a full tree, on boards with a real memory limit. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import type { Finding } from '../../../node/core/boards/finding.ts';
import { Cgroup, cgroupsMissing } from '../../bench/cgroup.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const MIB = 2 ** 20;
const WAIT_MS = 120_000;
const SIDS = [1, 2, 3];

test('after any advised raise, an empty server can copy the tree', async (t) => {
  const missing = cgroupsMissing();
  if (missing !== undefined) return t.skip(missing);
  const boards = SIDS.map(() => new Cgroup({ memoryBytes: 256 * MIB }));
  const ensemble = await PicketEnsemble.start(3, {
    config: [...STABLE_LEADER, `picket.tree.bytesMax=${52 * MIB}`],
    clientAddresses: true,
    nodeFlags: [],
    initLimit: 240,
    syncLimit: 120,
    commandPrefix: (sid) => boards[sid - 1]?.commandPrefix ?? [],
  });
  t.after(async () => {
    await ensemble.stop();
    for (const board of boards) board.remove();
  });
  const fillAndAsk = async (): Promise<Finding> => {
    const client = await connect(ensemble.connectString, { timeoutMs: WAIT_MS });
    const create = () => client.create('/n', randomBytes(200_000), { sequential: true });
    while (await create().catch((error) => assert.match(`${error}`, /SystemError|is full/)));
    await client.close();
    return await until('the finding', WAIT_MS, async () => {
      const { stdout } = await runPicket(['status', '--json', '--server', ensemble.connectString]);
      const findings: Finding[] = JSON.parse(stdout).findings;
      return findings.find(
        ({ code, remedy }) => code === 'tree-full' && !remedy?.includes('unknown'),
      );
    });
  };

  const [, setting] = /config set (\S+)/.exec(`${(await fillAndAsk()).remedy}`) ?? assert.fail();
  for (const sid of SIDS) {
    await ensemble.kill(sid, 'SIGTERM');
    fs.appendFileSync(path.join(ensemble.server(sid).dir, 'zoo.cfg'), `${setting}\n`);
    await ensemble.restart(sid);
  }
  const { remedy, steps } = await fillAndAsk();
  assert.match(`${remedy}`, /^delete znodes, or add memory/);
  assert.equal(steps, undefined);

  const follower = ((await awaitLeader(ensemble)) % 3) + 1;
  await ensemble.kill(follower);
  const file = path.join(ensemble.server(follower).dir, 'zoo.cfg');
  assert.equal((await runPicket(['set-aside', file])).code, 0);
  await ensemble.restart(follower, false);
  await until('the copy', WAIT_MS, async () => (await ensemble.mode(follower)) === 'follower');
});
