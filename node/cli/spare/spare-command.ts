/**
 * `picket spare BOARD`: reports whether the board is safe to take down. The exit code carries the
 * same result, for rolling restarts and upgrades.
 */

import { formatHostPort } from '../../client/connect-string.ts';
import { printableLines } from '../../core/printable.ts';
import { noResponseText } from '../../ensemble/query-any.ts';
import { querySpare } from '../../ensemble/spare-answer.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import type { ConnectionOptions } from '../connection/connection-options.ts';
import { resolveTargetOrReport } from '../connection/target.ts';
import { formatAdvice, formatSpareAnswer } from './spare-text.ts';

export interface SpareOptions extends ConnectionOptions {
  readonly json: boolean;
}

export async function runSpare(board: string, { json, ...options }: SpareOptions): Promise<number> {
  const fail = (message: string, code: ExitCode): number => {
    process.stderr.write(`picket spare: ${printableLines(message)}\n`);
    return code;
  };
  const target = await resolveTargetOrReport('spare', options, { opensSession: false });
  if (target === undefined) return ExitCode.invalidInvocation;
  const { hosts } = target;
  const outcome = await querySpare(board, hosts);
  switch (outcome.kind) {
    case 'noResponse':
      return fail(noResponseText(hosts, outcome.tlsProblem), ExitCode.notAsked);
    case 'unsupported': {
      const names = hosts.map(formatHostPort).join(', ');
      const message = `${names} cannot list the other servers; query a current Picket server`;
      return fail(message, ExitCode.notAsked);
    }
    case 'noSuchBoard':
      return fail(outcome.problem, ExitCode.invalidInvocation);
    case 'answered': {
      const { answer } = outcome;
      const text = json
        ? JSON.stringify(answer, null, 2)
        : `${formatSpareAnswer(answer)} ${formatAdvice(answer)}`.trimEnd();
      process.stdout.write(`${printableLines(text)}\n`);
      return answer.isSpare ? ExitCode.ok : ExitCode.boardNeeded;
    }
  }
}
