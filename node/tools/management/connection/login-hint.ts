/** What a command recommends when a server requires a login. */
import { hasCode, LoginRequiredError } from '../../../client/session/client-error.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { errorMessage } from '../../../core/system-error.ts';

/**
 * Follows "requires a login". The server does not name the scheme, but it is hardly ever the
 * `digest` of --login-file, which keeps nobody out.
 */
export const LOGIN_HINT = ', usually with SASL (--sasl-file) or a certificate (--cert-file)';
export const LOGIN_OPTIONS = '--login-file, --sasl-file or --cert-file';

/** The error's message, with the remedy if a login is missing. */
export function messageWithLoginHint(error: unknown): string {
  const message = errorMessage(error);
  if (error instanceof LoginRequiredError) return message + LOGIN_HINT;
  if (!hasCode(error, ErrorCode.sessionClosedRequireSaslAuth)) return message;
  return `${message}; the server requires a login${LOGIN_HINT}`;
}
