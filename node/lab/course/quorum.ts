/**
 * The `quorum` workload: a client on each side of a partition creates a znode, and at the end both
 * znodes are read from every board. The scenario defines the partition and the server lists.
 */
import fs from 'node:fs';
import path from 'node:path';
import { ErrorCode } from '../../core/request/error-code.ts';
import { ENSEMBLE_NAME } from '../../replica/ensemble-file.ts';
import { VOTERS_NAME } from '../../replica/voters-file.ts';
import { BoardsError } from '../boards/boards.ts';
import type { Fault } from '../boards/faults.ts';
import { findingOf, notTried } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import type { Exhibit } from '../report/exhibit.ts';
import { formatRunTime } from '../report/format.ts';
import type { Workload, WorkloadContext } from '../workload.ts';
import { stateOf, waitFor } from './board-waits.ts';
import { CourseClient, unless } from './course-client.ts';

const NONE_LOST = 'no stored znode is lost';
const ONE_SIDE = 'only one side of the cut stores a znode';

const STORE_OSGI = 'store /osgi through board 1';
const STORE_OTHER = 'store /other through board 2, and go on writing';
const MEET = 'let all boards meet with right lists';

const GIVE_UP_MS = 4000;
/** These writes give board 2's side the longer history. */
const FURTHER_WRITES = 20;

interface Write {
  readonly path: string;
  readonly board: number;
  /** Null if the write was never acknowledged. */
  readonly storedMs: number | null;
  /** The partitions that separated the two clients' boards during the write. */
  readonly cuts: readonly Fault[];
}

interface Traced extends Write {
  /** The boards that lack the znode at the end. */
  readonly lacking: readonly number[];
}

export const QUORUM: Workload = {
  name: 'quorum',
  guarantees: [NONE_LOST, ONE_SIDE],
  steps: [STORE_OSGI, STORE_OTHER, MEET],
  writesRarely: true,
  needs: (boards) =>
    [1, 2].every((sid) => boards.some((it) => it.sid === sid))
      ? null
      : 'at least 2 boards, numbered 1 and 2',
  async start(context) {
    const first = new CourseClient(context, 'client 1', [1]);
    const second = new CourseClient(context, 'client 2', [2]);
    await Promise.all([first.latest('/'), second.latest('/')]);
    const writes: Write[] = [];
    const noteWrite = (path: string, board: number, isStored: boolean): void => {
      writes.push({
        path,
        board,
        storedMs: isStored ? context.nowMs() : null,
        cuts: cutsOf(context),
      });
      const outcome = isStored
        ? `gets an acknowledgment for ${path}`
        : `gets no response for ${path}`;
      context.note(`The client of board ${board} ${outcome}`);
    };
    return {
      async step(sentence) {
        if (sentence === MEET) return await meet(context);
        if (sentence === STORE_OSGI) {
          const create = first.attempt('write', (zk) => zk.create('/osgi', ''));
          const givenUp = context.pause(GIVE_UP_MS).then(() => null);
          const answer = await Promise.race([unless(ErrorCode.nodeExists, create), givenUp]);
          noteWrite('/osgi', 1, answer !== null);
          return await first.close();
        }
        await second.create('/other');
        noteWrite('/other', 2, true);
        for (let count = 0; count < FURTHER_WRITES; count += 1) {
          await second.retry('write', (zk) => zk.setData('/', String(count)));
        }
        await second.close();
      },
      async finish() {
        const traced = await trace(context, writes);
        const findings = { [NONE_LOST]: checkLoss(traced), [ONE_SIDE]: checkSides(writes) };
        return { findings, exhibits: [tableOf(traced, context.boardIds)] };
      },
    };
  },
};

/**
 * Two sides that have never served together are separate ensembles and reject each other. The lab
 * therefore moves the data of board 1's side aside, as an operator would have to.
 */
async function meet(context: WorkloadContext): Promise<void> {
  const servers = context.boardIds;
  const idOf = async (sid: number): Promise<string | undefined> =>
    /"ensembleId":"(\w+)"/.exec(await context.askWord(sid, 'brds'))?.[1];
  const [kept, ...ids] = await Promise.all([2, ...servers].map(idOf));
  const foreign = servers.filter((_, index) => kept !== undefined && (ids[index] ?? kept) !== kept);
  const start = await context.inject({ kind: 'stop', sids: servers, change: { servers } });
  if (start === null) return;
  for (const sid of foreign) setAside(context, sid);
  await start();
  await waitFor(context, 'all boards to serve', () =>
    servers.every((sid) => ['leading', 'following'].includes(stateOf(context, sid) ?? '')),
  );
}

function setAside(context: WorkloadContext, sid: number): void {
  const dataDir = context.dataDir(sid);
  if ('reason' in dataDir) throw new BoardsError(dataDir.reason);
  const target = fs.mkdtempSync(path.join(dataDir.value, 'set-aside.'));
  for (const name of ['journal', 'snapshots', ENSEMBLE_NAME, VOTERS_NAME]) {
    const source = path.join(dataDir.value, name);
    if (fs.existsSync(source)) fs.renameSync(source, path.join(target, name));
  }
  context.note(`Board ${sid} has data from another ensemble, which is moved aside`);
}

/** Waits until the boards agree: a diverged board keeps serving until its digest is compared. */
async function trace(context: WorkloadContext, writes: readonly Write[]): Promise<Traced[]> {
  let traced: (Write & { lacking: number[] })[] = [];
  await context.until(context.waitTimeoutMs, async () => {
    traced = writes.map((write) => ({ ...write, lacking: [] }));
    for (const board of context.boardIds) {
      const reader = new CourseClient(context, 'reader', [board]);
      for (const { path, lacking } of traced) {
        if ((await reader.latest(path)) === undefined) lacking.push(board);
      }
      await reader.close();
    }
    return traced.every(({ lacking }) => [0, context.boardIds.length].includes(lacking.length));
  });
  return traced;
}

function checkLoss(writes: readonly Traced[]): Finding {
  const stored = writes.filter(({ storedMs }) => storedMs !== null);
  const violations = stored
    .filter(({ lacking }) => lacking.length > 0)
    .map(
      (it) =>
        `${acknowledgmentText(it)} At the end it is missing on boards ${it.lacking.join(', ')}.`,
    );
  const acknowledged = writes.map(acknowledgmentText).join(' ');
  const proof = `${acknowledged} Every board has all acknowledged writes.`;
  return { ...findingOf(stored.length, violations, proof), isAboutLoss: true };
}

/** Ignores partitions that omit a board, because that board still reaches both sides. */
function cutsOf(context: WorkloadContext): Fault[] {
  return context
    .activeFaults()
    .filter(
      (fault) =>
        fault.kind === 'partition' &&
        fault.groups.flat().length === context.boardIds.length &&
        !fault.groups.some((side) => side.includes(1) && side.includes(2)),
    );
}

function checkSides(writes: readonly Write[]): Finding {
  const isTwoSided = (some: readonly Write[]): boolean =>
    new Set(some.map((it) => it.board)).size > 1;
  const textOf = (some: readonly Write[]): string => some.map(acknowledgmentText).join(' ');
  const trials = [...new Set(writes.flatMap(({ cuts }) => cuts))]
    .map((cut) => writes.filter(({ cuts }) => cuts.includes(cut)))
    .filter(isTwoSided);
  if (trials.length === 0)
    return notTried('No partition of the whole ensemble had a write on each side.');
  const failed = trials.filter((trial) => isTwoSided(trial.filter((it) => it.storedMs !== null)));
  return findingOf(trials.length, failed.map(textOf), textOf(trials.flat()));
}

function acknowledgmentText({ path, board, storedMs }: Write): string {
  if (storedMs === null) return `Board ${board} did not acknowledge ${path}.`;
  return `Board ${board} acknowledged ${path} at ${formatRunTime(storedMs)}.`;
}

function tableOf(writes: readonly Traced[], boards: readonly number[]): Exhibit {
  return {
    type: 'table',
    title: 'Acknowledged and stored writes',
    caption: 'Both znodes were read from each board after the partition was repaired.',
    columns: ['Znode', 'Acknowledged', ...boards.map((board) => `Board ${board}`)],
    rows: writes.map(({ path, storedMs, lacking }) => [
      path,
      storedMs === null ? 'no' : 'yes',
      ...boards.map((board) => (lacking.includes(board) ? 'missing' : 'present')),
    ]),
  };
}
