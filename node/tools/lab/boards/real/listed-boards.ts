/** Parses the user's list of real boards: an Ansible inventory or a list of addresses. */

import { formatHostPort, parseConnectString } from '../../../../client/session/connect-string.ts';
import type { Endpoint } from '../../../../client/session/transport.ts';
import { readTextFile, TextFileError } from '../../../../common/config/text-file.ts';
import { fieldOf, itemsOf, tryParseJson } from '../../../../common/formats/json.ts';
import { replaceControlCharacters } from '../../../../core/printable.ts';
import { errorMessage } from '../../../../core/system-error.ts';
import type { NetAddress } from '../../../../server/net/sockets.ts';
import { BoardsError, type Domains, type RealOptions } from '../boards.ts';

const GROUP = 'picket';
const CLIENT_PORT = '2181';
const SECURE_PORT = '2281';
const DOMAINS = {
  site: 'picket_site',
  rack: 'picket_rack',
  power: 'picket_supply',
  switch: 'picket_switch',
};
const INVENTORY_REMEDY = 'create it with: ansible-inventory -i INVENTORY --list >boards.json';

/** A list of addresses provides only `name` and `client`. */
export interface ListedBoard {
  readonly name: string;
  readonly client: Endpoint;
  readonly sid?: number;
  readonly domains?: Domains;
  /** The `zoo.cfg` settings from the inventory. */
  readonly settings?: unknown;
}

export function loadBoardList(
  from: RealOptions['from'],
  access: RealOptions['access'] = {},
): ListedBoard[] {
  const boards =
    'inventory' in from
      ? readInventory(from.inventory, access.isSecure === true)
      : parseAddresses(from.addresses).map((client) => ({ name: formatHostPort(client), client }));
  return boards.map((board) => ({ ...board, client: { ...board.client, ...access } }));
}

/** The value at a path of keys, as text. An inventory may also use a number or a boolean. */
export function inventoryText(parent: unknown, ...keys: readonly string[]): string | undefined {
  const value = fieldOf(parent, ...keys);
  if (!['string', 'number', 'boolean'].includes(typeof value)) return undefined;
  return replaceControlCharacters(String(value));
}

function parseAddresses(text: string): readonly NetAddress[] {
  if (text.includes('/')) throw new BoardsError(`${text} has a path: write host:port,host:port`);
  try {
    return parseConnectString(text).hosts;
  } catch (error) {
    throw new BoardsError(errorMessage(error));
  }
}

function readInventory(file: string, isSecure: boolean): ListedBoard[] {
  let inventory: unknown;
  try {
    inventory = tryParseJson(readTextFile(file));
  } catch (error) {
    throw error instanceof TextFileError ? new BoardsError(error.message) : error;
  }
  const hosts = fieldOf(inventory, '_meta', 'hostvars');
  if (hosts === undefined)
    throw new BoardsError(`${file} is not a JSON inventory; ${INVENTORY_REMEDY}`);
  const boards = membersOf(inventory)
    .filter((name) => inventoryText(hosts, name, 'picket_role') !== 'gone')
    .map((name) => parseBoard(name, fieldOf(hosts, name), isSecure));
  if (boards.length > 0) return boards;
  throw new BoardsError(`${file} contains no boards: list them in the group ${GROUP}`);
}

/** Includes the hosts of child groups. */
function membersOf(inventory: unknown): string[] {
  const listNames = (group: string, key: string): string[] => {
    return itemsOf(fieldOf(inventory, group, key)).flatMap((name) => inventoryText(name) ?? []);
  };
  const groups = new Set([GROUP]);
  for (const group of groups) for (const child of listNames(group, 'children')) groups.add(child);
  return [...new Set([...groups].flatMap((group) => listNames(group, 'hosts')))];
}

function parseBoard(name: string, variables: unknown, isSecure: boolean): ListedBoard {
  const getText = (...keys: string[]): string | undefined => {
    const value = inventoryText(variables, ...keys);
    if (value?.includes('{{') !== true) return value;
    const problem = `${keys.join('.')} of ${name} is a template`;
    throw new BoardsError(
      `${problem}, which ansible-inventory does not expand: use a literal value`,
    );
  };
  const parseNumber = (key: string, value: string, min = 1, max = 65_535): number => {
    if (/^\d+$/.test(value) && Number(value) >= min && Number(value) <= max) return Number(value);
    throw new BoardsError(`${key} of ${name} is ${value}: use a number from ${min} to ${max}`);
  };
  const host = getText('picket_address') || getText('ansible_host') || name;
  const port = isSecure
    ? parseNumber('picket_tls_port', getText('picket_tls_port') || SECURE_PORT)
    : parseNumber('clientPort', getText('picket_settings', 'clientPort') ?? CLIENT_PORT);
  const domains = Object.entries(DOMAINS).map(([domain, key]) => [domain, getText(key)]);
  const isosPort = inventoryText(variables, 'picket_isos_port');
  const registry = isosPort ? { 'picket.isos.port': isosPort } : {};
  return {
    name,
    client: { host, port },
    sid: parseNumber('picket_id', getText('picket_id') ?? 'missing', 0, 254),
    domains: Object.fromEntries(domains.filter(([, value]) => value !== undefined)),
    settings: Object.assign({}, fieldOf(variables, 'picket_settings'), registry),
  };
}
