/**
 * The `digests` workload: corrupts a value on stopped boards but keeps the checksums valid, as
 * faulty memory would, and checks that the digest comparison detects it.
 */
import { ExitCode } from '../../runtime/exit-codes.ts';
import { findingOf, notTried } from '../promises/findings.ts';
import type { Finding } from '../record.ts';
import { type EventOf, eventsOf } from '../report/spans.ts';
import { moment } from '../report/words.ts';
import { endingText } from '../run/board-states.ts';
import type { Stage, Workload } from '../workload.ts';
import { stateOf } from './board-waits.ts';
import { CourseClient } from './course-client.ts';
import { falsify } from './false-snapshot.ts';

const IS_CAUGHT = 'a board with a wrong value stops itself';
const NONE_LOST = 'the right value is not lost';

const FALSIFY = 'give the stopped boards a wrong value';
const AWAIT_VERDICT = 'wait until the digests are compared';

const ZNODE = '/sum';
const RIGHT = '1379';
const WRONG = '1378';

export const DIGESTS: Workload = {
  name: 'digests',
  promises: [IS_CAUGHT, NONE_LOST],
  steps: [FALSIFY, AWAIT_VERDICT],
  writesSeldom: true,
  localOnly: "modifies a server's files",
  async start(stage) {
    const client = new CourseClient(stage, 'client');
    await client.create(ZNODE, RIGHT);
    await client.close();
    const before = await valuesOf(stage);
    const falsified: number[] = [];
    let whyNot = 'No board was given a wrong value: stop a board before that step.';
    return {
      async step(sentence) {
        if (sentence === AWAIT_VERDICT) return await awaitComparison(stage, falsified);
        for (const board of stage.boardIds) {
          const dataDir = stage.dataDir(board);
          if ('whyNot' in dataDir) whyNot = dataDir.whyNot;
          if ('whyNot' in dataDir || stateOf(stage, board) !== 'stopped') continue;
          await falsify(dataDir.value, board, ZNODE, WRONG);
          falsified.push(board);
          stage.note(`On board ${board}, ${ZNODE} is changed from ${RIGHT} to ${WRONG}`);
        }
      },
      async finish() {
        if (falsified.length === 0) {
          return { findings: { [IS_CAUGHT]: notTried(whyNot), [NONE_LOST]: notTried(whyNot) } };
        }
        await awaitComparison(stage, falsified);
        const after = await valuesOf(stage);
        const caught = caughtOn(stage);
        const rows = stage.boardIds.map((board) => {
          const stop = caught.find((it) => it.board === board);
          return [
            String(board),
            String(before.get(board)),
            falsified.includes(board) ? WRONG : '–',
            stop === undefined ? '–' : `${moment(stop.atMs)}`,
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
          findings: { [IS_CAUGHT]: judgeStops(falsified, caught), [NONE_LOST]: judgeValues(after) },
          falsified,
          exhibits: [{ type: 'table', title, caption, columns, rows }],
        };
      },
    };
  },
};

/** Waits until all corrupted boards have halted, or they have outvoted a correct board. */
async function awaitComparison(stage: Stage, falsified: readonly number[]): Promise<void> {
  await stage.until(stage.patienceMs, () => {
    const caught = caughtOn(stage).map(({ board }) => board);
    return (
      falsified.every((it) => caught.includes(it)) || caught.some((it) => !falsified.includes(it))
    );
  });
}

async function valuesOf(stage: Stage): Promise<Map<number, string>> {
  const values = new Map<number, string>();
  for (const board of stage.boardIds) {
    const client = new CourseClient(stage, 'client', [board]);
    values.set(board, (await client.latest(ZNODE)) ?? 'missing');
    await client.close();
  }
  return values;
}

function caughtOn({ events }: Stage): EventOf<'board'>[] {
  return eventsOf(events, 'board').filter(({ detail }) => detail === endingText(ExitCode.diverged));
}

function judgeStops(falsified: readonly number[], caught: readonly EventOf<'board'>[]): Finding {
  const objections = falsified
    .filter((board) => !caught.some((it) => it.board === board))
    .map((board) => `Board ${board} kept running with the wrong value.`);
  const stops = caught.map((it) => `Board ${it.board} halted at ${moment(it.atMs)}.`);
  return findingOf(falsified.length, objections, stops.join(' '));
}

function judgeValues(values: ReadonlyMap<number, string>): Finding {
  const objections = [...values]
    .filter(([, value]) => value !== RIGHT)
    .map(([board, value]) => `On board ${board}, ${ZNODE} is ${value} instead of ${RIGHT}.`);
  const proof = `At the end, ${ZNODE} is ${RIGHT} on all ${values.size} boards.`;
  return { ...findingOf(values.size, objections, proof), isAboutLoss: true };
}
