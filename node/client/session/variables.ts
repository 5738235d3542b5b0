/** The environment variables that the commands and the library share, and their login files. */
import { isThisMachine } from '../../common/config/local-names.ts';
import { readSecret, SecretFileError } from '../../common/config/secret-file.ts';
import { attempt } from '../../common/formats/optional-files.ts';
import { type HostPort, parseConnectString } from './connect-string.ts';
import type { UserPassword } from './login.ts';

export const VARIABLES = {
  server: 'PICKET_SERVER',
  caFile: 'PICKET_CA_FILE',
  certFile: 'PICKET_CERT_FILE',
  saslFile: 'PICKET_SASL_FILE',
  loginFile: 'PICKET_LOGIN_FILE',
} as const;

/** An empty variable counts as unset. */
export function readVariable(name: string): string | undefined {
  const value = process.env[name];
  return value?.trim() ? value : undefined;
}

/** Whether two connect strings have a server in common. False if one is invalid. */
export function sharesServer(a: string, b: string): boolean {
  const keyOf = ({ host, port }: HostPort): string =>
    `${isThisMachine(host) ? 'localhost' : host.toLowerCase()} ${port}`;
  const keysOf = (it: string): string[] =>
    attempt(() => parseConnectString(it).hosts.map(keyOf)) ?? [];
  const keys = keysOf(a);
  return keysOf(b).some((it) => keys.includes(it));
}

/** `source` is the option or variable that names the file. Returns a problem as text. */
export function parseLoginFile(
  source: string,
  file: string,
  warn: (message: string) => void,
): UserPassword | string {
  try {
    const kind = { key: source, description: 'login as user:password', bytesMin: 1 };
    const { text, warning } = readSecret(file, kind);
    if (warning !== undefined) warn(`${file} ${warning}`);
    const [, user, password] = /^([^:]+):(.*)$/s.exec(text) ?? [];
    if (user !== undefined && password !== undefined) return { user, password };
    return `${source}: the first line of ${file} must be user:password`;
  } catch (error) {
    if (!(error instanceof SecretFileError)) throw error;
    const looksLikeLogin = error.code === 'ENOENT' && /^[^/\\]+:(?!\\)/.test(file);
    return looksLikeLogin
      ? `${source}: no such file; give a file, not the login itself`
      : error.message;
  }
}
