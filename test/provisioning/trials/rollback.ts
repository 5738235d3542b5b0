/** Upgrades each released package to this version and rolls back, with cluster TLS in between. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { isBefore, RELEASES } from '../../helpers/apache/released.ts';
import { Load } from '../load.ts';
import { playThroughPowerCut } from '../power-cut.ts';
import { assertAgent, LAST_WITHOUT_LOOP } from '../service.ts';
import { Site } from '../site.ts';

const AUTO_AGENT = ['-e', 'picket_host_agent=auto'];

const site = await Site.start({ boards: 3 });
after(() => site.rig.stop());

async function install(playbook: string, version: string, ...args: string[]): Promise<void> {
  await site.play(playbook, '-e', `picket_version=${version}`, ...args);
  for (const report of await site.reports()) assert.ok(report.version.includes(version));
}

// 0.1.0 had no Debian package. The `takeover` trial covers it.
for (const release of RELEASES.filter(({ version }) => version !== '0.1.0')) {
  // The release's package would overwrite the current one, and nothing would be upgraded.
  const skip = release.version === packageVersion() && 'package.json still has this version';
  test(`upgrades from ${release.version} and rolls back, under load`, { skip }, async (t) => {
    await Promise.all(site.rig.boards.map((board) => board.reflash()));
    await site.addReleasePackage(release);
    await install('site', release.version);
    const hasTls = !isBefore(release, '0.3.0');
    if (!hasTls) await site.assertRefused(/run picket.cluster.upgrade first/, 'secure');
    const summary = await Load.runWith(site, async (load) => {
      await install('upgrade', packageVersion());
      assert.deepEqual(load.unexpectedDisconnects, []);
      if (release === LAST_WITHOUT_LOOP) {
        await assertAgent('full', site.rig.boards);
        await install('upgrade', packageVersion(), ...AUTO_AGENT);
        await assertAgent('loop', site.rig.boards);
      }
      if (hasTls) {
        await site.assertStage('require');
        await install('upgrade', release.version, ...AUTO_AGENT);
        await site.assertStage('require');
        if (isBefore(release, '0.8.0')) await assertAgent('full', site.rig.boards);
        return;
      }
      await site.assertStage('off');
      for (const stage of ['accept', 'prefer', 'require']) {
        const args = ['-e', `picket_cluster_tls=${stage}`];
        await playThroughPowerCut(site, load, { playbook: 'secure', args, turn: 2 });
        await site.assertStage(stage);
      }
      await site.play('secure', '-e', 'picket_cluster_tls=off');
      await install('upgrade', release.version);
    });
    t.diagnostic(summary);
  });
}
