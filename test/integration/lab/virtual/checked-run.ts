/** Runs a scenario of this folder on virtual boards, with a stricter verdict than the lab's. */
import { mock } from 'node:test';
import { ExitCode } from '../../../../node/server/runtime/exit-codes.ts';
import type { RunRecord } from '../../../../node/tools/lab/record.ts';
import { describeEvent } from '../../../../node/tools/lab/report/event-text.ts';
import { formatRunTime } from '../../../../node/tools/lab/report/format.ts';
import { BoardStates } from '../../../../node/tools/lab/run/board-states.ts';
import { runScenario } from '../../../../node/tools/lab/run/run-scenario.ts';
import { parseScenario } from '../../../../node/tools/lab/scenario/read-scenario.ts';
import { readFile } from '../../../helpers/repository/source-files.ts';

type ExitStatus = number | string;

/** The time allowed after the last repair for restarts, elections and session expiries. */
const SETTLE_MS = 90_000;
const REQUESTED_EXITS: readonly ExitStatus[] = [ExitCode.ok, 'SIGTERM', 'SIGKILL'];

/**
 * Throws unless every guarantee was tested and held, and no server crashed while the lab stopped
 * it, which the lab ignores. `keys` is added to the scenario's text.
 */
export async function runChecked(
  name: string,
  seed: number,
  keys = '',
): Promise<{ record: RunRecord; exits: ExitStatus[] }> {
  const { text } = readFile(`test/integration/lab/virtual/${name}.yaml`);
  const ignore = (): void => undefined;
  const spy = mock.method(BoardStates.prototype, 'onBoardEvent');
  const record = await runScenario({
    scenario: parseScenario(name, `${text}${keys}`),
    seed,
    version: '',
    command: '',
    boards: { kind: 'virtual' },
    waitTimeoutMs: SETTLE_MS,
    signal: new AbortController().signal,
    listener: { onStart: ignore, onPrompt: ignore, onEnd: ignore, onEvent: ignore },
  }).finally(() => spy.mock.restore());
  const exits = spy.mock.calls.flatMap(({ arguments: [it] }) => (it.type === 'ended' ? it : []));
  const problems = [
    ...(record.outcome === 'as expected' ? [] : [record.summary]),
    ...record.promises
      .filter(({ verdict }) => verdict !== 'held')
      .flatMap(({ promise, verdict, evidence }) => [`${promise}: ${verdict}`, ...evidence]),
    ...exits
      .filter(({ isRequested, how }) => isRequested && !REQUESTED_EXITS.includes(how))
      .map(({ sid, how }) => `server ${sid} exited with ${how} when it was stopped`),
  ];
  if (problems.length === 0) return { record, exits: exits.map(({ how }) => how) };
  const events = record.events.map((it) => `${formatRunTime(it.atMs)} ${describeEvent(it)}`);
  throw new Error([keys, ...events, ...problems].join('\n'));
}
