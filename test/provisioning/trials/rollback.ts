/**
 * Upgrades the last release's package to this version, and rolls back. Each test continues from the
 * previous one.
 */
import assert from 'node:assert/strict';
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
