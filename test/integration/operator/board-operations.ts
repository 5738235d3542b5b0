/** Operations on single boards, their files and their keys. Faults stay until a repair. */
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { type Board, PORTS } from './board.ts';
import { awaitStatus, checkTolerance } from './checks.ts';
import { bringIntoService, runAsAdvised } from './remedies.ts';
import { awaitRoles } from './roles.ts';
import { choice, linesOf, type Operation, type Site, stopAll, votersOf } from './site.ts';

/** Founds the ensemble. Two of three runs use TLS. */
export const found: Operation = (site) =>
  ['3:dynamic', '3:static', '3:inline', '5:dynamic', '1:inline'].flatMap((layout) =>
    ['tls', 'tls', 'plain'].map((links) =>
      choice([layout, links], async () => {
        const isDynamic = layout.endsWith('dynamic');
        const founders = site.boards.slice(0, Number.parseInt(layout, 10));
        site.members = new Map(founders.map((board) => [board, 'participant']));
        site.votersMin = isDynamic ? 2 : 1;
        site.isStatic = layout.endsWith('static');
        for (const board of site.boards) {
          board.install(isDynamic, {
            'picket.cluster.tls': links === 'tls' ? 'require' : 'off',
            reconfigEnabled: !site.isStatic,
            ...(!isDynamic && { standaloneEnabled: false }),
          });
          board.setServerLines(linesOf(site.members));
        }
        await site.start(...founders);
      }),
    ),
  );

export const kill = onSpareBoard(async (site, board) => {
  site.down.set(board, site.members);
  await board.stop('SIGKILL');
});

export const restart: Operation = (site) =>
  site.running.map((board) => choice([board.number], () => restartBoard(site, board)));

export const killAll: Operation = (site) => [choice([], () => killAndStartAll(site))];

export const wipe = onSpareBoard(async (site, board) => {
  await board.stop('SIGKILL');
  board.wipe();
  // Otherwise nothing distinguishes this board from a new ensemble of one.
  if (!site.isJoined && board.serverLines.filter((line) => !line.includes('observer')).length === 1)
    board.configure({ 'db.autocreate': false });
  await site.start(board);
});

export const setAside = onSpareBoard(async (site, board) => {
  await board.stop();
  await runAsAdvised(site, board, ['set-aside', board.files.config]);
  await site.start(board);
});

export const emptyFile = onSpareBoard(async (site, board) => {
  site.down.set(board, site.members);
  await board.stop();
  const file = board.emptyFile();
  board.start();
  await site.until(
    'advice',
    () => `server ${board.sid} to refuse an empty file`,
    () => !board.isRunning,
  );
  if (!board.refusal?.includes(file))
    throw new Violation('advice', `the empty file is not named: ${board.refusal}`);
});

export const block: Operation = (site) =>
  spareBoards(site).flatMap((board) =>
    (['quorum', 'quorum', 'election'] as const).map((port) =>
      choice([board.number, port], async () => {
        await board.block(PORTS[port]);
        await electIfFavored(site, board);
      }),
    ),
  );

/** Takes the next steps of a key rotation. Boards that are down miss them, and so may one more. */
export const rotateKey: Operation = (site) =>
  [1, 2, 3].flatMap((steps) =>
    [undefined, ...spareBoards(site)].map((skipped) =>
      choice(skipped ? [steps, `without${skipped.number}`] : [steps], async () => {
        for (let step = 0; step < steps; step += 1) await takeKeyStep(site, skipped);
        if (skipped !== undefined) await electIfFavored(site, skipped);
      }),
    ),
  );

export const tolerance: Operation = (site) =>
  votersOf(site.members).length < 3
    ? []
    : [undefined, ...site.healthy].map((first) =>
        choice([first?.number ?? 'leader'], () => checkTolerance(site, first)),
      );

export const repair: Operation = (site) =>
  site.healthy.length === site.members.size ? [] : [choice([], () => repairAll(site))];

/** Ends all faults. Files and data are changed only where a message asks for it. */
export async function repairAll(site: Site): Promise<void> {
  for (const board of site.memberBoards) {
    await reconnect(site, board);
    await site.start(board);
  }
  await bringIntoService(site, site.memberBoards);
  await awaitRoles(site);
  const text = await awaitStatus(site, site.console, /^Healthy|correct the outdated file/);
  if (text.startsWith('Healthy')) return;
  for (const board of site.memberBoards) {
    site.count('remedy: update the file');
    board.setServerLines(linesOf(site.members));
    await restartBoard(site, board);
    await bringIntoService(site, site.memberBoards);
  }
  await awaitStatus(site, site.console, /^Healthy/);
}

/** Gives a board an open network and the current keys, for which it may have to be stopped. */
export async function reconnect(site: Site, board: Board): Promise<void> {
  site.down.delete(board);
  await board.setCable(true);
  if (board.blockedPort !== undefined) await board.block(undefined);
  if (board.keyStep === site.keyStep) return;
  await board.stop();
  board.setKeyStep(site.keyStep);
}

export async function takeKeyStep(site: Site, skipped?: Board): Promise<void> {
  site.keyStep += 1;
  for (const board of site.running.filter((it) => it !== skipped)) {
    board.setKeyStep(site.keyStep);
    await restartBoard(site, board);
  }
  await bringIntoService(site, site.healthy);
}

export async function restartBoard(site: Site, board: Board): Promise<void> {
  await board.stop();
  await site.start(board);
}

export function spareBoards(site: Site): Board[] {
  return site.running.filter((board) => site.canSpare(board));
}

/** The highest id wins among equal histories, so a fault there is tested with an election. */
async function electIfFavored(site: Site, board: Board): Promise<void> {
  const favored = site.running.findLast((it) => site.members.get(it) === 'participant');
  if (board !== favored || !site.hasFault(board)) return;
  await bringIntoService(site, site.healthy);
  await killAndStartAll(site);
}

async function killAndStartAll(site: Site): Promise<void> {
  await stopAll(site.running, 'SIGKILL');
  await site.start(...site.running);
}

function onSpareBoard(run: (site: Site, board: Board) => Promise<void>): Operation {
  return (site) => spareBoards(site).map((board) => choice([board.number], () => run(site, board)));
}
