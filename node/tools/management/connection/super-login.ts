/** Recognizes the super user's login. It loads on demand, because `node:crypto` slows a start. */
import { isDeepStrictEqual } from 'node:util';
import type { UserPassword } from '../../../client/session/login.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { computeAuthDigest } from '../../../server/sessions/authentication.ts';
import { readSettings } from './board-access.ts';
import { readSuperLogin } from './client-logins.ts';

/** Whether this board knows `login` as the super user's, from any file. */
export function isSuperLogin(file: string, login: UserPassword): boolean {
  const matchesDigest = attempt(() => {
    const settings = readSettings(file);
    const algorithm = settings.text('DigestAuthenticationProvider.digestAlg') ?? 'sha1';
    const digest = computeAuthDigest(`${login.user}:${login.password}`, algorithm);
    return digest === settings.text('DigestAuthenticationProvider.superDigest');
  });
  return matchesDigest || isDeepStrictEqual(login, readSuperLogin(file));
}
