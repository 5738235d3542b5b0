/** Manually installed ensembles, as users have them before they adopt the playbooks. */
import assert from 'node:assert/strict';
import path from 'node:path';
import process from 'node:process';
import { buildReleased, LAST_RELEASE } from '../helpers/apache/released.ts';
import { type Block, boardsOf, patternOf } from '../helpers/repository/pages.ts';
import { REPO_DIR } from '../helpers/servers/picket.ts';
import type { Board } from './rig/board.ts';
import type { Rig } from './rig/rig.ts';
import type { Site } from './site.ts';

const CHECKOUT = '/opt/picket';
export const CHECKOUT_CONFIG = '/home/pi/zoo.cfg';
export const CHECKOUT_SCRIPT = `sudo -u pi ${CHECKOUT}/deploy/bin/zkServer.sh`;

/** Runs the manual's commands as the user pi, and compares their output with the manual. */
export async function runBlocks(rig: Rig, blocks: readonly Block[]): Promise<void> {
  let output = '';
  for (const block of blocks) {
    if (block.language === 'text')
      assert.match(output, patternOf(block.text), `${block.place}:\n${output}`);
    if (block.language !== 'sh' || block.note.startsWith('not run')) continue;
    const outputs = boardsOf(block).map((number) => {
      const script = block.text.replace(/echo 1\b/, `echo ${number}`);
      return rig.board(number).shAsUser(`exec 2>&1\n${script}`);
    });
    output = (await Promise.all(outputs)).join('');
  }
}

/** The bind mounts that boards need to run a checkout of a release. */
export function checkoutBinds(release = LAST_RELEASE): string[] {
  return [
    `${buildReleased(release).directory}:${CHECKOUT}`,
    path.join(REPO_DIR, 'node_modules'),
    `${process.execPath}:/usr/local/bin/node`,
  ];
}

/** Odd boards keep their data in the user's home, even boards in a dedicated directory. */
export async function startCheckouts(site: Site): Promise<void> {
  const start = (board: Board): Promise<string> => {
    const dataDir = board.number % 2 === 1 ? '/home/pi/data' : '/srv/znodes';
    return board.sh(`install -d -o pi ${dataDir}; echo ${board.number} >${dataDir}/myid
      echo '${buildConfig(site, dataDir)}' >${CHECKOUT_CONFIG}; sync -f /
      ${CHECKOUT_SCRIPT} start ${CHECKOUT_CONFIG}`);
  };
  await Promise.all(site.rig.boards.map(start));
  await site.leader();
}

export async function startZooKeepers(site: Site): Promise<void> {
  const start = (board: Board): Promise<string> =>
    board.sh(`cd /etc/zookeeper/conf; echo ${board.number} >myid
      echo '${buildConfig(site, '/var/lib/zookeeper')}' >zoo.cfg
      systemctl enable zookeeper; systemctl start zookeeper; sync -f /`);
  await Promise.all(site.rig.boards.map(start));
  await site.leader();
}

function buildConfig({ rig }: Site, dataDir: string): string {
  return [
    '# Written by hand.',
    ...['tickTime=2000', 'initLimit=10', 'syncLimit=5', 'maxClientCnxns=77', 'clientPort=2181'],
    ...['admin.enableServer=false', '4lw.commands.whitelist=*', `dataDir=${dataDir}`],
    ...rig.boards.map(({ number, address }) => `server.${number}=${address}:2888:3888`),
  ].join('\n');
}
