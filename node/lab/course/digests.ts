/**
 * The `digests` workload: corrupts a value on stopped boards but keeps the checksums valid, as
 * faulty memory would, and checks that the digest comparison detects it.
 */
import { ExitCode } from '../../runtime/exit-codes.ts';
import { findingOf, notTried } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import { formatRunTime } from '../report/format.ts';
import { type EventOf, eventsOf } from '../report/spans.ts';
import { exitText } from '../run/board-states.ts';
import type { Workload, WorkloadContext } from '../workload.ts';
import { stateOf } from './board-waits.ts';
import { corruptSnapshot } from './corrupt-snapshot.ts';
import { CourseClient } from './course-client.ts';

const IS_CAUGHT = 'a board with a wrong value stops itself';
const NONE_LOST = 'the right value is not lost';

const CORRUPT = 'give the stopped boards a wrong value';
const AWAIT_VERDICT = 'wait until the digests are compared';

const ZNODE = '/sum';
const RIGHT = '1379';
const WRONG = '1378';

export const DIGESTS: Workload = {
  name: 'digests',
  guarantees: [IS_CAUGHT, NONE_LOST],
  steps: [CORRUPT, AWAIT_VERDICT],
  writesRarely: true,
  localOnly: "modifies a server's files",
  async start(context) {
    const client = new CourseClient(context, 'client');
    await client.create(ZNODE, RIGHT);
    await client.close();
    const before = await valuesOf(context);
    const corrupted: number[] = [];
    let reason = 'No board was given a wrong value: stop a board before that step.';
    return {
      async step(sentence) {
        if (sentence === AWAIT_VERDICT) return await awaitComparison(context, corrupted);
        for (const board of context.boardIds) {
          const dataDir = context.dataDir(board);
          if ('reason' in dataDir) reason = dataDir.reason;
          if ('reason' in dataDir || stateOf(context, board) !== 'stopped') continue;
          await corruptSnapshot(dataDir.value, board, ZNODE, WRONG);
          corrupted.push(board);
          context.note(`On board ${board}, ${ZNODE} is changed from ${RIGHT} to ${WRONG}`);
        }
      },
      async finish() {
        if (corrupted.length === 0) {
          return { findings: { [IS_CAUGHT]: notTried(reason), [NONE_LOST]: notTried(reason) } };
        }
        await awaitComparison(context, corrupted);
        const after = await valuesOf(context);
        const caught = caughtOn(context);
        const rows = context.boardIds.map((board) => {
          const stop = caught.find((it) => it.board === board);
          return [
            String(board),
            String(before.get(board)),
            corrupted.includes(board) ? WRONG : '–',
            stop === undefined ? '–' : `${formatRunTime(stop.atMs)}`,
            String(after.get(board)),
          ];
        });
        const title = `${ZNODE} on each board`;
        const caption =
          'Each board sends the leader a digest, which is a hash of all its data. A board ' +
          "whose digest differs from the majority's halts, and copies the leader's data when " +
          'it restarts.';
        const columns = ['Board', 'Initial value', 'Changed to', 'Halted at', 'Final value'];
        return {
          findings: { [IS_CAUGHT]: checkHalts(corrupted, caught), [NONE_LOST]: checkValues(after) },
          corrupted,
          exhibits: [{ type: 'table', title, caption, columns, rows }],
        };
      },
    };
  },
};

/** Waits until all corrupted boards have halted, or they have outvoted a correct board. */
async function awaitComparison(
  context: WorkloadContext,
  corrupted: readonly number[],
): Promise<void> {
  await context.until(context.waitTimeoutMs, () => {
    const caught = caughtOn(context).map(({ board }) => board);
    return (
      corrupted.every((it) => caught.includes(it)) || caught.some((it) => !corrupted.includes(it))
    );
  });
}

async function valuesOf(context: WorkloadContext): Promise<Map<number, string>> {
  const values = new Map<number, string>();
  for (const board of context.boardIds) {
    const client = new CourseClient(context, 'client', [board]);
    values.set(board, (await client.latest(ZNODE)) ?? 'missing');
    await client.close();
  }
  return values;
}

function caughtOn({ events }: WorkloadContext): EventOf<'board'>[] {
  return eventsOf(events, 'board').filter(({ detail }) => detail === exitText(ExitCode.diverged));
}

function checkHalts(corrupted: readonly number[], caught: readonly EventOf<'board'>[]): Finding {
  const violations = corrupted
    .filter((board) => !caught.some((it) => it.board === board))
    .map((board) => `Board ${board} kept running with the wrong value.`);
  const stops = caught.map((it) => `Board ${it.board} halted at ${formatRunTime(it.atMs)}.`);
  return findingOf(corrupted.length, violations, stops.join(' '));
}

function checkValues(values: ReadonlyMap<number, string>): Finding {
  const violations = [...values]
    .filter(([, value]) => value !== RIGHT)
    .map(([board, value]) => `On board ${board}, ${ZNODE} is ${value} instead of ${RIGHT}.`);
  const proof = `At the end, ${ZNODE} is ${RIGHT} on all ${values.size} boards.`;
  return { ...findingOf(values.size, violations, proof), isAboutLoss: true };
}
