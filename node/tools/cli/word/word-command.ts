/** `picket 4lw WORD`: sends a four-letter word as `nc` would, but also to a port that needs TLS. */
import process from 'node:process';
import { formatHostPort } from '../../../client/session/connect-string.ts';
import { sendFourLetterWord } from '../../../client/session/four-letter-word.ts';
import { CLOSE_CODES, LIMIT_HINT } from '../../../client/session/transport.ts';
import { findLookupError } from '../../../common/names/resolver.ts';
import { printableLines } from '../../../core/printable.ts';
import { errorCode } from '../../../core/system-error.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { runCommand } from '../../management/command/report.ts';
import type { ConnectionOptions } from '../../management/connection/connection-options.ts';
import { resolveCommandTarget } from '../../management/connection/target.ts';

const TIMEOUT_MS = 10_000;
const RESPONSE_BYTES_MAX = 64 * 1024 * 1024;

export function runWord(word: string, options: ConnectionOptions): Promise<number> {
  return runCommand('4lw', async () => {
    if (!/^[a-z]{4}$/.test(word)) {
      throw new CommandError('the word must have four letters, such as srvr');
    }
    const context = { opensSession: false, usesJavaFlags: true };
    const target = await resolveCommandTarget('4lw', options, context);
    const [server, ...others] = target.hosts;
    if (server === undefined || others.length > 0) {
      throw new CommandError('--server must name exactly one server');
    }
    const name = formatHostPort(server);
    const lookupError = await findLookupError(server.host);
    if (lookupError !== undefined) throw new CommandError(lookupError.message, ExitCode.notAsked);
    let problem: string | undefined;
    const startMs = performance.now();
    const response = await sendFourLetterWord(word, {
      ...server,
      timeoutMs: TIMEOUT_MS,
      bytesMax: RESPONSE_BYTES_MAX,
      onError: (error) => {
        if (!CLOSE_CODES.includes(errorCode(error))) problem = error.message;
      },
    });
    problem ??= `${name} did not respond to ${word}; it is hung, or ${LIMIT_HINT}`;
    if (response === '') throw new CommandError(problem, ExitCode.notAsked);
    process.stdout.write(printableLines(Buffer.from(response, 'latin1').toString()));
    const isTruncated =
      response.length > RESPONSE_BYTES_MAX || performance.now() - startMs >= TIMEOUT_MS;
    if (!isTruncated) return ExitCode.ok;
    throw new CommandError(`the response from ${name} is incomplete`, ExitCode.notAsked);
  });
}
