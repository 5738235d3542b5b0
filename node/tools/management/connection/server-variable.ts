/**
 * PICKET_SERVER names an ensemble, so commands about one server or board do not use it. They warn
 * if the variable suggests that the user means other servers.
 */
import process from 'node:process';
import { type HostPort, parseConnectString } from '../../../client/session/connect-string.ts';
import { localNames } from '../../../common/config/local-names.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import type { ConnectionOptions } from './connection-options.ts';

/** For a command about an ensemble. Options on the command line outrank the variable. */
export function withServerVariable(options: ConnectionOptions): ConnectionOptions {
  const { PICKET_SERVER: variable = '' } = process.env;
  const isGiven = (options.server ?? options.config) !== undefined;
  return isGiven || variable.trim() === '' ? options : { ...options, server: variable };
}

/** Returns the warning for a command that connects to `server` because it was given no --server. */
export function explainIgnoredVariable(server: string, usesPaths: boolean): string | undefined {
  const { PICKET_SERVER: variable = '' } = process.env;
  if (variable.trim() === '') return undefined;
  const named = attempt(() => parseConnectString(variable));
  const local = ['localhost', '127.0.0.1', '::1', ...localNames()].map((it) => it.toLowerCase());
  const keyOf = ({ host, port }: HostPort): string =>
    `${local.includes(host.toLowerCase()) ? 'localhost' : host.toLowerCase()} ${port}`;
  const used = parseConnectString(server).hosts.map(keyOf);
  const isSame = named?.hosts.some((it) => used.includes(keyOf(it)));
  if (isSame && !(usesPaths && /\/./.test(variable))) return undefined;
  return (
    `this command ignores PICKET_SERVER, and uses ${server}; ` +
    'to use that variable, add --server "$PICKET_SERVER"'
  );
}
