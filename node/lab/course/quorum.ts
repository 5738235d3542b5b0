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
import { findingOf, notTried } from '../promises/findings.ts';
import type { Finding } from '../record.ts';
import type { Exhibit } from '../report/exhibit.ts';
import { moment } from '../report/words.ts';
import type { Stage, Workload } from '../workload.ts';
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
  promises: [NONE_LOST, ONE_SIDE],
  steps: [STORE_OSGI, STORE_OTHER, MEET],
  writesSeldom: true,
  needs: (boards) =>
    [1, 2].every((sid) => boards.some((it) => it.sid === sid))
      ? null
      : 'at least 2 boards, numbered 1 and 2',
  async start(stage) {
    const first = new CourseClient(stage, 'client 1', [1]);
    const second = new CourseClient(stage, 'client 2', [2]);
    await Promise.all([first.latest('/'), second.latest('/')]);
    const writes: Write[] = [];
    const noteWrite = (path: string, board: number, isStored: boolean): void => {
      writes.push({ path, board, storedMs: isStored ? stage.nowMs() : null, cuts: cutsOf(stage) });
      const told = isStored ? `gets an acknowledgment for ${path}` : `gets no response for ${path}`;
      stage.note(`The client of board ${board} ${told}`);
    };
    return {
      async step(sentence) {
        if (sentence === MEET) return await meet(stage);
        if (sentence === STORE_OSGI) {
          const create = first.attempt('write', (zk) => zk.create('/osgi', ''));
          const givenUp = stage.pause(GIVE_UP_MS).then(() => null);
          const answer = await Promise.race([unless(ErrorCode.nodeExists, create), givenUp]);
          noteWrite('/osgi', 1, answer !== null);
          return await first.close();
        }
        await second.create('/other');
        noteWrite('/other', 2, true);
        for (let count = 0; count < FURTHER_WRITES; count += 1) {
          await second.insist('write', (zk) => zk.setData('/', String(count)));
        }
        await second.close();
      },
      async finish() {
        const traced = await trace(stage, writes);
        const findings = { [NONE_LOST]: judgeLoss(traced), [ONE_SIDE]: judgeSides(writes) };
        return { findings, exhibits: [tableOf(traced, stage.boardIds)] };
      },
    };
  },
};

/**
 * Two sides that have never served together are separate ensembles and reject each other. The lab
 * therefore moves the data of board 1's side aside, as an operator would have to.
 */
async function meet(stage: Stage): Promise<void> {
  const servers = stage.boardIds;
  const idOf = async (sid: number): Promise<string | undefined> =>
    /"ensembleId":"(\w+)"/.exec(await stage.askWord(sid, 'brds'))?.[1];
  const [kept, ...ids] = await Promise.all([2, ...servers].map(idOf));
  const foreign = servers.filter((_, index) => kept !== undefined && (ids[index] ?? kept) !== kept);
  const start = await stage.inject({ kind: 'stop', sids: servers, change: { servers } });
  if (start === null) return;
  for (const sid of foreign) setAside(stage, sid);
  await start();
  await waitFor(stage, 'all boards to serve', () =>
    servers.every((sid) => ['leading', 'following'].includes(stateOf(stage, sid) ?? '')),
  );
}

function setAside(stage: Stage, sid: number): void {
  const dataDir = stage.dataDir(sid);
  if ('whyNot' in dataDir) throw new BoardsError(dataDir.whyNot);
  const target = fs.mkdtempSync(path.join(dataDir.value, 'set-aside.'));
  for (const name of ['journal', 'snapshots', ENSEMBLE_NAME, VOTERS_NAME]) {
    const source = path.join(dataDir.value, name);
    if (fs.existsSync(source)) fs.renameSync(source, path.join(target, name));
  }
  stage.note(`Board ${sid} has data from another ensemble, which is moved aside`);
}

/** Waits until the boards agree: a diverged board keeps serving until its digest is compared. */
async function trace(stage: Stage, writes: readonly Write[]): Promise<Traced[]> {
  let traced: (Write & { lacking: number[] })[] = [];
  await stage.until(stage.patienceMs, async () => {
    traced = writes.map((write) => ({ ...write, lacking: [] }));
    for (const board of stage.boardIds) {
      const reader = new CourseClient(stage, 'reader', [board]);
      for (const { path, lacking } of traced) {
        if ((await reader.latest(path)) === undefined) lacking.push(board);
      }
      await reader.close();
    }
    return traced.every(({ lacking }) => [0, stage.boardIds.length].includes(lacking.length));
  });
  return traced;
}

function judgeLoss(writes: readonly Traced[]): Finding {
  const stored = writes.filter(({ storedMs }) => storedMs !== null);
  const objections = stored
    .filter(({ lacking }) => lacking.length > 0)
    .map((it) => `${toldText(it)} At the end it is missing on boards ${it.lacking.join(', ')}.`);
  const proof = `${writes.map(toldText).join(' ')} Every board has all acknowledged writes.`;
  return { ...findingOf(stored.length, objections, proof), isAboutLoss: true };
}

/** Ignores partitions that omit a board, because that board still reaches both sides. */
function cutsOf(stage: Stage): Fault[] {
  return stage
    .lastingFaults()
    .filter(
      (fault) =>
        fault.kind === 'partition' &&
        fault.groups.flat().length === stage.boardIds.length &&
        !fault.groups.some((side) => side.includes(1) && side.includes(2)),
    );
}

function judgeSides(writes: readonly Write[]): Finding {
  const isTwoSided = (some: readonly Write[]): boolean =>
    new Set(some.map((it) => it.board)).size > 1;
  const textOf = (some: readonly Write[]): string => some.map(toldText).join(' ');
  const trials = [...new Set(writes.flatMap(({ cuts }) => cuts))]
    .map((cut) => writes.filter(({ cuts }) => cuts.includes(cut)))
    .filter(isTwoSided);
  if (trials.length === 0)
    return notTried('No partition of the whole ensemble had a write on each side.');
  const failed = trials.filter((trial) => isTwoSided(trial.filter((it) => it.storedMs !== null)));
  return findingOf(trials.length, failed.map(textOf), textOf(trials.flat()));
}

function toldText({ path, board, storedMs }: Write): string {
  if (storedMs === null) return `Board ${board} did not acknowledge ${path}.`;
  return `Board ${board} acknowledged ${path} at ${moment(storedMs)}.`;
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
