/**
 * Parses and formats the value of a `server.N` line:
 * `host:quorumPort:electionPort[:role][;[clientHost:]clientPort]`. IPv6 addresses are in brackets.
 * Multiple addresses for one server are separated by `|`. ZooKeeper 3.10 adds
 * `;[host:]secureClientPort`; the plain client port before it may then be empty.
 */

export type ServerRole = 'participant' | 'observer';

/** One `server.N` line. */
export interface ServerSpec {
  readonly sid: number;
  /** Host name or address; an IPv6 address without its brackets. */
  readonly host: string;
  readonly quorumPort: number;
  readonly electionPort: number;
  readonly role: ServerRole;
  /** The address after the `;`, or `0.0.0.0` if the line gives only a port. */
  readonly clientHost?: string;
  readonly clientPort?: number;
  /**
   * Further addresses, and the secure client address. Picket keeps both in the configuration text,
   * but does not use them.
   */
  readonly otherAddresses?: readonly PeerAddress[];
  readonly secureClient?: ClientAddress;
}

export interface ParsedServerLine {
  readonly server: ServerSpec;
  /** Number of addresses in the line. Only the first is used. */
  readonly addresses: number;
}

type PeerAddress = Pick<ServerSpec, 'host' | 'quorumPort' | 'electionPort'>;
type ClientAddress = Required<Pick<ServerSpec, 'clientHost' | 'clientPort'>>;

const GRAMMAR =
  'must be host:quorumPort:electionPort[:participant|:observer][;[address:]clientPort]';

/**
 * Returns the parsed line, or an error message. `isLenient` also accepts port 0 and an empty host,
 * as ZooKeeper's parser does.
 */
export function parseServerLine(
  sid: number,
  value: string,
  isLenient = false,
): ParsedServerLine | string {
  const [peerText = '', clientText, secureText, ...rest] = split(value, ';');
  if (rest.length > 0) return GRAMMAR;
  const addresses: PeerAddress[] = [];
  const roles = new Set<ServerRole>();
  for (const text of split(peerText, '|')) {
    const parsed = parsePeerAddress(text, isLenient);
    if (typeof parsed === 'string') return parsed;
    addresses.push(parsed.address);
    if (parsed.role !== undefined) roles.add(parsed.role);
  }
  const [address, ...otherAddresses] = addresses;
  if (address === undefined) return GRAMMAR;
  const [role = 'participant', otherRole] = roles;
  if (otherRole !== undefined) return 'all its addresses must have the same role';
  const client = clientText ? parseClientAddress(clientText, isLenient) : undefined;
  if (typeof client === 'string') return client;
  const secureClient = secureText ? parseClientAddress(secureText, isLenient) : undefined;
  if (typeof secureClient === 'string') return secureClient;
  const server = {
    sid,
    ...address,
    role,
    ...client,
    ...(otherAddresses.length > 0 && { otherAddresses }),
    ...(secureClient && { secureClient }),
  };
  return { server, addresses: addresses.length };
}

export function formatServerLine(server: ServerSpec): string {
  const { role, clientHost = '0.0.0.0', clientPort, secureClient } = server;
  const addresses = peerAddressesOf(server).map(
    ({ host, quorumPort, electionPort }) => `${bracketIpv6(host)}:${quorumPort}:${electionPort}`,
  );
  const client = clientPort === undefined ? '' : `${bracketIpv6(clientHost)}:${clientPort}`;
  const secure =
    secureClient && `${bracketIpv6(secureClient.clientHost)}:${secureClient.clientPort}`;
  return `${addresses.join('|')}:${role};${client};${secure ?? ''}`.replace(/;{1,2}$/, '');
}

export function peerAddressesOf(server: ServerSpec): readonly PeerAddress[] {
  return [server, ...(server.otherAddresses ?? [])];
}

export function withFirstAddress({ otherAddresses: _, ...server }: ServerSpec): ServerSpec {
  return server;
}

function bracketIpv6(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}

function parsePeerAddress(
  text: string,
  isLenient: boolean,
): { address: PeerAddress; role?: ServerRole } | string {
  const parts = splitHostAndRest(text.trim());
  if (parts === undefined) return `${GRAMMAR}; an IPv6 address must be in brackets`;
  const [host = '', quorum = '', election, roleText, ...rest] = parts;
  if ((host === '' && !isLenient) || rest.length > 0 || parts.length < 2) return GRAMMAR;
  if (election === undefined) return `${GRAMMAR}; the election port is missing`;
  const quorumPort = parsePort(quorum, isLenient);
  if (quorumPort === undefined) return `the quorum port ${quorum} must be from 1 to 65535`;
  const electionPort = parsePort(election, isLenient);
  if (electionPort === undefined) return `the election port ${election} must be from 1 to 65535`;
  if (quorumPort === electionPort) return 'quorum port and election port must differ';
  const address = { host, quorumPort, electionPort };
  if (roleText === undefined) return { address };
  const role = parseRole(roleText);
  if (role === undefined) return `the role ${roleText} must be participant or observer`;
  return { address, role };
}

function parseClientAddress(text: string, isLenient: boolean): ClientAddress | string {
  const trimmed = text.trim();
  const parts = /^\d+$/.test(trimmed) ? ['0.0.0.0', trimmed] : splitHostAndRest(trimmed);
  const [host = '', port = '', ...rest] = parts ?? [];
  if ((host === '' && !isLenient) || rest.length > 0)
    return `${GRAMMAR}; found ${trimmed || 'nothing'} after the ;`;
  const clientPort = parsePort(port, isLenient);
  if (clientPort === undefined) return `the client port ${port} must be from 1 to 65535`;
  return { clientHost: host, clientPort };
}

/** Whether `text` contains only characters that are valid in host names and addresses. */
export function isHost(text: string): boolean {
  return /^[\p{L}\p{M}\p{N}_.:-]+(%[\w.-]+)?$/u.test(text);
}

export function parseRole(text: string): ServerRole | undefined {
  const role = text.toLowerCase();
  return role === 'participant' || role === 'observer' ? role : undefined;
}

/** Splits `[::1]:1:2` or `host:1:2` into host and other parts. Undefined for an unclosed `[`. */
function splitHostAndRest(text: string): string[] | undefined {
  if (!text.startsWith('[')) return split(text, ':');
  const match = /^\[([0-9a-fA-F:.%a-z]+)\](?::(.*))?$/.exec(text);
  if (match === null) return undefined;
  const [, host = '', rest] = match;
  return rest === undefined ? [host] : [host, ...split(rest, ':')];
}

/** Like Java's String.split, which drops trailing empty parts. Also trims each part. */
function split(text: string, separator: string): string[] {
  const parts = text.split(separator).map((part) => part.trim());
  while (parts.at(-1) === '') parts.pop();
  return parts;
}

function parsePort(text: string, isLenient: boolean): number | undefined {
  const port = /^\+?\d+$/.test(text) ? Number(text) : -1;
  return port >= (isLenient ? 0 : 1) && port <= 65535 ? port : undefined;
}
