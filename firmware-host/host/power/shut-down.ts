/** Shuts this board down: stops the server gracefully, then the operating system. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { fieldsOf } from '../../../node/common/formats/json.ts';
import { errorMessage } from '../../../node/core/system-error.ts';
import { ProcessTree, SHELL } from '../../../node/server/net/local/process-tree.ts';
import type { HostContext } from '../component.ts';
import { LOGIND_COMMAND, lacksLogind } from './logind.ts';
import { outcome, type PowerOutcome } from './protocol.ts';

const TIMEOUT_MS = 30_000;
/** The service name is the one in docs/hardware/host-agent.md. */
const START_HINT = 'start it on that board, for example with `sudo systemctl start picket`';

export async function shutDown(
  { config, log, server }: HostContext,
  root = '/',
): Promise<PowerOutcome> {
  const { sid, host } = config;
  if (host.poweroff.length === 0) {
    const remedy = 'set picket.host.poweroff to a shutdown command';
    const text = `With picket.trial=true, board ${sid} has no shutdown command: ${remedy}.`;
    return outcome('failed', text);
  }
  // Stop the server first, so that a leader can transfer leadership.
  await server.stop();
  const command = host.poweroff.join(' ');
  log.warn(`the server has stopped; shutting down the board: ${command}`);
  const tree = new ProcessTree();
  const options = { env: tree.env, timeout: TIMEOUT_MS, killSignal: 'SIGKILL' } as const;
  try {
    await promisify(execFile)(SHELL, tree.shellArguments('picket', host.poweroff), options);
    return outcome('done', `Board ${sid} is shutting down.`);
  } catch (error) {
    // A leftover could shut the board down later, when the ensemble relies on it again.
    tree.kill();
    const reason = failureReason(error);
    const serverState = server.restart()
      ? 'Its server is restarting.'
      : `Its server has stopped: ${START_HINT}.`;
    log.error(`cannot shut down the board: ${reason}. ${serverState}`);
    const remedy = lacksLogind(host.poweroff, root)
      ? `systemd-logind is masked there, so run \`${LOGIND_COMMAND}\``
      : "allow the host agent's user to run it";
    const text = `Board ${sid} cannot shut down: ${command} failed (${reason}); ${remedy}.`;
    return outcome('failed', `${text} ${serverState}`);
  }
}

/** The message of an `execFile` error would show the shell that marks the process tree. */
function failureReason(error: unknown): string {
  const { stderr = '', code, signal } = fieldsOf(error);
  const lastLine = String(stderr).trim().split('\n').at(-1);
  if (lastLine) return lastLine;
  if (typeof code === 'number') return `exit code ${code}`;
  return signal ? `killed by ${signal}` : errorMessage(error);
}
