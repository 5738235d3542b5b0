/** Reads the invitation of `picket join`, and secret files. No error repeats a secret. */
import fs from 'node:fs';
import process from 'node:process';
import { type HostPort, parseConnectString } from '../../../client/session/connect-string.ts';
import { decodeSecret } from '../../../common/config/secret-text.ts';
import { readFileBytes } from '../../../common/config/text-file.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { warn } from '../../management/command/report.ts';
import { SECRET_DIGITS } from './invitation.ts';
import { INVITATION_PORT } from './limits.ts';

const REMEDY = 'copy it from the output of picket init or picket invite';
const GENERATOR = `openssl rand -hex ${SECRET_DIGITS / 2}`;
/** Fewer than one in a million random secrets has fewer. */
const DISTINCT_DIGITS_MIN = 8;
const DIGITS = `[0-9a-f]{${SECRET_DIGITS}}`;
const SECRET = new RegExp(DIGITS, 'i');
const INPUT_BYTES_MAX = 4096;

export async function readInvitation(
  argument: string,
  file: string | undefined,
): Promise<{ inviter: HostPort; secret: string }> {
  const [, host = '', inline = ''] = /^([^/]*)\/?(.*)$/s.exec(argument.trim()) ?? [];
  const text = /:\d+$/.test(host) ? host : `${host}:${INVITATION_PORT}`;
  const [inviter, other] = attempt(() => parseConnectString(text).hosts) ?? [];
  // A secret in the place of the host must not go to a name server.
  if (inviter === undefined || other !== undefined || SECRET.test(host))
    throw new CommandError(`the invitation must be HOST or HOST:PORT; ${REMEDY}`);
  if (file === undefined) {
    const secret = parseSecret(inline || (await readLine()));
    const risk = 'other users of this board can read a secret in the arguments';
    if (inline !== '') warn(`${risk}, and sudo logs it; end the invitation after this join`);
    return { inviter, secret };
  }
  if (inline !== '')
    throw new CommandError(
      '--secret-file: give the name of a file, and the invitation without /SECRET',
    );
  return { inviter, secret: readSecretFile(file) };
}

/** For `init` and `invite`. */
export function readChosenSecret(file: string): string {
  const secret = readSecretFile(file);
  const digits = Array.from(secret, (it) => Number.parseInt(it, 16));
  // Few different steps between the digits reveal a sequence such as 00112233.
  const steps = digits.slice(1).map((digit, index) => (digit - (digits[index] ?? 0)) & 15);
  const isVaried = [digits, steps].every((it) => new Set(it).size >= DISTINCT_DIGITS_MIN);
  if (isVaried && !/^(.{8,})\1/.test(secret)) return secret;
  throw new CommandError(
    `--secret-file: ${file} has a secret that others can guess; make one with: ${GENERATOR}`,
  );
}

function readSecretFile(file: string): string {
  if ((SECRET.test(file) || /^[0-9a-f]{16,}$/i.test(file)) && !fs.existsSync(file))
    throw new CommandError('--secret-file: give the name of a file, not the secret');
  const text = decodeSecret(readFileBytes(file, INPUT_BYTES_MAX));
  return parseSecret(text, `check ${file}, or make a new one for all boards with: ${GENERATOR}`);
}

function parseSecret(text: string, remedy = REMEDY): string {
  const [, secret] =
    new RegExp(`(?:^|[/\\s])(${DIGITS})(?:\\s|$)`).exec(text.trim().toLowerCase()) ?? [];
  if (secret !== undefined) return secret;
  throw new CommandError(`the secret must be ${SECRET_DIGITS} hexadecimal digits; ${remedy}`);
}

async function readLine(): Promise<string> {
  if (process.stdin.isTTY) process.stderr.write('Secret: ');
  let bytes = Buffer.alloc(0);
  for await (const chunk of process.stdin) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.includes('\n') || bytes.length > INPUT_BYTES_MAX) break;
  }
  return decodeSecret(bytes);
}
