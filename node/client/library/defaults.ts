/** Takes what a program has not given to `connect` from the variables that the commands read. */
import { decodeSecret } from '../../common/config/secret-text.ts';
import { readFileBytes, TextFileError } from '../../common/config/text-file.ts';
import { attempt } from '../../common/formats/optional-files.ts';
import { errorMessage } from '../../core/system-error.ts';
import { parseConnectString } from '../session/connect-string.ts';
import type { UserPassword } from '../session/login.ts';
import { secureContextOf } from '../session/tls-socket.ts';
import { parseLoginFile, readVariable, sharesServer, VARIABLES } from '../session/variables.ts';
import type { ConnectOptions, TlsOptions } from './api.ts';
import { badArguments, CONNECT_RULES, checkOptions } from './arguments.ts';

const SERVER_DEFAULT = 'localhost:2181';

export function withDefaults(
  servers: string | undefined,
  options: ConnectOptions,
): [servers: string, options: ConnectOptions] {
  checkOptions(options, CONNECT_RULES);
  const named = readVariable(VARIABLES.server);
  if (servers === undefined && named !== undefined && !attempt(() => parseConnectString(named)))
    throw badArguments(`${VARIABLES.server} must be host:port,host:port, with an optional /chroot`);
  const chosen = servers === undefined ? (named ?? SERVER_DEFAULT) : servers;
  // The credentials are for the ensemble that the variable names, and no other may see them.
  if (named !== undefined && !sharesServer(named, chosen)) return [chosen, options];
  // Another identity would change whom an `auth` ACL lets in.
  const hasLogin = (options.login ?? options.sasl) !== undefined;
  const logins = !hasLogin && {
    sasl: readLogin(VARIABLES.saslFile),
    login: readLogin(VARIABLES.loginFile),
  };
  // Read again for each connection, so that a renewed certificate is used.
  const tls = options.tls ?? (readTls() && (() => readTls() ?? {}));
  return [chosen, { ...options, ...logins, tls }];
}

function readLogin(variable: string): UserPassword | undefined {
  const file = readVariable(variable);
  const login = file && parseLoginFile(variable, file, (it) => process.emitWarning(it));
  if (typeof login === 'string') throw badArguments(login);
  return login;
}

function readTls(): TlsOptions | undefined {
  const [ca, cert] = [readPem(VARIABLES.caFile), readPem(VARIABLES.certFile)];
  if (ca === undefined && cert === undefined) return undefined;
  const tls = { ca, cert, key: cert };
  try {
    secureContextOf(tls);
  } catch (error) {
    const expected = 'an unencrypted key and its certificate';
    throw badArguments(`${VARIABLES.certFile} must have ${expected} (${errorMessage(error)})`);
  }
  return tls;
}

function readPem(variable: string): string | undefined {
  const file = readVariable(variable);
  if (file === undefined) return undefined;
  try {
    const text = decodeSecret(readFileBytes(file));
    if (text.includes('-----BEGIN CERTIFICATE')) return text;
    throw badArguments(`${variable}: ${file} has no PEM certificate; the library reads only PEM`);
  } catch (error) {
    throw error instanceof TextFileError ? badArguments(`${variable}: ${error.message}`) : error;
  }
}
