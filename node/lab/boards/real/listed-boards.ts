/** Parses the user's list of real boards: an Ansible inventory or a list of addresses. */

import { formatHostPort, parseConnectString } from '../../../client/connect-string.ts';
import { readTextFile, TextFileError } from '../../../config/text-file.ts';
import { errorMessage } from '../../../core/system-error.ts';
import type { NetAddress } from '../../../net/sockets.ts';
import { BoardsError, type Domains, type RealOptions } from '../boards.ts';
import { at, listAt, parsed, textAt } from './json.ts';

const GROUP = 'picket';
const CLIENT_PORT = '2181';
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
  readonly client: NetAddress;
  readonly sid?: number;
  readonly domains?: Domains;
  /** The `zoo.cfg` settings from the inventory. */
  readonly settings?: unknown;
}

export function listedBoards(from: RealOptions['from']): ListedBoard[] {
  if ('inventory' in from) return fromInventory(from.inventory);
  return addressesIn(from.addresses).map((client) => ({ name: formatHostPort(client), client }));
}

function addressesIn(text: string): readonly NetAddress[] {
  if (text.includes('/')) throw new BoardsError(`${text} has a path: write host:port,host:port`);
  try {
    return parseConnectString(text).hosts;
  } catch (error) {
    throw new BoardsError(errorMessage(error));
  }
}

function fromInventory(file: string): ListedBoard[] {
  let inventory: unknown;
  try {
    inventory = parsed(readTextFile(file).text);
  } catch (error) {
    throw error instanceof TextFileError ? new BoardsError(error.message) : error;
  }
  const hosts = at(inventory, '_meta', 'hostvars');
  if (hosts === undefined)
    throw new BoardsError(`${file} is not a JSON inventory; ${INVENTORY_REMEDY}`);
  const boards = membersOf(inventory)
    .filter((name) => textAt(hosts, name, 'picket_role') !== 'gone')
    .map((name) => boardOf(name, at(hosts, name)));
  if (boards.length > 0) return boards;
  throw new BoardsError(`${file} contains no boards: list them in the group ${GROUP}`);
}

/** Includes the hosts of child groups. */
function membersOf(inventory: unknown): string[] {
  const namesIn = (group: string, key: string): string[] => {
    return listAt(inventory, group, key).flatMap((name) => textAt(name) ?? []);
  };
  const groups = new Set([GROUP]);
  for (const group of groups) for (const child of namesIn(group, 'children')) groups.add(child);
  return [...new Set([...groups].flatMap((group) => namesIn(group, 'hosts')))];
}

function boardOf(name: string, variables: unknown): ListedBoard {
  const text = (...keys: string[]): string | undefined => {
    const value = textAt(variables, ...keys);
    if (value?.includes('{{') !== true) return value;
    const what = `${keys.join('.')} of ${name} is a template`;
    throw new BoardsError(`${what}, which ansible-inventory does not expand: use a literal value`);
  };
  const number = (key: string, value: string, max: number): number => {
    if (/^\d+$/.test(value) && Number(value) >= 1 && Number(value) <= max) return Number(value);
    throw new BoardsError(`${key} of ${name} is ${value}: use a number from 1 to ${max}`);
  };
  const host = text('picket_address') || text('ansible_host') || name;
  const port = number('clientPort', text('picket_settings', 'clientPort') ?? CLIENT_PORT, 65_535);
  const domains = Object.entries(DOMAINS).map(([domain, key]) => [domain, text(key)]);
  const isosPort = textAt(variables, 'picket_isos_port');
  const registry = isosPort ? { 'picket.isos.port': isosPort } : {};
  return {
    name,
    client: { host, port },
    sid: number('picket_id', text('picket_id') ?? 'missing', 254),
    domains: Object.fromEntries(domains.filter(([, value]) => value !== undefined)),
    settings: Object.assign({}, at(variables, 'picket_settings'), registry),
  };
}
