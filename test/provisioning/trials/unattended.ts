/**
 * Follows the manual's unattended setup on three boards with Debian's cloud-init. Each test
 * continues from the previous one. Until an ensemble has formed, the trial watches the boards'
 * cards and ports from outside, and logs in only where the manual tells a person to.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, describe, it } from 'node:test';
import { blocksOf } from '../../helpers/repository/pages.ts';
import { readFile } from '../../helpers/repository/source-files.ts';
import { run, until } from '../../helpers/system/processes.ts';
import type { Board } from '../rig/board.ts';
import { copyPackage } from '../rig/cached-package.ts';
import { buildCardImage, buildCloudInitCard } from '../rig/card-image.ts';
import { Site, WAIT_MS } from '../site.ts';
import { awaitOutput, timed, withInvitation } from '../user-steps.ts';

const BLOCKS = blocksOf(readFile('docs/start/unattended.md'));
const SECRET_FILE = '/boot/firmware/picket-secret';
const LIST_INVITATIONS = 'ss -Hltn sport = 2887';

const site = await Site.start({ boards: 3, unplugged: true });
const { rig } = site;
const [first, second, third] = [rig.board(1), rig.board(2), rig.board(3)];
after(() => rig.stop());
const image = await buildCloudInitCard(await buildCardImage(false));
const secret = await makeSecret();

describe('flashed cards', () => {
  it('form an ensemble, with the first board booting last', async (t) => {
    await Promise.all(rig.boards.map((board) => flash(board)));
    for (const board of [second, third]) board.plugIn();
    for (const board of [second, third]) await awaitJournal(board, /waiting: .*board1\.local/);
    assert.deepEqual(await copiesOnCard(second), [second.bootPartition]);
    first.plugIn();
    await timed(t, 'the setup after the last boot', awaitEnsemble);
    for (const board of rig.boards)
      assert.doesNotMatch(await journalOf(board, 'ssh'), /Accepted public/);
  });

  it('keep no copy of the secret, and no invitation', async () => {
    await assertFinished();
    await first.sh('picket set /term spring');
  });

  it('stay so after a blackout, even one between overwriting and deleting the secret', async () => {
    for (const board of [first, second])
      await board.sh(`head -c 4096 /dev/urandom >${SECRET_FILE}; sync ${SECRET_FILE}`);
    await site.cycleAllPower();
    await awaitEnsemble();
    await awaitOutput(third, typed('journalctl'), /skipped.*picket-secret/);
    await assertFinished();
  });

  it('found no second ensemble when the first is reflashed', async () => {
    await flash(first, { waitFor: '10s' });
    await first.powerOn();
    await awaitOutput(first, typed('journalctl'), /status=42/);
    assert.match(await first.shAsUser(typed('journalctl')), /missing.*reflashed.*--replace/s);
    assert.equal(await site.report(first), undefined);
    assert.equal(await first.sh('ls -A /var/lib/picket'), '');
    assert.equal(await second.sh('picket get /term'), 'spring');
  });

  it('take that board back when a person says so', async () => {
    await withInvitation(second, 'sudo picket invite', async (invitation) => {
      const command = typed('--replace').replace(
        /^echo SECRET \| sudo picket join \S+/,
        invitation,
      );
      assert.match(await first.shAsUser(command), /Joined as server 1\./);
    });
    await first.cutPower();
    first.plugIn();
    await awaitEnsemble();
    await assertFinished();
    assert.equal(await first.sh('picket get /term'), 'spring');
  });
});

describe('cards that are all reflashed', () => {
  it('survive a power cut during the installation', async () => {
    await Promise.all([flash(first), flash(second), flash(third, { secret: await makeSecret() })]);
    for (const board of rig.boards) board.plugIn();
    await awaitFile(second, '/usr/lib/picket');
    await second.cutPower();
    second.plugIn();
    // dpkg's journal is empty unless it was interrupted.
    await awaitFile(second, SECRET_FILE);
    const pending = fs.readdirSync(second.pathOnCard('/var/lib/dpkg/updates'));
    assert.notDeepEqual(pending, [], 'the power cut has missed dpkg');
    await awaitJournal(first, /board2\.local is waiting/);
  });

  it('report a wrong secret, and found nothing', async () => {
    await awaitOutput(third, typed('journalctl'), /does not accept this secret.*status=41/s);
    await awaitOutput(first, 'systemctl is-system-running', /^running/);
    assert.match(await first.sh(LIST_INVITATIONS), /^LISTEN/);
    assert.equal(await site.report(first), undefined);
  });

  it('report a malformed secret', async () => {
    await replaceSecret(third, secret.slice(1));
    await awaitOutput(third, typed('journalctl'), /32 hex.*status=2\//s);
    assert.ok(!(await journalOf(third)).includes(secret.slice(1)));
  });

  it('form a new ensemble, through a blackout during the joins', async () => {
    await replaceSecret(third, secret);
    await until('a board to be admitted', WAIT_MS, () =>
      [second, third].some((it) => fs.existsSync(it.pathOnCard('/etc/picket/cluster-key'))),
    );
    assert.ok(fs.existsSync(first.pathOnCard(SECRET_FILE)), 'the setup has finished already');
    await Promise.all(rig.boards.map((board) => board.cutPower()));
    for (const board of rig.boards) board.plugIn();
    await awaitEnsemble();
    await assertFinished();
    assert.doesNotMatch(await first.sh('picket ls /'), /term/);
  });
});

/** The first block of the page that contains `word`. */
function typed(word: string): string {
  return BLOCKS.find(({ text }) => text.includes(word))?.text ?? assert.fail(`no ${word}`);
}

async function makeSecret(): Promise<string> {
  await run('sh', ['-ec', typed('openssl')], { cwd: rig.dir });
  return fs.readFileSync(path.join(rig.dir, 'picket-secret'), 'utf8').trim();
}

async function flash(
  board: Board,
  changes: { secret?: string; waitFor?: string } = {},
): Promise<void> {
  const dir = fs.mkdtempSync(path.join(rig.dir, 'boot-'));
  const lines = typed(board === first ? 'picket init' : 'picket join board1');
  const files = {
    'meta-data': `instance-id: ${path.basename(dir)}\n`,
    'user-data': imagerUserData(board) + lines.replace('30m', changes.waitFor ?? '30m'),
    'picket-secret': `${changes.secret ?? secret}\n`,
  };
  for (const [name, text] of Object.entries(files)) {
    // One card was prepared on Windows. On FAT, everyone can read every file.
    const saved = board === second ? text.replaceAll('\n', '\r\n') : text;
    fs.writeFileSync(path.join(dir, name), saved, { mode: 0o755 });
  }
  await copyPackage(dir);
  await board.flash(image, dir);
}

/** The keys that Raspberry Pi Imager 2.0 writes for a host name, a user and SSH. */
function imagerUserData({ name }: Board): string {
  return `#cloud-config
hostname: ${name}
manage_etc_hosts: true
packages: [avahi-daemon]
apt: {preserve_sources_list: true}
user:
  name: pi
  lock_passwd: false
  sudo: null
  ssh_authorized_keys: ["${fs.readFileSync(rig.ssh.publicKeyFile, 'utf8').trim()}"]
runcmd:
  - [systemctl, enable, --now, ssh]
`;
}

/** Overwrites the file in place, so that the card has no second copy, and boots again. */
async function replaceSecret(board: Board, text: string): Promise<void> {
  fs.writeFileSync(board.pathOnCard(SECRET_FILE), text.padEnd(33, '\n'), {
    flag: 'r+',
    flush: true,
  });
  await board.cutPower();
  board.plugIn();
}

function journalOf(board: Board, unit = 'picket-setup'): Promise<string> {
  const dir = board.pathOnCard('/var/log/journal');
  return run('journalctl', ['--directory', dir, '--unit', unit, '--output', 'cat', '--all']);
}

async function awaitJournal(board: Board, pattern: RegExp): Promise<void> {
  let journal = '';
  const isMatch = async (): Promise<boolean> => {
    journal = await journalOf(board).catch(String);
    return pattern.test(journal);
  };
  await until(`${pattern}`, WAIT_MS, isMatch, 1000).catch(() => assert.match(journal, pattern));
}

async function awaitFile(board: Board, file: string): Promise<void> {
  await until(`${file} on ${board.name}`, WAIT_MS, () => fs.existsSync(board.pathOnCard(file)));
}

/** Resolves when every board has deleted its secret, and votes. */
async function awaitEnsemble(): Promise<void> {
  for (const board of rig.boards) {
    const isDone = (): boolean =>
      fs.existsSync(board.pathOnCard('/boot/firmware/user-data')) &&
      !fs.existsSync(board.pathOnCard(SECRET_FILE));
    await until(`the setup of ${board.name}`, WAIT_MS, isDone).catch(async (error) => {
      const journals = await site.runOnAll(typed('journalctl'));
      assert.fail([error, ...journals].join('\n'));
    });
  }
  await until('a leader and two followers', WAIT_MS, async () => {
    const modes = (await site.reports()).map(({ mode }) => mode);
    return modes.sort().join() === 'follower,follower,leader';
  });
}

/** Searches the raw partitions, and thus deleted files too. */
async function copiesOnCard(board: Board): Promise<string[]> {
  await run('sync', ['--file-system', board.pathOnCard('/'), board.pathOnCard('/boot/firmware')]);
  const search = 'LC_ALL=C grep -liF "$@" || [ $? = 1 ]';
  const found = await run('sh', ['-c', search, 'sh', secret, board.card, board.bootPartition]);
  return found.split('\n').filter(Boolean);
}

async function assertFinished(): Promise<void> {
  // sudo logs its command line, so the secret must not be a part of it.
  const listHex = `{ journalctl --all -o export; grep -rah -D skip '' /run /tmp /dev/shm || :; } |
    LC_ALL=C grep -aoiE '[0-9a-f]{32,}' | sort -u`;
  const check = async (board: Board): Promise<void> => {
    await board.powerOn();
    assert.deepEqual(await copiesOnCard(board), []);
    const hex = await board.sh(listHex);
    assert.ok(hex.includes(await board.sh('cat /etc/machine-id')), 'the search finds nothing');
    assert.ok(!hex.toLowerCase().includes(secret), `${board.name} has the secret in memory`);
    assert.equal(await board.sh(`${LIST_INVITATIONS}; dpkg --audit`), '');
  };
  await Promise.all(rig.boards.map(check));
}
