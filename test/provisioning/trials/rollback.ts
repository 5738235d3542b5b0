/**
 * Upgrades the last release's package to this version, and rolls back. Each test continues from the
 * previous one.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, before, test } from 'node:test';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { LAST_RELEASE } from '../../helpers/apache/released.ts';
import { Load } from '../load.ts';
import { assertAgent } from '../service.ts';
import { Site } from '../site.ts';

const CONFIG = '/etc/picket/zoo.cfg';
const JAAS = '/etc/picket/users.conf';

const site = await Site.start({ boards: 3 });
after(() => site.rig.stop());
/** Its turn is never the first. */
const third = site.rig.board(3);

async function install(playbook: string, version: string): Promise<void> {
  await site.play(playbook, '-e', `picket_version=${version}`);
  for (const report of await site.reports()) assert.ok(report.version.includes(version));
  await site.assertStage('require');
  await assertAgent('loop', site.rig.boards);
}

/** The restart proves that the last release accepts the third board's files. */
async function assertRefusedWhileServing(message: RegExp): Promise<void> {
  await third.sh('systemctl restart picket');
  await site.reports();
  const state = 'systemctl show -p MainPID picket; dpkg-query --show picket';
  const expected = await site.runOnAll(state);
  await site.assertRefused(message, 'upgrade');
  assert.deepEqual(await site.runOnAll(state), expected);
}

before(async () => {
  await site.addReleasePackage(LAST_RELEASE);
  await install('site', LAST_RELEASE.version);
});

test('refuses a zoo.cfg that does not decode, before it stops a server', async () => {
  await third.sh(`printf 'picket.mqtt.topic=k\\374che\\n' | cat - ${CONFIG} >/tmp/zoo.cfg
    cp ${CONFIG} /tmp/before.cfg; cp /tmp/zoo.cfg ${CONFIG}`);
  await assertRefusedWhileServing(/zoo\.cfg has text that is not UTF-8 on line 1;/);
  await third.sh(`cp /tmp/before.cfg ${CONFIG}`);
});

test('refuses such a JAAS file, which only the new package can judge', async () => {
  const module = 'org.apache.zookeeper.server.auth.DigestLoginModule required';
  await third.sh(`printf 'Server {\\n${module} user_bob="p\\344ss";\\n};\\n' >${JAAS}
    sed -i '1i picket.sasl.jaasFile=${JAAS}' ${CONFIG}`);
  await assertRefusedWhileServing(/users\.conf has text that is not UTF-8 on line 2;/);
  await third.sh(`iconv -f latin1 -t utf-8 -o ${JAAS} ${JAAS}`);
});

test('upgrades with a comment in Latin-1 and rolls back, under load', async (t) => {
  await third.sh(`sed -i '1i # K\\xfcche' ${CONFIG}`);
  const summary = await Load.runWith(site, async (load) => {
    await install('upgrade', packageVersion());
    await install('upgrade', LAST_RELEASE.version);
    assert.deepEqual(load.unexpectedDisconnects, []);
  });
  t.diagnostic(summary);
});

test('refuses to roll back a closed ensemble, or one with users, until site undoes that', async () => {
  const back = ['-e', `picket_version=${LAST_RELEASE.version}`];
  const refusal = /closed or has users.*picket_access=open and picket_users=\{\}/;
  await install('upgrade', packageVersion());
  await Load.runWith(site, async () => {
    await site.play('site', '-e', '{"picket_access": "closed", "picket_users": {"app": "word"}}');
    assert.deepEqual(site.takenDown, []);
  });
  await site.assertRefused(refusal, 'upgrade', ...back);

  const packages = `${site.rig.dir}/packages`;
  const name = fs.readdirSync(packages).find((it) => it.includes(`_${LAST_RELEASE.version}_`));
  await third.put(`${packages}/${name}`, '/srv/old.deb');
  const pid = await third.sh('systemctl show -p MainPID picket');
  assert.match(await third.sh('dpkg --force-confold -i /srv/old.deb'), /first open the ensemble/);
  await assert.rejects(third.sh('picket restart'), /picket\.recovery exists/);
  assert.equal(await third.sh('systemctl show -p MainPID picket'), pid);
  await assert.rejects(third.sh('systemctl restart picket'));
  await install('upgrade', packageVersion());

  await site.play('site', '-e', 'picket_access=open');
  await site.assertRefused(refusal, 'upgrade', ...back);
  await site.play('site', '-e', 'picket_users={}');
  await install('upgrade', LAST_RELEASE.version);
});
