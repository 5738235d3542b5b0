/**
 * The `digests` workload: corrupts a value on stopped boards but keeps the checksums valid, as
 * faulty memory would, and checks that the digest comparison detects it.
 */
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { createFinding, untestedFinding } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import { formatRunTime } from '../report/format.ts';
import { type EventOf, eventsOf } from '../report/spans.ts';
import { exitText } from '../run/board-states.ts';
import type { Workload, WorkloadContext } from '../workload.ts';
import { stateOf } from './board-waits.ts';
import { corruptSnapshot } from './corrupt-snapshot.ts';
import { CourseClient } from './course-client.ts';

const CORRUPTION_DETECTED = 'a board with a wrong value stops itself';
const NONE_LOST = 'the right value is not lost';

const CORRUPT = 'give the stopped boards a wrong value';
const AWAIT_VERDICT = 'wait until the digests are compared';

const ZNODE = '/sum';
const GOOD_VALUE = '1379';
const BAD_VALUE = '1378';

export const DIGESTS: Workload = {
  name: 'digests',
  guarantees: [CORRUPTION_DETECTED, NONE_LOST],
  steps: [CORRUPT, AWAIT_VERDICT],
  writesRarely: true,
  localOnlyReason: "modifies a server's files",
  async start(context) {
    const client = new CourseClient(context, 'client');
    await client.create(ZNODE, GOOD_VALUE);
    await client.close();
    const initialValues = await readValues(context);
    const corrupted: number[] = [];
    let reason = 'No board was given a wrong value: stop a board before that step.';
    return {
      async step(sentence) {
        if (sentence === AWAIT_VERDICT) return await awaitVerdict(context, corrupted);
        for (const board of context.boardIds) {
          const dataDir = context.dataDir(board);
          if ('reason' in dataDir) reason = dataDir.reason;
          if ('reason' in dataDir || stateOf(context, board) !== 'stopped') continue;
          await corruptSnapshot(dataDir.value, board, ZNODE, BAD_VALUE);
          corrupted.push(board);
          context.note(`On board ${board}, ${ZNODE} is changed from ${GOOD_VALUE} to ${BAD_VALUE}`);
        }
      },
      async finish() {
        if (corrupted.length === 0) {
          const untested = untestedFinding(reason);
          return { findings: { [CORRUPTION_DETECTED]: untested, [NONE_LOST]: untested } };
        }
        await awaitVerdict(context, corrupted);
        const finalValues = await readValues(context);
        const halts = findDivergenceHalts(context);
        const rows = context.boardIds.map((board) => {
          const halt = halts.find((it) => it.board === board);
          return [
            String(board),
            String(initialValues.get(board)),
            corrupted.includes(board) ? BAD_VALUE : '–',
            halt === undefined ? '–' : `${formatRunTime(halt.atMs)}`,
            String(finalValues.get(board)),
          ];
        });
        const title = `${ZNODE} on each board`;
        const caption =
          'Each board sends the leader a digest, which is a hash of all its data. A board ' +
          "whose digest differs from the majority's halts, and copies the leader's data when " +
          'it restarts.';
        const columns = ['Board', 'Initial value', 'Changed to', 'Halted at', 'Final value'];
        return {
          findings: {
            [CORRUPTION_DETECTED]: checkHalts(corrupted, halts),
            [NONE_LOST]: checkValues(finalValues),
          },
          corrupted,
          exhibits: [{ type: 'table', title, caption, columns, rows }],
        };
      },
    };
  },
};

/** Waits until all corrupted boards have halted, or a correct board was outvoted and has halted. */
async function awaitVerdict(context: WorkloadContext, corrupted: readonly number[]): Promise<void> {
  await context.until(context.waitTimeoutMs, () => {
    const halts = findDivergenceHalts(context).map(({ board }) => board);
    return (
      corrupted.every((it) => halts.includes(it)) || halts.some((it) => !corrupted.includes(it))
    );
  });
}

async function readValues(context: WorkloadContext): Promise<Map<number, string>> {
  const values = new Map<number, string>();
  for (const board of context.boardIds) {
    const client = new CourseClient(context, 'client', [board]);
    values.set(board, (await client.readLatest(ZNODE)) ?? 'missing');
    await client.close();
  }
  return values;
}

function findDivergenceHalts({ events }: WorkloadContext): EventOf<'board'>[] {
  return eventsOf(events, 'board').filter(({ detail }) => detail === exitText(ExitCode.diverged));
}

function checkHalts(corrupted: readonly number[], halts: readonly EventOf<'board'>[]): Finding {
  const violations = corrupted
    .filter((board) => !halts.some((it) => it.board === board))
    .map((board) => `Board ${board} kept running with the wrong value.`);
  const haltTexts = halts.map((it) => `Board ${it.board} halted at ${formatRunTime(it.atMs)}.`);
  return createFinding(corrupted.length, violations, haltTexts.join(' '));
}

function checkValues(values: ReadonlyMap<number, string>): Finding {
  const violations = [...values]
    .filter(([, value]) => value !== GOOD_VALUE)
    .map(([board, value]) => `On board ${board}, ${ZNODE} is ${value} instead of ${GOOD_VALUE}.`);
  const evidence = `At the end, ${ZNODE} is ${GOOD_VALUE} on all ${values.size} boards.`;
  return { ...createFinding(values.size, violations, evidence), isAboutLoss: true };
}
