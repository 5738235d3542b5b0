/**
 * The `quorum` workload: a client on each side of a partition creates a znode, and at the end both
 * znodes are read from every board. The scenario defines the partition and the server lists.
 */
import { ErrorCode } from '../../../core/request/error-code.ts';
import { decodeBoards } from '../../../server/admin/words/boards-response.ts';
import { lockAndSetAside } from '../../../storage/offline/set-aside.ts';
import { BoardsError } from '../boards/boards.ts';
import type { Fault } from '../boards/faults.ts';
import { createFinding, untestedFinding } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import type { Figure } from '../report/figure.ts';
import { formatRunTime } from '../report/format.ts';
import type { Workload, WorkloadContext } from '../workload.ts';
import { stateOf, waitFor } from './board-waits.ts';
import { CourseClient, ignoreError } from './course-client.ts';

const NONE_LOST = 'no stored znode is lost';
const ONE_SIDE = 'only one side of the cut stores a znode';

const STORE_OSGI = 'store /osgi through board 1';
const STORE_OTHER = 'store /other through board 2, and go on writing';
const REJOIN = 'let all boards meet with right lists';

const WRITE_TIMEOUT_MS = 4000;
/** Extra writes that give board 2's side the higher zxid, which an election favors. */
const EXTRA_WRITE_COUNT = 20;

interface Write {
  readonly path: string;
  readonly board: number;
  /** Null if the write was never acknowledged. */
  readonly ackedMs: number | null;
  /** The partitions that separated the two clients' boards during the write. */
  readonly partitions: readonly Fault[];
}

interface TracedWrite extends Write {
  /** The boards that lack the znode at the end. */
  readonly missingOn: readonly number[];
}

export const QUORUM: Workload = {
  name: 'quorum',
  guarantees: [NONE_LOST, ONE_SIDE],
  steps: [STORE_OSGI, STORE_OTHER, REJOIN],
  writesRarely: true,
  checkBoards: (boards) =>
    [1, 2].every((sid) => boards.some((it) => it.sid === sid))
      ? null
      : 'at least 2 boards, numbered 1 and 2',
  async start(context) {
    const first = new CourseClient(context, 'client 1', [1]);
    const second = new CourseClient(context, 'client 2', [2]);
    await Promise.all([first.readLatest('/'), second.readLatest('/')]);
    const writes: Write[] = [];
    const recordWrite = (path: string, board: number, isAcked: boolean): void => {
      const ackedMs = isAcked ? context.nowMs() : null;
      writes.push({ path, board, ackedMs, partitions: separatingPartitions(context) });
      const outcome = isAcked
        ? `gets an acknowledgment for ${path}`
        : `gets no response for ${path}`;
      context.note(`The client of board ${board} ${outcome}`);
    };
    return {
      async step(sentence) {
        if (sentence === REJOIN) return await rejoinBoards(context);
        if (sentence === STORE_OSGI) {
          const create = first.attempt('write', (zk) => zk.create('/osgi', ''));
          const timeout = context.sleep(WRITE_TIMEOUT_MS).then(() => null);
          const response = await Promise.race([ignoreError(ErrorCode.nodeExists, create), timeout]);
          recordWrite('/osgi', 1, response !== null);
          return await first.close();
        }
        await second.create('/other');
        recordWrite('/other', 2, true);
        for (let count = 0; count < EXTRA_WRITE_COUNT; count += 1) {
          await second.retry('write', (zk) => zk.setData('/', String(count)));
        }
        await second.close();
      },
      async finish() {
        const traced = await traceWrites(context, writes);
        const findings = { [NONE_LOST]: checkLoss(traced), [ONE_SIDE]: checkSides(writes) };
        return { findings, exhibits: [createTable(traced, context.boardIds)] };
      },
    };
  },
};

/**
 * Restarts all boards with the full server list. If the two sides formed separate ensembles, they
 * would reject each other, so this moves the data of board 1's side away, as an operator would.
 */
async function rejoinBoards(context: WorkloadContext): Promise<void> {
  const servers = context.boardIds;
  const queryEnsembleId = async (sid: number): Promise<string | undefined> =>
    decodeBoards(await context.sendFourLetterWord(sid, 'brds'))?.ensembleId;
  const [survivingId, ...ids] = await Promise.all([2, ...servers].map(queryEnsembleId));
  const foreign = servers.filter(
    (_, index) => survivingId !== undefined && (ids[index] ?? survivingId) !== survivingId,
  );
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
  lockAndSetAside({ dataDir: dataDir.value, dataLogDir: dataDir.value });
  context.note(`Board ${sid} has data from another ensemble, which is moved aside`);
}

/** Finds the boards that lack each write. Retries until all boards agree: a resync takes time. */
async function traceWrites(
  context: WorkloadContext,
  writes: readonly Write[],
): Promise<TracedWrite[]> {
  let traced: (Write & { missingOn: number[] })[] = [];
  await context.until(context.waitTimeoutMs, async () => {
    traced = writes.map((write) => ({ ...write, missingOn: [] }));
    for (const board of context.boardIds) {
      const reader = new CourseClient(context, 'reader', [board]);
      for (const { path, missingOn } of traced) {
        if ((await reader.readLatest(path)) === undefined) missingOn.push(board);
      }
      await reader.close();
    }
    return traced.every(({ missingOn }) => [0, context.boardIds.length].includes(missingOn.length));
  });
  return traced;
}

function checkLoss(writes: readonly TracedWrite[]): Finding {
  const stored = writes.filter(({ ackedMs }) => ackedMs !== null);
  const violations = stored
    .filter(({ missingOn }) => missingOn.length > 0)
    .map((it) => `${ackText(it)} At the end it is missing on boards ${it.missingOn.join(', ')}.`);
  const acknowledged = writes.map(ackText).join(' ');
  const evidence = `${acknowledged} Every board has all acknowledged writes.`;
  return { ...createFinding(stored.length, violations, evidence), isAboutLoss: true };
}

/** The active partitions that separate boards 1 and 2 and leave no board connected to both. */
function separatingPartitions(context: WorkloadContext): Fault[] {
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
  const isTwoSided = (subset: readonly Write[]): boolean =>
    new Set(subset.map((it) => it.board)).size > 1;
  const textOf = (subset: readonly Write[]): string => subset.map(ackText).join(' ');
  const trials = [...new Set(writes.flatMap(({ partitions }) => partitions))]
    .map((partition) => writes.filter(({ partitions }) => partitions.includes(partition)))
    .filter(isTwoSided);
  if (trials.length === 0)
    return untestedFinding('No partition of the whole ensemble had a write on each side.');
  const failed = trials.filter((trial) => isTwoSided(trial.filter((it) => it.ackedMs !== null)));
  return createFinding(trials.length, failed.map(textOf), textOf(trials.flat()));
}

function ackText({ path, board, ackedMs }: Write): string {
  if (ackedMs === null) return `Board ${board} did not acknowledge ${path}.`;
  return `Board ${board} acknowledged ${path} at ${formatRunTime(ackedMs)}.`;
}

function createTable(writes: readonly TracedWrite[], boards: readonly number[]): Figure {
  return {
    type: 'table',
    title: 'Acknowledged and stored writes',
    caption: 'Both znodes were read from each board after the partition was repaired.',
    columns: ['Znode', 'Acknowledged', ...boards.map((board) => `Board ${board}`)],
    rows: writes.map(({ path, ackedMs, missingOn }) => [
      path,
      ackedMs === null ? 'no' : 'yes',
      ...boards.map((board) => (missingOn.includes(board) ? 'missing' : 'present')),
    ]),
  };
}
