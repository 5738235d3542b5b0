/**
 * `picket spare BOARD`: says whether the board may be unplugged now. The exit code says the same,
 * for scripts that restart or upgrade boards one after the other.
 */
import { formatHostPort, type HostPort, parseConnectString } from '../../client/connect-string.ts';
import { printableLines } from '../../core/printable.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { silenceText } from '../status/ask-any.ts';
import { askSpare } from './spare-answer.ts';
import { adviceText, spareText } from './spare-text.ts';

export interface SpareOptions {
  /** One server is enough. */
  readonly server: string;
  readonly json: boolean;
}

/** Resolves to the exit code. */
export async function runSpare(board: string, { server, json }: SpareOptions): Promise<number> {
  const fail = (message: string, code: ExitCode): number => {
    process.stderr.write(`picket spare: ${printableLines(message)}\n`);
    return code;
  };
  let hosts: readonly HostPort[];
  try {
    ({ hosts } = parseConnectString(server));
  } catch (error) {
    return fail(error instanceof Error ? error.message : String(error), ExitCode.invalidInvocation);
  }
  const outcome = await askSpare(board, hosts);
  switch (outcome.kind) {
    case 'silent':
      return fail(silenceText(hosts), ExitCode.notAsked);
    case 'notKnown': {
      const names = hosts.map(formatHostPort).join(', ');
      const message = `${names} cannot say who else is there; ask a server with this Picket`;
      return fail(message, ExitCode.notAsked);
    }
    case 'noSuchBoard':
      return fail(outcome.problem, ExitCode.invalidInvocation);
    case 'answered': {
      const { answer } = outcome;
      const text = json
        ? JSON.stringify(answer, null, 2)
        : `${spareText(answer)} ${adviceText(answer)}`.trimEnd();
      process.stdout.write(`${printableLines(text)}\n`);
      return answer.isSpare ? ExitCode.ok : ExitCode.boardNeeded;
    }
  }
}
