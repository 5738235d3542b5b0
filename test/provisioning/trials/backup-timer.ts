/**
 * Scheduled backups: they go on while a board is off, outlast the loss of every card, and restore
 * the ensemble. All boards mount one disk, as they would a network share. Every test continues from
 * the state that the previous one left.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { listBackups, type NamedBackup } from '../../../node/tools/cli/backup/backup-names.ts';
import type { ClientTree } from '../../helpers/clients/client-tree.ts';
import { until } from '../../helpers/system/processes.ts';
import type { Board } from '../rig/board.ts';
import { createUsbPartition, PARTITION } from '../rig/stick.ts';
import { readUnitProperty } from '../service.ts';
import { Site, WAIT_MS } from '../site.ts';

const DIRECTORY = '/mnt/backup/picket';
const KEEP = 2;
const TIMER = [
  `picket_backup_timer_dir=${DIRECTORY}`,
  `picket_backup_timer_keep=${KEEP}`,
  'picket_backup_timer_schedule=*:*:0/20',
].join('\n');
const MOUNT = `mkdir -p /mnt/backup; mount ${PARTITION} /mnt/backup`;

const site = await Site.start({
  boards: 3,
  provisioned: true,
  binds: [await createUsbPartition()],
});
after(() => site.rig.stop());
const [first, second, third] = [site.rig.board(1), site.rig.board(2), site.rig.board(3)];
site.writeInventory([1, 2, 3], {}, TIMER);
await first.sh(`mkfs.ext4 -q ${PARTITION}`);

let savedTree: ClientTree;
let lastGood: NamedBackup;
/** The digest that the timer's service logged for `lastGood`. */
let promisedDigest: string;

async function backups(): Promise<NamedBackup[]> {
  return listBackups((await first.sh(`ls ${DIRECTORY}`)).split('\n'));
}

/** Waits until the timer alone has taken more backups than are kept. Resolves to the last. */
async function awaitRotation(): Promise<NamedBackup> {
  const start = (await backups())[0]?.sequence ?? 0;
  return await until('the timer to replace the backups', 3 * WAIT_MS, async () => {
    const [last, ...older] = await backups();
    if (last === undefined || last.sequence <= start + KEEP + 1) return undefined;
    return older.filter((it) => it.ensembleId === last.ensembleId).length < KEEP && last;
  });
}

/** The server's response as text, because a digest has more digits than a JSON number keeps. */
function command(board: Board, name: string): Promise<string> {
  const url = `http://localhost:8080/commands/${name}`;
  return board.sh(
    `python3 -c 'import urllib.request as r; print(r.urlopen("${url}").read().decode())'`,
  );
}

async function backupTime(board: Board): Promise<number | undefined> {
  return JSON.parse(await command(board, 'monitor')).backup_last_success_timestamp_seconds;
}

test('site turns the timer on, and takes a first backup that only root can read', async () => {
  await site.runOnAll(MOUNT);
  await site.play('site');
  for (const board of site.rig.boards) assert.ok(((await backupTime(board)) ?? 0) > 0);
  assert.match(await first.sh(`stat -c '%U %a' ${DIRECTORY}`), /^root 700$/m);
  const files = await first.sh(`stat -c '%U %a' ${DIRECTORY}/*.backup 2>/dev/null || true`);
  assert.match(files, /^(root 600\n)+$/);
});

test('the timer takes backups while a board is off', async () => {
  await third.cutPower();
  await site.leader([first, second]);
  await site.withClient(first, (client) => client.create('/while-off', 'kept'));
  savedTree = await site.tree([first, second]);
  await awaitRotation();
  await site.runOnAll(
    `systemctl stop picket-backup.timer
    while systemctl is-active picket-backup.service | grep -q ing; do sleep 0.2; done`,
    [first, second],
  );
  lastGood = (await backups())[0] ?? assert.fail('there is no backup');
  promisedDigest = await until('the report of the last backup', WAIT_MS, async () => {
    const logs = await site.runOnAll('journalctl -o cat -u picket-backup', [first, second]);
    return new RegExp(`backup +\\S+${lastGood.name}\n[^]*?digest +(\\w+)`).exec(logs.join())?.[1];
  });
});

test('after all cards are wiped, the timer runs again and keeps the last good backup', async () => {
  await Promise.all(site.rig.boards.map((board) => board.reflash()));
  await site.runOnAll(`test ! -e /var/lib/picket; ${MOUNT}`);
  await site.play('site');
  assert.notEqual((await awaitRotation()).ensembleId, lastGood.ensembleId);
  const listing = await first.sh(`picket restore ${DIRECTORY} --dry-run`);
  assert.match(listing, new RegExp(`${lastGood.name}\nensemble +${lastGood.ensembleId}\n`));
});

test('the last good backup restores the ensemble with the promised digest', async () => {
  await site.runOnAll('systemctl stop picket');
  for (const output of await site.runOnAll(`picket restore ${DIRECTORY}/${lastGood.name} --yes`))
    assert.match(output, new RegExp(`digest +${promisedDigest}\n`));
  await site.runOnAll('systemctl start picket');
  await site.leader();
  for (const board of site.rig.boards) {
    const digests = (await command(board, 'hash')).match(/(?<="digest" ?: ?)-?\d+/g);
    assert.equal(BigInt(digests?.at(-1) ?? 0), BigInt(`0x${promisedDigest}`), board.name);
  }
  assert.deepEqual(await site.tree(), savedTree);
});

test('the playbooks back up and restore with the same commands', async () => {
  await site.play('backup');
  const [name = ''] = fs.readdirSync(path.join(site.rig.dir, 'backups'));
  await site.play('reset', '-e', 'picket_confirm=kitchen');
  await site.runOnAll('test -z "$(find /etc/systemd/system -name "picket-backup*" ! -type d)"');
  await site.play('restore', '-e', `picket_backup=${path.join(site.rig.dir, 'backups', name)}`);
  assert.deepEqual(await site.tree(), savedTree);
});

test('site changes nothing again, and turns the timer off without the variable', async () => {
  const { changed, output } = await site.play('site');
  assert.equal(changed, 0, output);
  site.writeInventory([1, 2, 3]);
  await site.play('site');
  assert.equal(await readUnitProperty(first, 'ActiveState', 'picket-backup.timer'), 'inactive');
  assert.equal(await backupTime(first), undefined);
  await first.sh('systemctl enable picket-backup.timer');
  assert.equal(await backupTime(first), 0);
});
