/** The arguments and JSON results of `picket status` and `picket spare`. */
import type { EnsembleStatus } from '../../../node/server/ensemble/ensemble-status.ts';
import type { SpareAnswer } from '../../../node/server/ensemble/spare-answer.ts';
import { runPicket } from './run-picket.ts';

/** A loopback port, or a value for `--server`. */
type Server = string | number;
type WithCode<T> = T & { readonly code: number | null };

function serverOption(server: Server): string[] {
  return ['--server', typeof server === 'number' ? `127.0.0.1:${server}` : server];
}

export function picketStatus(server: Server, ...args: string[]) {
  return runPicket(['status', ...serverOption(server), ...args]);
}

export function picketSpare(board: string | number, server: Server, ...args: string[]) {
  return runPicket(['spare', String(board), ...serverOption(server), ...args]);
}

export async function statusJson(server: Server): Promise<WithCode<EnsembleStatus>> {
  const { code, output } = await picketStatus(server, '--json');
  return { ...JSON.parse(output), code };
}

export async function spareJson(
  board: string | number,
  server: Server,
): Promise<WithCode<SpareAnswer>> {
  const { code, output } = await picketSpare(board, server, '--json');
  return { ...JSON.parse(output), code };
}
