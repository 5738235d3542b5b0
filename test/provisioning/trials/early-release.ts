/**
 * The playbooks refuse an ensemble from before 0.8.0, and the step that they name upgrades it. In
 * the first suite, each test continues from the previous one.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { buildReleased, RELEASES, type Release } from '../../helpers/apache/released.ts';
import { assertSameTrees, type ClientTree } from '../../helpers/clients/client-tree.ts';
import { run } from '../../helpers/system/processes.ts';
import { Load } from '../load.ts';
import {
  CHECKOUT_CONFIG,
  CHECKOUT_SCRIPT,
  checkoutBinds,
  startCheckouts,
} from '../manual-installs.ts';
import { ansibleEnvironment } from '../rig/play.ts';
import { Site, WAIT_MS } from '../site.ts';
import { awaitOutput } from '../user-steps.ts';

const PACKAGED = findRelease('0.3.0');
/** This release had no package. */
const CLONED = findRelease('0.1.0');
const ALL_REFUSED =
  /board1, board2 and board3 is older than 0\.8\.0.*ansible -K -i INVENTORY (.*?)\. /;
const THIRD_REFUSED = /on board3 is older than 0\.8\.0/;
const SKIPPED_REFUSED = /skips the server at \S+, which seems to run a release before 0\.8\.0/;
const WITHOUT_THIRD = ['--limit', '!board3'];
const STATE = `systemctl show -p MainPID picket picket-host; dpkg-query --show picket
  find /etc /var/cache -xdev -type f -exec md5sum {} + | sort`;

const site = await Site.start({ boards: 3, binds: checkoutBinds(CLONED) });
const { rig } = site;
const third = rig.board(3);
after(() => rig.stop());
await site.addReleasePackage(PACKAGED);

describe('an ensemble of 0.3.0', () => {
  let tree: ClientTree;
  let stopArguments: string;
  before(async () => {
    tree = await setUpPackaged();
  });

  it('is refused, and stays as it is, while it runs', async () => {
    const state = await site.runOnAll(STATE);
    for (const playbook of ['site', 'reboot', 'upgrade']) {
      const output = await site.assertRefused(ALL_REFUSED, playbook);
      stopArguments = ALL_REFUSED.exec(output)?.[1] ?? '';
    }
    assert.deepEqual(await site.runOnAll(STATE), state);
  });

  it('is refused while one server runs, even if --limit skips it', async () => {
    await site.runOnAll('systemctl stop picket', [rig.board(1), rig.board(2)]);
    await site.assertRefused(THIRD_REFUSED, 'upgrade');
    await site.assertRefused(SKIPPED_REFUSED, 'upgrade', ...WITHOUT_THIRD);
  });

  it('is upgraded by the step in the message, with its data', async () => {
    await runAnsible(`ansible -i "$0" ${stopArguments}`);
    await site.assertRefused(/only 0\.8\.0 or later/, 'upgrade', '-e', 'picket_version=0.3.0');
    await site.play('upgrade');
    await assertUpgraded(tree);
  });

  it('is managed by site afterward', async () => {
    await site.play('site');
    await assertUpgraded(tree);
    assert.equal((await site.play('site')).changed, 0);
  });
});

it('an ensemble of 0.3.0 is upgraded without a board, which follows later', async () => {
  await Promise.all(rig.boards.map((board) => board.reflash()));
  const tree = await setUpPackaged();
  await third.cutPower();
  await site.runOnAll('systemctl stop picket', [rig.board(1), rig.board(2)]);
  await site.play('upgrade', ...WITHOUT_THIRD);
  await site.play('backup');
  await third.powerOn();
  await site.reports();
  await site.assertRefused(THIRD_REFUSED, 'upgrade');
  await site.assertRefused(SKIPPED_REFUSED, 'site', ...WITHOUT_THIRD);
  await third.sh('systemctl stop picket');
  await site.play('upgrade', '--limit', 'board3');
  await assertUpgraded(tree);
});

it('clones of 0.1.0 are taken over only once they are stopped', async () => {
  await Promise.all(rig.boards.map((board) => board.reflash()));
  await startCheckouts(site);
  const tree = await fill();
  await site.assertRefused(ALL_REFUSED, 'upgrade');
  await site.runOnAll(`${CHECKOUT_SCRIPT} stop ${CHECKOUT_CONFIG}`);
  await site.play('upgrade', '-e', `picket_checkout_config=${CHECKOUT_CONFIG}`);
  await assertUpgraded(tree);
});

function findRelease(wanted: string): Release {
  return RELEASES.find(({ version }) => version === wanted) ?? assert.fail(`no release ${wanted}`);
}

/** `$0` in `command` is the inventory. */
async function runAnsible(command: string, overrides = {}): Promise<void> {
  const env = { ...ansibleEnvironment(rig.dir, rig.ssh), ...overrides };
  await run('sh', ['-c', command, site.inventory], { env, timeoutMs: 5 * WAIT_MS });
}

/** Uses the release's own playbooks, so that the boards have the files that those wrote. */
async function setUpPackaged(): Promise<ClientTree> {
  const home = fs.mkdtempSync(path.join(rig.dir, 'release-'));
  const link = path.join(home, 'ansible_collections/picket/cluster');
  fs.mkdirSync(path.dirname(link), { recursive: true });
  fs.symlinkSync(path.join(buildReleased(PACKAGED).directory, 'ansible'), link);
  const version = `-e picket_version=${PACKAGED.version}`;
  await runAnsible(`ansible-playbook -i "$0" ${version} picket.cluster.site`, {
    ANSIBLE_COLLECTIONS_PATH: home,
  });
  return await fill();
}

async function fill(): Promise<ClientTree> {
  await Load.runWith(site, (load) => load.waitForProgress());
  return await site.tree();
}

async function assertUpgraded(tree: ClientTree): Promise<void> {
  for (const { version } of await site.reports()) assert.ok(version.includes(packageVersion()));
  assertSameTrees([tree, await site.tree()], [0, 1]);
  await awaitOutput(third, 'picket status || true', /^Healthy/);
}
