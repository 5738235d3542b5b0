/** Running servers find and rewrite damage in real files. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { buildReleased, RELEASES, releaseSkipReason } from '../../helpers/apache/released.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const SIDS = [1, 2, 3];
const RELEASE = RELEASES.find(({ version }) => version === '0.3.0') ?? assert.fail();

/** Overwrites bytes in place, because the server may be writing elsewhere in the file. */
function damage(directory: string, suffix: string, offset: number): void {
  const name = fs.readdirSync(directory).find((it) => it.endsWith(suffix)) ?? assert.fail(suffix);
  const fd = fs.openSync(path.join(directory, name), 'r+');
  fs.writeSync(fd, 'damage', offset);
  fs.closeSync(fd);
}

test('all three servers rewrite damage under load, and survive a blackout', async (context) => {
  const main = new Map<number, string>();
  const keys = [
    'picket.repair=true',
    'picket.scrub.intervalMs=1000',
    'picket.journal.segmentBytes=262144',
  ];
  const ensemble = await PicketEnsemble.start(3, { main, config: [...STABLE_LEADER, ...keys] });
  context.after(() => ensemble.stop());
  const count = (sid: number, event: string): number =>
    ensemble.log(sid, 10_000).split(`"event":"${event}"`).length - 1;
  const client = await connectClient(ensemble, SIDS);
  context.after(() => client.close());
  const created = [await client.create('/first', '')];
  const targets = [
    ['journal', '.seg', 4100],
    ['snapshots', '.snap', 100],
  ] as const;
  for (const [round, [folder, suffix, offset]] of targets.entries()) {
    for (const { dir } of ensemble.servers) damage(path.join(dir, 'data', folder), suffix, offset);
    await until(`the repair of the ${folder}`, 60_000, async () => {
      const paths = Array.from({ length: 10 }, (_, i) => `/n${created.length + i}`);
      created.push(...(await Promise.all(paths.map((it) => client.create(it, it)))));
      return SIDS.every((sid) => count(sid, 'repaired') > round);
    });
  }
  const epochOf = async (znode = ''): Promise<number> =>
    Math.floor(Number((await client.getData(znode)).stat.czxid) / 2 ** 32);
  assert.equal(await epochOf(created.at(-1)), await epochOf('/first'), 'there was no election');
  await client.close();

  const assertSurvivesBlackout = async (): Promise<void> => {
    await Promise.all(SIDS.map((sid) => ensemble.kill(sid)));
    await Promise.all(SIDS.map((sid) => ensemble.restart(sid, false)));
    await ensemble.awaitServing();
    const tree = await assertEqualTrees(ensemble);
    for (const znode of created) assert.ok(tree.has(znode), znode);
    for (const sid of SIDS) assert.equal(count(sid, 'damaged'), 2, ensemble.log(sid));
  };
  await assertSurvivesBlackout();
  await context.test('0.3.0 opens the data', { skip: releaseSkipReason(RELEASE) }, async () => {
    for (const sid of SIDS) main.set(sid, buildReleased(RELEASE).main);
    await assertSurvivesBlackout();
  });
});
