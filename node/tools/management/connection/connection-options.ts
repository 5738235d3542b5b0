/** The options that every command uses to reach an ensemble: its address, TLS and logins. */
import { type Command, Option } from 'commander';
import { VARIABLES } from '../../../client/session/variables.ts';
import { SERVER_DEFAULT } from './default-server.ts';

export interface ConnectionOptions {
  readonly server?: string | undefined;
  /** The zoo.cfg of a server on this board. */
  readonly config?: string | undefined;
  readonly clientConfig?: string | undefined;
  readonly tls?: boolean | undefined;
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly saslFile?: string | undefined;
  readonly loginFile?: string | undefined;
}

/**
 * The group `board` contains only --config, the zoo.cfg on this board. Commands that send only
 * four-letter words omit the group `login`.
 */
export type OptionGroup = 'board' | 'tls' | 'login';

/** Each option's group, flags, description and environment variable. */
const OPTIONS: ReadonlyArray<readonly [OptionGroup, string, string, string?]> = [
  ['board', '--config <file>', "connect as this board's server does, given its zoo.cfg"],
  ['tls', '--client-config <file>', "ZooKeeper's client properties", 'PICKET_CLIENT_CONFIG'],
  ['tls', '--tls', 'use TLS; implied by --ca-file and --cert-file'],
  ['tls', '--ca-file <file>', "CAs that sign the servers' certificates", VARIABLES.caFile],
  ['tls', '--cert-file <file>', "this client's key and certificate", VARIABLES.certFile],
  ['login', '--sasl-file <file>', 'SASL login: a file with user:password', VARIABLES.saslFile],
  ['login', '--login-file <file>', 'digest login: a file with user:password', VARIABLES.loginFile],
];

export function connectionOptions(groups: readonly OptionGroup[]): Option[] {
  return OPTIONS.filter(([group]) => groups.includes(group)).map(([, flags, description, env]) => {
    const option = new Option(flags, description);
    return env === undefined ? option : option.env(env);
  });
}

export function addConnectionOptions(command: Command, groups: readonly OptionGroup[]): Command {
  for (const option of connectionOptions(groups)) command.addOption(option);
  return command;
}

/** target.ts applies the default, which differs if this board's server accepts only TLS. */
export function serverOption(description: string): Option {
  return new Option('--server <host:port,...>', `${description} (default: ${SERVER_DEFAULT})`);
}
