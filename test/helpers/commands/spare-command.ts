/** Runs `picket spare` as a process and captures its output. */
import type { SpareAnswer } from '../../../node/ensemble/spare-answer.ts';
import { REPO_DIR } from '../servers/picket.ts';
import { Program } from '../system/processes.ts';
import type { StatusOutput } from './status-command.ts';

/** `server` is a loopback port, or a value for `--server`. */
export async function picketSpare(
  board: string | number,
  server: string | number,
  ...extraArgs: string[]
): Promise<StatusOutput> {
  const name = typeof server === 'number' ? `127.0.0.1:${server}` : server;
  const main = `${REPO_DIR}/dist/node/cli/main.js`;
  const program = new Program(process.execPath, [
    main,
    'spare',
    String(board),
    '--server',
    name,
    ...extraArgs,
  ]);
  const { code } = await program.exited;
  return { code, text: program.output };
}

export async function spareJson(
  board: string | number,
  server: string | number,
): Promise<SpareAnswer & Pick<StatusOutput, 'code'>> {
  const { code, text } = await picketSpare(board, server, '--json');
  return { ...JSON.parse(text), code };
}
