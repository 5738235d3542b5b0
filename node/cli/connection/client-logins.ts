/** Reads a command's logins from files, so that no password appears on a command line. */
import type { UserPassword } from '../../client/login.ts';
import { JaasError, readJaasFile } from '../../config/jaas.ts';
import { readSecret, SecretFileError } from '../../config/secret-file.ts';
import { CommandError } from '../common/command-error.ts';

/** `flag` is the option that names the file. Throws CommandError. */
export function readLoginFile(
  flag: string,
  file: string,
  warn: (message: string) => void,
): UserPassword {
  try {
    const kind = { key: flag, description: 'login as user:password', bytesMin: 1 };
    const { text, warning } = readSecret(file, kind);
    if (warning !== undefined) warn(`${file} ${warning}`);
    const [, user, password] = /^([^:]+):(.*)$/s.exec(text) ?? [];
    if (user !== undefined && password !== undefined) return { user, password };
    throw new CommandError(`${flag}: the first line of ${file} must be user:password`);
  } catch (error) {
    if (!(error instanceof SecretFileError)) throw error;
    const looksLikeLogin = error.code === 'ENOENT' && /^[^/\\]+:(?!\\)/.test(file);
    throw new CommandError(
      looksLikeLogin ? `${flag}: no such file; give a file, not the login itself` : error.message,
    );
  }
}

/**
 * With `isOptional`, a missing section is not an error, because the file may be meant for servers
 * only. Throws CommandError.
 */
export function readJaasLogin(
  file: string,
  section: string,
  isOptional: boolean,
): UserPassword | undefined {
  try {
    const jaas = readJaasFile(file);
    if (isOptional && !jaas.has(section)) return undefined;
    const { username, password } = jaas.login(section);
    return { user: username, password };
  } catch (error) {
    throw error instanceof JaasError ? new CommandError(error.message) : error;
  }
}
