/**
 * A network of boards that needs no hardware and mostly no root: this process gets namespaces of
 * its own, in which it may do everything, and nothing that it makes there can be seen outside or is
 * left when it ends. Each board is a namespace behind a cable that can be pulled.
 */
import { spawn, spawnSync } from 'node:child_process';
import process from 'node:process';
import { inNewNetwork } from '../../node/lab/boards/virtual/network.ts';
import { missing as missingPrograms } from '../helpers/boards/supervisor-programs.ts';
import { endWithUs, SOURCE_MAPS } from '../helpers/system/processes.ts';

/** In the environment of a process that is in there. */
const MARK = 'PICKET_IN_SPACE';

export const BOARDS = 3;

/** What this machine lacks, as a remedy; undefined where all is there. */
export function missing(): string | undefined {
  const programs = missingPrograms('board');
  if (programs !== false) return programs;
  if (spawnSync('ip', ['-V']).error !== undefined) return 'apt-get install iproute2';
  const [program, ...args] = inNewNetwork(0, ['true']);
  const { status, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  return status === 0 ? undefined : `run it as root: ${stderr.trim() || 'there is no unshare'}`;
}

/**
 * Runs `script` again in namespaces of its own. Resolves to its exit code, or to null when this
 * process is in there already.
 */
export async function enter(script: string, args: readonly string[]): Promise<number | null> {
  if (process.env[MARK] !== undefined) return null;
  const [program, ...rest] = inNewNetwork(BOARDS, [
    process.execPath,
    ...SOURCE_MAPS,
    script,
    ...args,
  ]);
  const child = spawn(program, rest, { stdio: 'inherit', env: { ...process.env, [MARK]: '1' } });
  endWithUs(child);
  return await new Promise((resolve) => child.once('exit', (code) => resolve(code ?? 1)));
}
