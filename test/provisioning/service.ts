/** Queries systemd on a virtual board about Picket's services. */
import assert from 'node:assert/strict';
import { until } from '../helpers/system/processes.ts';
import type { Board } from './rig/board.ts';

const TIMEOUT_MS = 40_000;
/** Each poll is an ssh login. */
const POLL_MS = 250;

const AGENTS = { loop: /^active\n.*\/sensor-loop\.sh/, full: /^active\n.*\/node .* host --watch / };

/** Asserts what picket-host runs, after a restart that is already under way. */
export async function assertAgent(
  agent: keyof typeof AGENTS,
  boards: readonly Board[],
): Promise<void> {
  const script = `while systemctl list-jobs | grep -q picket-host; do sleep 0.2; done
    systemctl is-active picket-host; ps -o args= $(systemctl show --value -p MainPID picket-host)`;
  for (const board of boards) assert.match(await board.sh(script), AGENTS[agent]);
}

export async function readUnitProperty(
  board: Board,
  name: string,
  unit = 'picket',
): Promise<string> {
  return (await board.sh(`systemctl show --value -p ${name} ${unit}`)).trim();
}

export function waitForStatus(board: Board, pattern: RegExp): Promise<void> {
  return waitForOutput(board, 'systemctl show --value -p StatusText picket', pattern);
}

export function waitForLog(board: Board, unit: string, pattern: RegExp): Promise<void> {
  return waitForOutput(board, `journalctl -o cat -u ${unit}`, pattern);
}

/**
 * Repeats `script` until its output matches. Rejects with the last output and the services' log.
 */
export async function waitForOutput(board: Board, script: string, pattern: RegExp): Promise<void> {
  let output = '';
  const isMatch = async (): Promise<boolean> => {
    output = (await board.sh(`${script} || true`)).trim();
    return pattern.test(output);
  };
  const what = `${pattern} from "${script}" on ${board.name}`;
  await until(what, TIMEOUT_MS, isMatch, POLL_MS).catch(async (error: Error) => {
    const log = await board.sh('journalctl -o cat -n 20 -u picket -u picket-host');
    throw new Error(`${error.message}; it printed:\n${output.slice(-1000)}\nThe log:\n${log}`);
  });
}
