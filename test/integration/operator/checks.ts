/** The checks between steps and at the end of a run. */

import { setTimeout as delay } from 'node:timers/promises';
import { readHistory } from '../../../node/storage/offline/picket-data.ts';
import { checkJournalsAgree } from '../../../node/tools/lab/checkers/journals.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { checkAdmission } from './access-operations.ts';
import type { Board } from './board.ts';
import { bringIntoService } from './remedies.ts';
import { awaitRoles } from './roles.ts';
import { isQuorum, type Site, stopAll, votersOf } from './site.ts';

/** Each `picket status` is a new process. */
const STATUS_POLL_MS = 1500;
/** Voters test one other voter's ports every 8 ticks, so a new fault shows only after a while. */
const DETECTION_MS = 30_000;

/** Every healthy member serves, has all acknowledged writes, and the lock changes hands. */
export async function checkService(site: Site): Promise<void> {
  const { clients } = site;
  const holdCount = clients.holds.length;
  await bringIntoService(site, site.healthy);
  await awaitRoles(site);
  await site.until(
    'availability',
    () => 'the lock',
    () => clients.holds.length > holdCount,
  );
  clients.checkLocks();
  for (const board of site.healthy) {
    await site.until(
      'availability',
      () => `a read on server ${board.sid}`,
      () => clients.checkTree(board),
    );
    await checkAdmission(site, board);
  }
}

/** Waits until the output of `picket status` on a board matches, and returns it as one line. */
export async function awaitStatus(site: Site, board: Board, pattern: RegExp): Promise<string> {
  let text = '';
  await site.until(
    'status',
    () => `${pattern} on board ${board.number}: ${text}`,
    async () => {
      if (text !== '') await delay(STATUS_POLL_MS);
      text = (await board.picket(['status'])).text.replace(/\s+/g, ' ');
      return pattern.test(text);
    },
  );
  return text;
}

/** Kills as many voters as `picket status` allows: `first` or the leader, then healthy ones. */
export async function checkTolerance(site: Site, first?: Board): Promise<void> {
  const { claim, leader, count } = await readTolerance(site);
  if (count === 0) return;
  const rank = (board: Board): number =>
    [board === first, board.sid === leader, !site.hasFault(board), true].indexOf(true);
  const victims = votersOf(site.members)
    .filter((board) => board.isRunning)
    .sort((a, b) => rank(a) - rank(b))
    .slice(0, count);
  await stopAll(victims, 'SIGKILL');
  const sinceMs = performance.now();
  await site.until(
    'tolerance',
    () => `a write without servers ${victims.map(({ sid }) => sid)}, after "${claim}"`,
    () => site.running.some((board) => site.clients.hasWritten(board, sinceMs)),
  );
  site.count('checked: tolerance');
  await site.start(...victims);
}

/** Kills the servers, and compares their journals. */
export async function checkJournals(site: Site): Promise<void> {
  const lastZxid = site.clients.writes.at(-1)?.zxid ?? 0;
  await checkService(site);
  await stopAll(site.boards, 'SIGKILL');
  const journals = site.memberBoards.map(({ sid, files: { dataDir } }) => {
    const history = readHistory({ dataDir, dataLogDir: dataDir });
    if (history === null) throw new Violation('durability', `server ${sid} has no journal`);
    return [sid, { base: history.snapshotZxid, entries: history.txns }] as const;
  });
  checkJournalsAgree(new Map(journals), lastZxid);
}

/** A claim that counts on a voter with a fault is returned only once that fault should be known. */
async function readTolerance(
  site: Site,
): Promise<{ claim: string; leader: number; count: number }> {
  const headline = /^\w+\. Leader: server (\d+)\. Tolerates (?:no|(\d+)) failures?/;
  const voters = votersOf(site.members).filter((board) => !site.hasFault(board));
  const deadlineMs = performance.now() + DETECTION_MS;
  for (;;) {
    const text = await awaitStatus(site, site.console, headline);
    const [claim = '', leader, count = 0] = headline.exec(text) ?? [];
    if (isQuorum(site.members, voters.slice(Number(count))) || performance.now() > deadlineMs)
      return { claim, leader: Number(leader), count: Number(count) };
    await delay(STATUS_POLL_MS);
  }
}
