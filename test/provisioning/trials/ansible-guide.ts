/**
 * Follows the tasks of the Ansible guide and of the page on upgrading, and compares the output with
 * their samples. Each test continues from the previous one. The `setup-pages` trial covers the
 * installation of the collection and `-K`, and `migration` the last task.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { blocksOf, patternOf, readPage } from '../../helpers/repository/pages.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { copyPackage } from '../rig/cached-package.ts';
import { LOWER_VERSION, Site } from '../site.ts';

const GUIDE = 'docs/setups/ansible.md';
const UPGRADING = 'docs/operate/upgrading.md';
const PLAYBOOK = /^ansible-playbook -K -i inventory\.ini picket\.cluster\.(.+)/;

const site = await Site.start({ boards: 4 }, LOWER_VERSION);
const { rig } = site;
after(() => rig.stop());
const variables = [`picket_command=${process.execPath} ${REPO_DIR}/deploy/bin/picket.js`];

test('setting up', async () => {
  site.writeInventory([1, 2, 3]);
  assertSample(`${GUIDE}#setting-up-a-cluster`, (await site.play('site')).output);
});

test('upgrading one board with the package, and the others with the playbook', async () => {
  const board = rig.board(1);
  await board.put(await copyPackage(path.join(rig.dir, 'packages')), '/home/pi/picket.deb');
  let output = '';
  for (const { language, text } of blocksOf(readPage(`${UPGRADING}#with-the-debian-package`))) {
    if (language === 'text') assert.match(output, patternOf(text));
    else output = await board.shAsUser(`exec 2>&1\n${text.replace(/\S+\.deb/, 'picket.deb')}`);
  }
  assertSample(`${UPGRADING}#with-ansible`, await follow('upgrading'));
});

for (const section of ['changing-settings', 'rebooting', 'adding-a-board', 'removing-a-board']) {
  test(section, async () => void (await follow(section)));
}

test('replacing-a-disk-or-board', async () => {
  await rig.board(3).reflash();
  await follow('replacing-a-disk-or-board');
});

for (const section of ['automatic-voters', 'tls-and-key-rotation', 'client-tls']) {
  test(section, async () => void (await follow(section)));
}

test('backing up, removing and restoring', async () => {
  await follow('taking-a-backup');
  await follow('removing-picket');
  const backups = path.join(rig.dir, 'backups');
  await follow('restoring-a-backup', path.join(backups, ...fs.readdirSync(backups)));
});

/** Adds a section's lines to the inventory, runs its playbook, and checks and returns the output. */
async function follow(section: string, file = ''): Promise<string> {
  const link = `${GUIDE}#${section}`;
  const [first, second] = blocksOf(readPage(link));
  const [added, command] = first?.language === 'ini' ? [first.text, second] : ['', first];
  const [, role] = /^board4 .*(picket_role=\w+)/.exec(added) ?? [];
  if (role === undefined) variables.push(added);
  const numbers = role === undefined ? [1, 2, 3] : [1, 2, 3, 4];
  site.writeInventory(numbers, { 4: role ?? '' }, variables.join('\n'));
  const [, words = ''] = PLAYBOOK.exec(command?.text ?? '') ?? assert.fail(`${link} runs nothing`);
  const [playbook = '', ...args] = words.split(' ').map((it) => it.replace('FILE', file));
  const { output } = await site.play(playbook, ...args);
  assertSample(link, output);
  return output;
}

function assertSample(link: string, output: string): void {
  const sample = blocksOf(readPage(link)).find(({ language }) => language === 'text');
  assert.match(output, patternOf(sample?.text ?? assert.fail(`${link} shows no output`)), output);
}
