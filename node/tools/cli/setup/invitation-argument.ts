/** Reads the invitation of `picket join`. No error repeats it, because it holds the secret. */
import fs from 'node:fs';
import process from 'node:process';
import { type HostPort, parseConnectString } from '../../../client/session/connect-string.ts';
import { decodeText, readTextFile } from '../../../common/config/text-file.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { SECRET_DIGITS } from './invitation.ts';
import { INVITATION_PORT } from './limits.ts';

const REMEDY = 'copy it from the output of picket init or picket invite';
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
    throw new CommandError(`the invitation must be HOST/SECRET or HOST:PORT/SECRET; ${REMEDY}`);
  if (file !== undefined && (inline !== '' || (SECRET.test(file) && !fs.existsSync(file))))
    throw new CommandError(
      '--secret-file: give the name of a file, and the invitation without /SECRET',
    );
  const given =
    inline || (file === undefined ? await readLine() : readTextFile(file, INPUT_BYTES_MAX).text);
  const [, secret] =
    new RegExp(`(?:^|/)(${DIGITS})(?:\\s|$)`).exec(given.trim().toLowerCase()) ?? [];
  if (secret === undefined)
    throw new CommandError(`the secret must be ${SECRET_DIGITS} hexadecimal digits; ${REMEDY}`);
  return { inviter, secret };
}

async function readLine(): Promise<string> {
  if (process.stdin.isTTY) process.stderr.write('Secret: ');
  let bytes = Buffer.alloc(0);
  for await (const chunk of process.stdin) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.includes('\n') || bytes.length > INPUT_BYTES_MAX) break;
  }
  return decodeText(bytes).text;
}
