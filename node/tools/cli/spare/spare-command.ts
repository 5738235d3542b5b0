/**
 * `picket spare BOARD`: reports whether the board is safe to take down. The exit code carries the
 * same result, for rolling restarts and upgrades.
 */

import { formatHostPort } from '../../../client/session/connect-string.ts';
import { printableLines } from '../../../core/printable.ts';
import { noResponseText } from '../../../server/ensemble/query-any.ts';
import { querySpare } from '../../../server/ensemble/spare-answer.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { runCommand } from '../../management/command/report.ts';
import type { ConnectionOptions } from '../../management/connection/connection-options.ts';
import { resolveCommandTarget } from '../../management/connection/target.ts';
import { formatAdvice, formatSpareAnswer } from './spare-text.ts';

export interface SpareOptions extends ConnectionOptions {
  readonly json: boolean;
}

export function runSpare(board: string, { json, ...options }: SpareOptions): Promise<number> {
  return runCommand('spare', async () => {
    const target = await resolveCommandTarget('spare', options, { opensSession: false });
    const { hosts } = target;
    const outcome = await querySpare(board, hosts);
    switch (outcome.kind) {
      case 'noResponse':
        throw new CommandError(noResponseText(hosts, outcome), ExitCode.notAsked);
      case 'unsupported': {
        const names = hosts.map(formatHostPort).join(', ');
        const message = `${names} cannot list the other servers; query a current Picket server`;
        throw new CommandError(message, ExitCode.notAsked);
      }
      case 'noSuchBoard':
        throw new CommandError(outcome.problem);
      case 'answered': {
        const { answer } = outcome;
        const text = json
          ? JSON.stringify(answer, null, 2)
          : `${formatSpareAnswer(answer)} ${formatAdvice(answer)}`.trimEnd();
        process.stdout.write(`${printableLines(text)}\n`);
        return answer.isSpare ? ExitCode.ok : ExitCode.boardNeeded;
      }
    }
  });
}
