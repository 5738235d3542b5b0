/**
 * PICKET_SERVER names an ensemble, so commands about one server or board do not use it. They warn
 * if the variable suggests that the user means other servers.
 */
import { readVariable, sharesServer, VARIABLES } from '../../../client/session/variables.ts';
import type { ConnectionOptions } from './connection-options.ts';

/** For a command about an ensemble. Options on the command line outrank the variable. */
export function withServerVariable(options: ConnectionOptions): ConnectionOptions {
  const variable = readVariable(VARIABLES.server);
  const isGiven = (options.server ?? options.config) !== undefined;
  return isGiven || variable === undefined ? options : { ...options, server: variable };
}

/** Returns the warning for a command that connects to `server` because it was given no --server. */
export function explainIgnoredVariable(server: string, usesPaths: boolean): string | undefined {
  const variable = readVariable(VARIABLES.server);
  if (variable === undefined) return undefined;
  if (sharesServer(variable, server) && !(usesPaths && /\/./.test(variable))) return undefined;
  return (
    `this command ignores PICKET_SERVER, and uses ${server}; ` +
    'to use that variable, add --server "$PICKET_SERVER"'
  );
}
