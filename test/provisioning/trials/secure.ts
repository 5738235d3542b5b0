/**
 * secure.yml under load: up and down through the stages, key rotation and client TLS. In between,
 * every other playbook runs on an ensemble without a plain port.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { Load } from '../load.ts';
import { playThroughPowerCut } from '../power-cut.ts';
import { readUnitProperty } from '../service.ts';
import { LOWER_VERSION, Site } from '../site.ts';

const site = await Site.start({ boards: 5 }, LOWER_VERSION);
after(() => site.rig.stop());
const boards = (...numbers: number[]) => numbers.map((number) => site.rig.board(number));
const FIRST_THREE = boards(1, 2, 3);
const LATER_MEMBERS = boards(1, 2, 4, 5);
const CERTIFICATES = path.join(site.rig.dir, 'certificates');
const COMMAND = `picket_command=${process.execPath} ${REPO_DIR}/deploy/bin/picket.js`;
const ACCEPT = [COMMAND, 'picket_client_tls=accept', 'picket_tls_clients=app'].join('\n');
const REQUIRE = ACCEPT.replace('=accept', '=require');
const REPLACEMENT = 'picket_id=3';
const VERBOSE = ['-vvv', '--diff'];
const readCertificateFile = (name: string) => fs.readFileSync(`${CERTIFICATES}/${name}`, 'utf8');

/** The key that all of `members` have as their only one. */
async function clusterKey(members = FIRST_THREE): Promise<string> {
  const script = 'test ! -e /etc/picket/cluster-key.new; head -n 1 /etc/picket/cluster-key';
  const [key = '', ...others] = new Set(await site.runOnAll(script, members));
  assert.deepEqual(others, []);
  return key.trim();
}

async function assertClientPorts(ports: string, members = FIRST_THREE): Promise<void> {
  const script = "ss -Hltn | grep -oE ':2[12]81 ' | sort -u | tr -d ':\\n'";
  for (const found of await site.runOnAll(script, members)) assert.equal(found.trim(), ports);
}

function assertNoSecrets(output: string, ...keys: string[]): void {
  const privateKey = readCertificateFile('boards/board1.pem').split('\n')[2] ?? '';
  for (const secret of [privateKey, ...keys.flatMap((key) => [key, btoa(key.slice(0, 42))])])
    assert.ok(!output.includes(secret), 'the output contains a secret');
}

test('check mode lists the rounds and changes nothing', async () => {
  site.writeInventory([1, 2, 3]);
  await site.play('site', '-e', 'picket_cluster_tls=off');
  site.writeInventory([1, 2, 3], {}, ACCEPT);
  const { output } = await site.play('secure', '--check', '--diff', '-e', 'picket_key_version=2');
  assert.match(output, /to accept, add the new key, open both.*to prefer, switch.*to require/s);
  assert.match(output, /^\+picket\.cluster\.tls=accept$/m);
  await site.assertStage('off', FIRST_THREE);
  assert.ok(!fs.existsSync(CERTIFICATES));
});

test('stage, key and client TLS change together, despite a power cut', async (t) => {
  const oldKey = await clusterKey();
  const args = ['-e', 'picket_key_version=2'];
  const secure = (load: Load) =>
    playThroughPowerCut(site, load, { playbook: 'secure', args, turn: 5 });
  t.diagnostic(await Load.runWith(site, secure, FIRST_THREE));
  await site.assertStage('require', FIRST_THREE);
  await assertClientPorts('2181 2281');
  assert.notEqual(await clusterKey(), oldKey);
  const { changed, output } = await site.play('secure', ...args);
  assert.equal(changed, 0, output);
  assert.match(output, /Cluster TLS: require. Key version: 2. Client TLS: accept, on port 2281/);
});

test('the plain port closes, and host agents follow a rotation', async (t) => {
  const pem = readCertificateFile('clients/app.pem');
  site.clientTls = { ca: readCertificateFile('board-ca.pem'), key: pem, cert: pem };
  site.writeInventory([1, 2, 3], {}, REQUIRE);
  const oldKey = await clusterKey();
  const secure = async (load: Load): Promise<void> => {
    const { output } = await site.play('secure', '-e', 'picket_key_version=3', ...VERBOSE);
    assertNoSecrets(output, oldKey, await clusterKey());
    assert.deepEqual(load.unexpectedDisconnects, []);
  };
  t.diagnostic(await Load.runWith(site, secure, FIRST_THREE));
  await assertClientPorts('2281');
  for (const board of FIRST_THREE) {
    const started = (unit: string) =>
      readUnitProperty(board, 'ActiveEnterTimestampMonotonic', unit).then(Number);
    assert.ok((await started('picket-host')) > (await started('picket')), board.name);
    assert.match(await board.sh('picket status'), /Healthy/);
  }
});

test('site, reboot and upgrade keep the settings, without the CA keys', async (t) => {
  site.writeInventory([1, 2, 3], {}, 'picket_certificates=/nonexistent');
  const { changed, output } = await site.play('site', '-e', 'picket_cluster_tls=off');
  assert.equal(changed, 0, output);
  assert.match(output, /does not apply picket_cluster_tls/);
  await site.addPackage();
  const restart = async (): Promise<void> => {
    for (const playbook of ['reboot', 'upgrade']) {
      await site.play(playbook);
      assert.equal(site.takenDown.length, 3);
    }
  };
  t.diagnostic(await Load.runWith(site, restart, FIRST_THREE));
  await site.assertStage('require', FIRST_THREE);
  await assertClientPorts('2281');
});

test('a replaced board and an added one get the key and a certificate', async (t) => {
  const key = await clusterKey();
  const replace = async (): Promise<void> => {
    await site.play('reset', '--limit', 'board3', '-e', 'picket_confirm=kitchen');
    site.writeInventory([4, 1, 2], { 4: REPLACEMENT }, COMMAND);
    const { output } = await site.play('site', ...VERBOSE);
    assertNoSecrets(output, key);
    assert.deepEqual(site.takenDown, []);
    site.writeInventory([1, 2, 4, 5], { 4: REPLACEMENT, 5: 'picket_role=observer' }, COMMAND);
    await site.play('reconfigure');
    assert.deepEqual(site.takenDown, []);
  };
  t.diagnostic(await Load.runWith(site, replace, boards(1, 2)));
  assert.equal(await clusterKey(LATER_MEMBERS), key);
  await assertClientPorts('2281', LATER_MEMBERS);
  await site.tree(LATER_MEMBERS);
  const listKeys = 'grep -rl "PRIVATE KEY" /etc/picket | xargs stat -c %a%n';
  const privateKeys = await site.runOnAll(listKeys, LATER_MEMBERS);
  assert.deepEqual(new Set(privateKeys), new Set(['640/etc/picket/managed-tls/board.pem\n']));
});

test('a backup is restored into a new ensemble that never opens the plain port', async () => {
  const saved = await site.tree(LATER_MEMBERS);
  await site.play('backup');
  const [name = ''] = fs.readdirSync(path.join(site.rig.dir, 'backups'));
  const backup = ['-e', `picket_backup=${path.join(site.rig.dir, 'backups', name)}`];
  await site.play('reset', '-e', 'picket_confirm=kitchen');
  site.writeInventory([1, 2, 3], {}, REQUIRE);
  await site.play('restore', ...backup);
  assert.deepEqual(await site.tree(FIRST_THREE), saved);
  await site.assertStage('require', FIRST_THREE);
  await assertClientPorts('2281');
});

test('everything is turned off again', async (t) => {
  const down = (mode: string, stage: string) => async (): Promise<void> => {
    await site.play('secure', '-e', `picket_client_tls=${mode} picket_cluster_tls=${stage}`);
    await site.assertStage(stage, FIRST_THREE);
  };
  t.diagnostic(await Load.runWith(site, down('accept', 'require'), FIRST_THREE));
  site.clientTls = undefined;
  t.diagnostic(await Load.runWith(site, down('off', 'off'), FIRST_THREE));
  await assertClientPorts('2181');
  await site.runOnAll('test ! -e /etc/picket/managed-tls/board.pem', FIRST_THREE);
});
