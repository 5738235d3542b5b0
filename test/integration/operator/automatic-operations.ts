/** Operations on an ensemble with `picket.repair` and `picket.voters`. */
import fs from 'node:fs';
import path from 'node:path';
import { REPAIRS_MAX, TOO_MANY_REPAIRS } from '../../../node/storage/log/damaged-files.ts';
import { BOOTSTRAP_MARKER } from '../../../node/storage/log/layout.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { asInstalled } from '../../helpers/commands/run-picket.ts';
import type { Board } from './board.ts';
import { awaitStatus } from './checks.ts';
import { damagePart, isIntact, type Part, partsOf } from './damage.ts';
import { storeAddress } from './remedies.ts';
import { VOTER_DELAY_MS } from './roles.ts';
import { choice, linesOf, type Operation, type Site, stopAll, votersOf } from './site.ts';

export const SHORT_DELAYS = {
  'picket.voters.delayMs': VOTER_DELAY_MS,
  'picket.scrub.intervalMs': 3000,
  'picket.journal.segmentBytes': 512 * 1024,
};

/** Founds an ensemble of three voters. The other members start as observers. */
export const foundAutomatic: Operation = (site) =>
  ['3of4', '3of5', '5of5'].flatMap((layout) =>
    ['dynamic', 'inline'].map((file) =>
      choice([layout, file], async () => {
        const [votersMax = 0, size] = layout.split('of').map(Number);
        const founders = site.boards.slice(0, size);
        site.members = new Map(founders.map((it) => [it, it.sid > 3 ? 'observer' : 'participant']));
        site.votersMin = 1;
        site.votersMax = votersMax;
        for (const board of site.boards) {
          board.install(file === 'dynamic', {
            reconfigEnabled: true,
            standaloneEnabled: false,
            'db.autocreate': false,
            'picket.cluster.tls': 'require',
            'picket.voters': votersMax,
            'picket.repair': true,
            ...SHORT_DELAYS,
          });
          board.setServerLines(linesOf(site.members));
        }
        for (const { files } of votersOf(site.members))
          fs.writeFileSync(path.join(files.dataDir, BOOTSTRAP_MARKER), '');
        await site.start(...founders);
      }),
    ),
  );

/** A running server rewrites its files, even if the quorum needs it. */
export const damageRunning: Operation = (site) =>
  onParts(
    site.healthy.filter((it) => site.canSpare(it) || it.damageCount < REPAIRS_MAX),
    async (board, part) => {
      damagePart(board, part);
      await awaitRepair(site, board);
    },
  );

export const damageStopped: Operation = (site) =>
  onParts(spareHealthy(site), (board, part) => damageAndStart(site, board, part, [board]));

export const damageInBlackout: Operation = (site) =>
  onParts(spareHealthy(site), (board, part) => damageAndStart(site, board, part, site.running));

/** The board stays down, so that later steps meet damaged data or a half-finished repair. */
export const damageDown: Operation = (site) =>
  onParts(spareHealthy(site), async (board, part) => {
    site.down.set(board, site.members);
    await board.stop('SIGKILL');
    damagePart(board, part);
    const killAt = site.takeInterruption();
    if (killAt === undefined) return;
    board.start(killAt);
    const hasEnded = async () => !board.isRunning || (await hasEndedRepair(site, board));
    await site.until('repair', () => `server ${board.sid} to begin its repair`, hasEnded);
    if (!board.isRunning) site.count('interrupted: server');
    await board.stop('SIGKILL');
  });

/** The servers must wait and leave their files alone, so that undoing the damage restores service. */
export const damageMajority: Operation = (site) => {
  const voters = votersOf(site.members);
  const victims = voters.slice(0, Math.ceil(voters.length / 2));
  if (
    voters.length < 2 ||
    victims.some((board) => site.hasFault(board) || board.damageCount >= REPAIRS_MAX)
  )
    return [];
  const run = async (): Promise<void> => {
    await stopAll(site.running, 'SIGKILL');
    const undos = victims.map((board) => damagePart(board, 'record'));
    const sinceMs = performance.now();
    await site.start(...site.running);
    for (const board of victims) await awaitStatus(site, board, /^Unhealthy.*damaged/);
    const writer = site.running.find((board) => site.clients.hasWritten(board, sinceMs));
    if (writer) throw new Violation('repair', `server ${writer.sid} serves without a quorum`);
    await stopAll(victims);
    for (const undo of undos) undo();
    await site.start(...victims);
  };
  return [choice([], run)];
};

async function damageAndStart(site: Site, board: Board, part: Part, stopped: Board[]) {
  await stopAll(stopped, 'SIGKILL');
  damagePart(board, part);
  await site.start(...stopped);
  await awaitRepair(site, board);
}

/** Types no command, unless the board has moved: without data, it needs its address stored. */
async function awaitRepair(site: Site, board: Board): Promise<void> {
  const what = () => `server ${board.sid} to repair its data`;
  await site.until('repair', what, async () => {
    const waitsFor = asInstalled((await board.view())?.waitsFor ?? '');
    const other = site.healthy.find((it) => it !== board);
    if (other !== undefined) await storeAddress(site, other, waitsFor);
    return await hasEndedRepair(site, board);
  });
}

async function hasEndedRepair(site: Site, board: Board): Promise<boolean> {
  const data = (await board.view())?.data;
  if ((board.refusal ?? data?.reason)?.includes(TOO_MANY_REPAIRS))
    return board.damageCount > REPAIRS_MAX;
  if (data?.state !== 'intact' || data.repairs === 0 || !isIntact(board)) return false;
  site.count('checked: repairs');
  return true;
}

function spareHealthy(site: Site): Board[] {
  return site.healthy.filter((board) => site.canSpare(board));
}

function onParts(boards: Board[], run: (board: Board, part: Part) => Promise<void>) {
  return boards.flatMap((board) =>
    partsOf(board).map((part) => choice([board.number, part], () => run(board, part))),
  );
}
