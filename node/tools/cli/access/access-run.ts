/** What `picket allow`, `picket user` and `picket access` share: their session and their output. */
import process from 'node:process';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { AccessStore } from '../../management/access/access-store.ts';
import { LocalBoard } from '../../management/board/local-board.ts';
import { print } from '../../management/command/report.ts';
import { runTool } from '../../management/command/tool-errors.ts';
import { toFailure } from '../../management/connection/failure.ts';

export interface AccessOptions {
  readonly config: string;
  readonly json?: boolean;
  readonly dryRun?: boolean;
}

export interface Outcome {
  readonly lines: readonly string[];
  readonly json: { readonly changed: boolean } & Record<string, unknown>;
}

/** `prepare` checks the input before a session is opened, and returns the work. */
export function runAccessCommand(
  name: string,
  options: AccessOptions,
  prepare: (board: LocalBoard) => Promise<(store: AccessStore) => Promise<Outcome>>,
): Promise<number> {
  return runTool(name, async () => {
    const board = new LocalBoard(name, options.config, { editsConfig: false });
    const { lines, json } = await AccessStore.open(board, await prepare(board)).catch((error) => {
      throw toFailure(error);
    });
    if (options.json) process.stdout.write(`${JSON.stringify(json, null, 2)}\n`);
    else if (options.dryRun) print(json.changed ? 'This would be a change.' : 'Nothing to change.');
    else if (lines.length > 0) print(...lines);
    return ExitCode.ok;
  });
}
