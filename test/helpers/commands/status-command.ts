/** Runs `picket status` as a subprocess and parses its output. */
import type { EnsembleStatus } from '../../../node/ensemble/ensemble-status.ts';
import { REPO_DIR } from '../servers/picket.ts';
import { Program } from '../system/processes.ts';

export interface StatusOutput {
  readonly code: number | null;
  readonly text: string;
}

/** `server` is a loopback port, or a value for `--server`. */
export async function picketStatus(
  server: string | number,
  ...extraArgs: string[]
): Promise<StatusOutput> {
  const name = typeof server === 'number' ? `127.0.0.1:${server}` : server;
  const args = [`${REPO_DIR}/dist/node/cli/main.js`, 'status', '--server', name, ...extraArgs];
  const program = new Program(process.execPath, args);
  const { code } = await program.exited;
  return { code, text: program.output };
}

export async function statusJson(
  server: string | number,
): Promise<EnsembleStatus & Pick<StatusOutput, 'code'>> {
  const { code, text } = await picketStatus(server, '--json');
  return { ...JSON.parse(text), code };
}
