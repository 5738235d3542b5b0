/**
 * The web UI and the service registry as the inventory exposes them, called from another machine.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { run, until } from '../../helpers/system/processes.ts';
import type { Board } from '../rig/board.ts';
import { Site, WAIT_MS } from '../site.ts';

const site = await Site.start({ boards: 3, provisioned: true });
after(() => site.rig.stop());

const [first, second, third] = [site.rig.board(1), site.rig.board(2), site.rig.board(3)];
const SERVICE = 'ISyVector/CesVector/SerVector';
const ENDPOINT = 'http://pi4.local:2060/Vector';
const SUPER = 'super:sesame';
const SUPER_DIGEST = `super:${createHash('sha1').update(SUPER).digest('base64')}`;
const snapshotFile = path.join(site.rig.dir, 'tree.backup');

site.writeInventory(
  [1, 2, 3],
  { 1: 'picket_id=0 picket_isos_port=2058 picket_page=write', 2: 'picket_isos_port=2058' },
  `picket_settings={"DigestAuthenticationProvider.superDigest": "${SUPER_DIGEST}"}`,
);

function curl(...args: string[]): Promise<string> {
  return run('curl', ['-sS', '--fail-with-body', '--noproxy', '*', '--max-time', '10', ...args]);
}

function queryRegistry({ address }: Board, entry: string, ...args: string[]): Promise<string> {
  return curl(`http://${address}:2058/ISoS/${entry}`, ...args);
}

function register(board: Board): Promise<string> {
  const put = ['-X', 'PUT', '-d', JSON.stringify({ endpoint: ENDPOINT })];
  return until(`${board.name} to take a registration`, WAIT_MS, () =>
    queryRegistry(board, `${SERVICE}/pi4?ttl=40`, ...put).catch(() => undefined),
  );
}

async function awaitRegistries(): Promise<void> {
  await until('both registries to list themselves', WAIT_MS, async () => {
    return /"server0".*"server2"/.test(await queryRegistry(second, 'ISystem0').catch(() => ''));
  });
}

test('the web UI and the registry listen only on the boards that enable them', async () => {
  const { output } = await site.play('site');
  assert.ok(output.includes(`"The web UI is at http://${first.address}:8080/"`), output);
  assert.doesNotMatch(output, /WARNING\]: zoo\.cfg/);
  const page = `http://${first.address}:8080`;
  for (const name of [first.address, 'board1.home.arpa', 'isos.home.arpa']) {
    assert.match(await curl(page, '-H', `Host: ${name}:8080`), /<title>Picket/);
  }
  await assert.rejects(curl(`${page}/commands/ruok`), /available only on localhost/);
  await assert.rejects(curl(`http://${second.address}:8080`), /Failed to connect/);
  await awaitRegistries();
  await assert.rejects(queryRegistry(third, 'ISystem0'), /Failed to connect/);
});

test('isos.home.arpa resolves only to boards with a registry', async () => {
  const addresses = await third.sh("getent hosts isos.home.arpa | cut -d ' ' -f 1 | sort");
  assert.deepEqual(addresses.trim().split('\n'), [first.address, second.address]);
});

test('a lease survives a power cut of the board that granted it', async (t) => {
  assert.match(await register(first), /"created"/);
  await first.cutPower();
  t.after(() => first.powerOn());
  assert.match(await register(second), /"unchanged"/);
  assert.equal(await queryRegistry(second, `${SERVICE}?any`), ENDPOINT);
});

test('a restore overwrites built-in registry entries, but not a registered system', async () => {
  await site.play('backup');
  // Fetch a snapshot for the next test, with Python on the board: the boards have no curl, and the
  // super user can log in only locally.
  const snapshot = await second.sh(`python3 -c 'import urllib.request as u
login = {"Authorization": "digest ${SUPER}"}
print(u.urlopen(u.Request("http://localhost:8080/commands/snapshot", None, login)).read().hex())'`);
  fs.writeFileSync(snapshotFile, snapshot.trim(), 'hex');
  const [name = ''] = fs.readdirSync(path.join(site.rig.dir, 'backups'));
  const backup = `picket_backup=${path.join(site.rig.dir, 'backups', name)}`;
  await site.assertRefused(/holds data/, 'restore', '-e', backup);
  await site.play('reset', '-e', 'picket_confirm=kitchen');
  await site.play('site');
  await awaitRegistries();
  await assert.rejects(queryRegistry(first, SERVICE), /404/);
  await site.play('restore', '-e', backup);
  assert.match(await queryRegistry(first, 'ISyVector'), /SerVector/);
});

test('a backup that was fetched over HTTP is restored on fresh boards', async () => {
  await site.play('reset', '-e', 'picket_confirm=kitchen');
  await site.play('restore', '-e', `picket_backup=${snapshotFile}`);
  assert.match(await queryRegistry(first, 'ISyVector'), /SerVector/);
  await register(second);
  assert.equal(await queryRegistry(first, `${SERVICE}?any`), ENDPOINT);
});
