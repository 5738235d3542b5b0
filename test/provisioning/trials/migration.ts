/** Migrates three Debian ZooKeeper servers to Picket and back, under load. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { until } from '../../helpers/system/processes.ts';
import { Load } from '../load.ts';
import { startZooKeepers } from '../manual-installs.ts';
import { playThroughPowerCut } from '../power-cut.ts';
import { Site, WAIT_MS } from '../site.ts';

const ROLLBACK_ARGS = ['-e', 'picket_to=zookeeper'];
const site = await Site.start({ boards: 3, zookeeper: true });
after(() => site.rig.stop());
await startZooKeepers(site);

async function countPicketServers(): Promise<number> {
  return (await site.reports()).filter(({ version }) => version.includes('picket')).length;
}

test('an unsupported configuration is rejected before any change', async () => {
  const board = site.rig.board(2);
  await board.sh('echo secureClientPort=2281 >>/etc/zookeeper/conf/zoo.cfg');
  await site.assertRefused(/board2: this playbook does not migrate TLS/, 'migrate');
  await board.sh('sed -i /secureClientPort/d /etc/zookeeper/conf/zoo.cfg; sync -f /');
  await site.runOnAll('test ! -e /etc/picket');
});

test('migrates to Picket and back', async (t) => {
  const summary = await Load.runWith(site, async () => {
    await site.play('migrate');
    assert.equal(await countPicketServers(), 3);
    await site.runOnAll('grep -qx maxClientCnxns=77 /etc/picket/zoo.cfg');
    await site.assertStage('off');
    await site.play('secure');
    await site.play('secure', '-e', 'picket_cluster_tls=off');
    await site.play('migrate', ...ROLLBACK_ARGS);
    assert.equal(await countPicketServers(), 0);
  });
  t.diagnostic(summary);
  await site.runOnAll('test -d /var/lib/zookeeper/version-2.before-picket.1');
});

for (const [direction, args, count] of [
  ['to Picket', [], 3],
  ['back', ROLLBACK_ARGS, 0],
] as const) {
  test(`migrates ${direction} while a board loses power`, async (t) => {
    const cut = { playbook: 'migrate', args, turn: 2 };
    t.diagnostic(await Load.runWith(site, (load) => playThroughPowerCut(site, load, cut)));
    await site.cycleAllPower();
    assert.equal(await countPicketServers(), count);
    assert.equal((await site.play('migrate', ...args)).changed, 0);
  });
}

test('a manually started server can be stopped manually after migrating back', async () => {
  const board = site.rig.board(1);
  const script = 'sudo -u zookeeper /usr/share/zookeeper/bin/zkServer.sh';
  await board.sh(`systemctl stop zookeeper; cd /; ${script} start`);
  await site.leader();
  await site.play('migrate');
  await site.play('migrate', ...ROLLBACK_ARGS);
  await board.sh(`cd /; ${script} stop`);
  await until('its server to exit', WAIT_MS, async () => !(await site.report(board)));
});
