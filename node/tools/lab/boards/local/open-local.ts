/** Sets up local boards. All preconditions are checked before anything is created. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import {
  BoardsError,
  type BoardsOptions,
  hasAutomaticVoters,
  hasSpares,
  LayoutError,
} from '../boards.ts';
import { GuardedRun } from '../cleanup/guarded-run.ts';
import { RelayedHardware } from '../processes/relayed-hardware.ts';
import { deviceUnavailableReason, virtualUnavailableReason } from '../virtual/requirements.ts';
import { VirtualHardware } from '../virtual/virtual-hardware.ts';
import { boardFiles } from './board-files.ts';
import { checkDiskSpace } from './disk-space.ts';
import { programUnavailableReason } from './fault-support.ts';
import type { Hardware } from './hardware.ts';
import { LocalBoards } from './local-boards.ts';
import { prepareOtherVersion, usesOtherVersion } from './other-version.ts';
import { checkLayout } from './zoo-cfg.ts';

export async function openLocal(requestedOptions: BoardsOptions): Promise<LocalBoards> {
  // Ignore `--other` (a second Picket version) unless it is needed: unpacking it takes seconds.
  const options = usesOtherVersion(requestedOptions.layout)
    ? requestedOptions
    : { ...requestedOptions, other: undefined };
  checkPreconditions(options);
  const { kind, layout, other } = options;
  const sids = layout.boards.map((_, index) => index + 1);
  const portKeys = ['clientPort', ...(layout.portKeys ?? [])];
  const run = await GuardedRun.open();
  let hardware: Hardware | undefined;
  try {
    const main = other === undefined ? undefined : await prepareOtherVersion(other, run);
    const key = `${randomBytes(24).toString('hex')}\n`;
    fs.writeFileSync(boardFiles(run.dir, 1).key, key, { mode: 0o600 });
    const login = `super:${randomBytes(24).toString('hex')}`;
    if (hasSpares(layout)) fs.writeFileSync(boardFiles(run.dir, 1).login, login, { mode: 0o600 });
    const isReconfigurable = hasSpares(layout) || hasAutomaticVoters(layout);
    hardware =
      kind === 'virtual'
        ? new VirtualHardware(run, layout.hasTimedCards === true)
        : new RelayedHardware(isReconfigurable);
    await hardware.build(sids, portKeys);
    const boards = new LocalBoards({ options, run, hardware, otherMain: main, login });
    await Promise.all(boards.all.map((board) => board.install()));
    return boards;
  } catch (error) {
    hardware?.close();
    await run.close();
    throw error;
  }
}

function checkPreconditions(options: BoardsOptions): void {
  const { kind, layout } = options;
  checkLayout(layout);
  const unavailableReason = kind === 'virtual' ? virtualUnavailableReason() : undefined;
  if (unavailableReason !== undefined) throw new BoardsError(unavailableReason);
  const cardProblem = kind === 'virtual' && layout.hasTimedCards && deviceUnavailableReason('fuse');
  if (cardProblem) throw new LayoutError(cardProblem);
  for (const { program } of layout.boards) {
    const programProblem = programUnavailableReason(program, options);
    if (programProblem !== undefined) throw new LayoutError(programProblem);
  }
  const stage = layout.config?.['picket.cluster.tls']?.toLowerCase();
  const hasApache = layout.boards.some(({ program }) => program === 'apache');
  if (hasApache && (stage === 'prefer' || stage === 'require')) {
    throw new LayoutError(`ZooKeeper cannot join with picket.cluster.tls=${stage}: use accept`);
  }
  checkDiskSpace(layout.boards.length, 'start');
}
