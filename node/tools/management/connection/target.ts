/**
 * Decides where a command connects, and with which credentials. Options take precedence over client
 * properties, and both over the zoo.cfg of this board.
 */

import fs from 'node:fs';
import process from 'node:process';
import {
  formatHostPort,
  type HostPort,
  parseConnectString,
} from '../../../client/session/connect-string.ts';
import { createDial } from '../../../client/session/dial.ts';
import type { Logins, UserPassword } from '../../../client/session/login.ts';
import type { TlsOptions, TlsSource } from '../../../client/session/tls-socket.ts';
import type { ClientStores } from '../../../client/session/tls-stores.ts';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { JAAS_FILE_KEY, jaasPath } from '../../../common/config/keys/sasl-keys.ts';
import { readTls } from '../../../common/config/keys/tls-keys.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { errorMessage } from '../../../core/system-error.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { CommandError } from '../command/command-error.ts';
import { notify } from '../command/report.ts';
import {
  type BoardAccess,
  findSecureBoard,
  isBoardOwner,
  isSuperLogin,
  readBoardAccess,
} from './board-access.ts';
import { isReadable, readJaasLogin, readLoginFile, readSuperLogin } from './client-logins.ts';
import { ClientProperties } from './client-properties.ts';
import type { ConnectionOptions } from './connection-options.ts';
import { SERVER_DEFAULT } from './default-server.ts';
import type { Route } from './root-access.ts';
import { explainIgnoredVariable } from './server-variable.ts';

export interface Target extends Route {
  /** The connect string. */
  readonly server: string;
  /** The command has no --server or login options, so its messages must not recommend them. */
  readonly isFixed?: boolean;
}

export interface TargetContext {
  readonly warn: (message: string) => void;
  /** False for a command that sends only four-letter words. */
  readonly opensSession: boolean;
  /** For a command that has already loaded a zoo.cfg. */
  readonly board?: BoardAccess;
  /** For a command that manages the ensemble: see root-access.ts. */
  readonly isManaging?: boolean;
  /** The members of `board`'s ensemble, if the command has put them into `server` itself. */
  readonly members?: readonly ServerSpec[] | undefined;
  /** Also read ZooKeeper's JVMFLAGS and CLIENT_JVMFLAGS. */
  readonly usesJavaFlags?: boolean;
}

const LOGIN_REMEDY = '; use --login-file';
const PREFIX = 'zookeeper.ssl.';
const KEY_STORE = `${PREFIX}keyStore.location`;
const TRUST_STORE = `${PREFIX}trustStore.location`;

/** Rejects with a CommandError. */
export async function resolveTarget(
  options: ConnectionOptions,
  context: TargetContext,
): Promise<Target> {
  const { JVMFLAGS = '', CLIENT_JVMFLAGS = '' } = context.usesJavaFlags ? process.env : {};
  const file = options.clientConfig || undefined;
  const properties = new ClientProperties(file, `${CLIENT_JVMFLAGS} ${JVMFLAGS}`);
  const wantsTls =
    properties.boolean('zookeeper.client.secure', false) ||
    Boolean(options.tls || options.caFile || options.certFile);
  // Check this first, because the syntax error would include the password.
  if (/^[^/]*@/.test(options.server ?? ''))
    throw new CommandError(`--server takes no login${context.opensSession ? LOGIN_REMEDY : ''}`);
  const givenHosts = options.server === undefined ? undefined : parseHosts(options.server);
  const { isManaging = false, members, warn } = context;
  const ownFile = context.board?.file ?? options.config ?? CONFIG_DEFAULT;
  const isOwner = context.opensSession && isBoardOwner(ownFile);
  const config = isOwner && isManaging && !givenHosts ? ownFile : options.config;
  const board = context.board ?? (await findBoard(config, givenHosts, wantsTls));
  const isSecure = wantsTls || (board !== undefined && needsTls(board, givenHosts));
  const server = options.server ?? defaultServer(board, isSecure);
  // A command that has loaded a zoo.cfg is about this board, whatever the variable says.
  if (options.server === undefined && context.board === undefined) {
    const warning = explainIgnoredVariable(server, context.opensSession);
    if (warning !== undefined) context.warn(warning);
  }
  const stores = isSecure ? selectStores(options, properties, board) : undefined;
  const tls = stores && (await loadTls(stores, context.warn));
  // If the user gives their own TLS stores, use none of the board's credentials, not even SASL.
  const hasOwnStores = stores?.isFromZooCfg === false;
  const given = readGivenLogins(options, properties, context);
  const sasl = given.hasSaslOption || hasOwnStores ? given.sasl : readBoardSasl(board, context);
  const logins = { digest: given.digest, sasl };
  for (const key of properties.unusedKeys) {
    const condition =
      !isSecure && key.includes('ssl.') ? 'without zookeeper.client.secure=true' : 'here';
    context.warn(`${file}: ${key} has no effect ${condition}`);
  }
  const dial = createDial({ tls, ...logins });
  const hosts = parseHosts(server).map((host) => ({ ...host, dial, isSecure }));
  const target = { server, hosts, dial, isSecure, logins };
  // The super login is protected also if an option names it.
  const isRoot = given.digest
    ? isSuperLogin(ownFile, given.digest)
    : !given.hasSaslOption && (isOwner || (isManaging && board !== undefined));
  if (!isRoot || !context.opensSession || hasOwnStores) return target;
  const password = given.digest ?? readSuperLogin(ownFile, warn);
  const { withRootAccess } = await import('./root-access.ts');
  // An error in a zoo.cfg that the user has not named must not stop the command.
  const own = board ?? (await readBoardAccess(ownFile, false));
  const isNamed = givenHosts !== undefined && members === undefined;
  const { hasSaslOption } = given;
  const request = { board: own, tls, isManaging, isNamed, members, password, hasSaslOption, warn };
  return { server, ...(await withRootAccess(target, request)) };
}

/** Prints warnings as `picket COMMAND`. */
export function resolveCommandTarget(
  command: string,
  options: ConnectionOptions,
  context: Omit<TargetContext, 'warn'>,
): Promise<Target> {
  return resolveTarget(options, { ...context, warn: (message) => notify(command, message) });
}

/** For a connection that is not to a client port. Rejects with a CommandError. */
export async function resolveClientTls(options: ConnectionOptions): Promise<TlsOptions> {
  const properties = new ClientProperties(options.clientConfig || undefined, '');
  const source = await loadTls(selectStores(options, properties, undefined));
  return typeof source === 'function' ? await source() : source;
}

/** Without --config, uses the installed zoo.cfg only if the connection goes to its secure port. */
async function findBoard(
  config: string | undefined,
  givenHosts: readonly HostPort[] | undefined,
  wantsTls: boolean,
): Promise<BoardAccess | undefined> {
  if (config !== undefined) return await readBoardAccess(config);
  const board = await findSecureBoard(CONFIG_DEFAULT);
  if (board === undefined) return undefined;
  return needsTls(board, givenHosts) || (wantsTls && givenHosts === undefined) ? board : undefined;
}

function needsTls(
  { plain, secure }: BoardAccess,
  givenHosts: readonly HostPort[] | undefined,
): boolean {
  if (secure === undefined) return false;
  return givenHosts === undefined
    ? plain === undefined
    : givenHosts.some(({ port }) => port === secure.port);
}

function defaultServer(board: BoardAccess | undefined, isSecure: boolean): string {
  if (board === undefined) return SERVER_DEFAULT;
  // With port unification, the plain port takes TLS too.
  const address = (isSecure ? board.secure : undefined) ?? board.plain;
  if (address !== undefined) return formatHostPort(address);
  throw new CommandError(`${board.file} has no client port; set clientPort or secureClientPort`);
}

function selectStores(
  { caFile, certFile }: ConnectionOptions,
  properties: ClientProperties,
  board: BoardAccess | undefined,
): ClientStores {
  const flags = new Map([
    [KEY_STORE, certFile],
    [TRUST_STORE, caFile],
  ]);
  const text = (key: string): string | undefined => {
    const value = properties.text(key);
    return flags.get(key) || value;
  };
  const config = readTls({ text }, PREFIX);
  if (board !== undefined && (config.keyStore ?? config.trustStore) === undefined) {
    const storeNames = { keyStore: 'ssl.keyStore.location', trustStore: 'ssl.trustStore.location' };
    return { config: board.tls, storeNames, isFromZooCfg: true };
  }
  const usesProperties = (properties.text(KEY_STORE) ?? properties.text(TRUST_STORE)) !== undefined;
  const storeNames = {
    keyStore: usesProperties && !certFile ? KEY_STORE : '--cert-file',
    trustStore: usesProperties && !caFile ? TRUST_STORE : '--ca-file',
  };
  return { config, storeNames, isFromZooCfg: false };
}

async function loadTls(stores: ClientStores, warn?: TargetContext['warn']): Promise<TlsSource> {
  const { loadClientTls } = await import('../../../client/session/tls-stores.ts');
  const tls = await loadClientTls(stores, warn);
  if (typeof tls !== 'string') return tls;
  if (stores.isFromZooCfg) {
    // Drop the original remedy. It is meant for the server's user, and other users must not be
    // given access to the server's key.
    const [problem] = tls.split('; ');
    const remedy = 'run this with sudo, or give --ca-file and --cert-file';
    throw new CommandError(`cannot use this board's certificate (${problem}); ${remedy}`);
  }
  const { keyStore, trustStore } = stores.storeNames;
  const message = tls.replace(KEY_STORE, keyStore).replace(TRUST_STORE, trustStore);
  const hint = tls.includes('.password') && message !== tls ? ' in a --client-config file' : '';
  throw new CommandError(message + hint);
}

/** `hasSaslOption` is also set if the properties turn SASL off. */
function readGivenLogins(
  { saslFile, loginFile }: ConnectionOptions,
  properties: ClientProperties,
  { opensSession, warn }: TargetContext,
): Logins & { readonly hasSaslOption?: boolean } {
  const isSaslOn = properties.boolean('zookeeper.sasl.client', true);
  const section = properties.text('zookeeper.sasl.clientconfig');
  const jaasFile = properties.text(JAAS_FILE_KEY);
  const javaFile = properties.text('java.security.auth.login.config');
  if (!opensSession) return {};
  const digest = loginFile ? readLoginFile('--login-file', loginFile, warn) : undefined;
  const chosen = { digest, hasSaslOption: true };
  if (saslFile) return { ...chosen, sasl: readLoginFile('--sasl-file', saslFile, warn) };
  if (!isSaslOn) return chosen;
  const file = jaasPath(jaasFile ?? javaFile);
  if (file === undefined) return { digest };
  const isOptional = jaasFile === undefined && section === undefined;
  return { ...chosen, sasl: readJaasLogin(file, section ?? 'Client', isOptional) };
}

function readBoardSasl(
  board: BoardAccess | undefined,
  { opensSession, isManaging }: TargetContext,
): UserPassword | undefined {
  const { jaasFile, clientSection = '' } = board?.sasl ?? {};
  if (!opensSession || jaasFile === undefined) return undefined;
  // The users' passwords are not for an ordinary user, who may need no login at all.
  if (fs.existsSync(jaasFile) && !isReadable(jaasFile)) return undefined;
  const read = () => readJaasLogin(jaasFile, clientSection, true);
  return isManaging ? attempt(read) : read();
}

function parseHosts(server: string): readonly HostPort[] {
  try {
    return parseConnectString(server).hosts;
  } catch (error) {
    const { PICKET_SERVER } = process.env;
    const source = server === PICKET_SERVER ? 'PICKET_SERVER' : '--server';
    throw new CommandError(`${source}: ${errorMessage(error)}`);
  }
}
