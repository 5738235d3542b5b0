/**
 * A virtual network of boards that needs no hardware and usually no root. The process runs with
 * full privileges in private namespaces, which are invisible outside and disappear when it exits.
 * Each board is a network namespace with a cable that can be pulled.
 */
import { spawn, spawnSync } from 'node:child_process';
import process from 'node:process';
import { wrapInNewNetwork } from '../../../../node/tools/lab/boards/virtual/network.ts';
import { supervisorSkipReason as missingPrograms } from '../../../helpers/boards/supervisor-programs.ts';
import { killOnExit, SOURCE_MAPS } from '../../../helpers/system/processes.ts';

/** Set in the environment of a process inside the namespaces. */
const ENV_MARKER = 'PICKET_IN_SPACE';

export const BOARDS = 3;

/** Returns how to install what this machine lacks, or undefined if nothing is missing. */
export function namespacesSkipReason(): string | undefined {
  const programs = missingPrograms('board');
  if (programs !== false) return programs;
  if (spawnSync('ip', ['-V']).error !== undefined) return 'apt-get install iproute2';
  const [program, ...args] = wrapInNewNetwork(0, ['true']);
  const { status, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  return status === 0
    ? undefined
    : `run it as root: ${stderr.trim() || 'unshare is not installed'}`;
}

/**
 * Reruns `script` in new namespaces. Resolves to its exit code, or to null if this process is
 * already inside them.
 */
export async function rerunInNamespaces(
  script: string,
  args: readonly string[],
): Promise<number | null> {
  if (process.env[ENV_MARKER] !== undefined) return null;
  const [program, ...rest] = wrapInNewNetwork(BOARDS, [
    process.execPath,
    ...SOURCE_MAPS,
    script,
    ...args,
  ]);
  const child = spawn(program, rest, {
    stdio: 'inherit',
    env: { ...process.env, [ENV_MARKER]: '1' },
  });
  killOnExit(child);
  return await new Promise((resolve) => child.once('exit', (code) => resolve(code ?? 1)));
}
