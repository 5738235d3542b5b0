/** `picket 4lw WORD`: sends a four-letter word as `nc` would, but also to a port that needs TLS. */
import process from 'node:process';
import { formatHostPort } from '../../client/connect-string.ts';
import { sendFourLetterWord } from '../../client/four-letter-word.ts';
import { printableLines } from '../../core/printable.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import type { ConnectionOptions } from '../connection/connection-options.ts';
import { resolveTargetOrReport } from '../connection/target.ts';

const TIMEOUT_MS = 10_000;
const RESPONSE_BYTES_MAX = 64 * 1024 * 1024;

export async function runWord(word: string, options: ConnectionOptions): Promise<number> {
  const fail = (message: string, code: ExitCode): number => {
    process.stderr.write(`picket 4lw: ${printableLines(message)}\n`);
    return code;
  };
  if (!/^[a-z]{4}$/.test(word)) {
    return fail('the word must have four letters, such as srvr', ExitCode.invalidInvocation);
  }
  const context = { opensSession: false, usesJavaFlags: true };
  const target = await resolveTargetOrReport('4lw', options, context);
  if (target === undefined) return ExitCode.invalidInvocation;
  const [server, ...others] = target.hosts;
  if (server === undefined || others.length > 0) {
    return fail('--server must name exactly one server', ExitCode.invalidInvocation);
  }
  const name = formatHostPort(server);
  let problem: string | undefined;
  const startMs = performance.now();
  const response = await sendFourLetterWord(word, {
    ...server,
    timeoutMs: TIMEOUT_MS,
    bytesMax: RESPONSE_BYTES_MAX,
    onError: ({ message }) => {
      problem = message;
    },
  });
  if (response === '')
    return fail(problem ?? `${name} did not respond to ${word}`, ExitCode.notAsked);
  process.stdout.write(printableLines(Buffer.from(response, 'latin1').toString()));
  const isTruncated =
    response.length > RESPONSE_BYTES_MAX || performance.now() - startMs >= TIMEOUT_MS;
  return isTruncated
    ? fail(`the response from ${name} is incomplete`, ExitCode.notAsked)
    : ExitCode.ok;
}
