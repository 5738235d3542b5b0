/** Sends commands to the local host agent by running `picket power`. */
import type { ChildProcess } from 'node:child_process';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { POWER_TIMEOUTS } from '../../../../../firmware-host/host/power/switch-context.ts';
import { fieldOf, textOf, tryParseJson } from '../../../../common/formats/json.ts';
import { type Command, PICKET_MAIN } from '../commands.ts';
import { waitForExit } from '../wait-for-exit.ts';

const RETRY_MS = 1000;
/**
 * Retries of `on`: a relay can fail transiently, for example on a noisy line, and its board must
 * not stay off.
 */
const ON_RETRIES = 5;
/** A host agent switches one board at a time and stays busy until that board has started. */
const BUSY_MS_MAX = POWER_TIMEOUTS.startMsMax + POWER_TIMEOUTS.detectionMsMax;

export type Launch = (command: Command) => ChildProcess;

export interface PowerResult {
  /** Undefined if the command succeeded. */
  readonly problem: string | undefined;
  /** When the host agent reported its last step, which is switching the relay. */
  readonly switchedMs: number;
  readonly json: unknown;
}

/** Retries while the host agent is busy with another command. */
export async function runPicketPower(
  launch: Launch,
  configFile: string,
  ...powerArgs: readonly string[]
): Promise<PowerResult> {
  const args = ['power', ...powerArgs, '--json', `--config=${configFile}`];
  let retriesLeft = powerArgs[0] === 'on' ? ON_RETRIES : 0;
  for (const deadlineMs = performance.now() + BUSY_MS_MAX; ; await delay(RETRY_MS)) {
    const child = launch([process.execPath, PICKET_MAIN, ...args]);
    let switchedMs = performance.now();
    child.stderr?.on('data', () => {
      switchedMs = performance.now();
    });
    const { isOk, stdout, stderr } = await waitForExit(child);
    const json = tryParseJson(stdout);
    const problem = isOk ? undefined : textOf(fieldOf(json, 'text'), Infinity) || stderr.trim();
    const isBusy = fieldOf(json, 'isBusy') === true;
    if (!isBusy) retriesLeft -= 1;
    const isFinal = isOk || json === undefined || retriesLeft < 0 || performance.now() > deadlineMs;
    if (isFinal) return { problem, switchedMs, json };
  }
}
