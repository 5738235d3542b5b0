/** Parses the value of one key: numbers, switches, and the formats of some `picket.*` keys. */
import { addressBits, rangeBits } from '../../../core/tree/acl/ip-match.ts';
import { validatePath } from '../../../core/tree/path.ts';
import { normalizePunctuation } from '../text-file.ts';
import { BASE_RULE, isValidBaseTopic } from './mqtt-base.ts';

/** Records a problem. The default is used, unless the parser then returns a value. */
export type Reject = (message: string, options?: { readonly hasSecret: true }) => undefined;
export type Parser<T> = (text: string, reject: Reject) => T | undefined;
export type Bounds = Readonly<Record<'min' | 'max', number>>;

/** A UPS on a Network UPS Tools server. */
export interface UpsConfig {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** The GPIO line on which a HAT signals the loss of mains power. */
export interface GpioLineConfig {
  readonly offset: number;
  readonly isLostWhenHigh: boolean;
}

export const HOST_NAME = /^[\w-]+(\.[\w-]+)*\.?$/;

const UPS_PORT = 3493;
const PORT_MAX = 65_535;
/** The highest GPIO line on a Raspberry Pi header. */
const LINE_MAX = 27;
/** `NAME[@HOST[:PORT]]`. The name is sent in a line-based protocol, so it has no line breaks. */
const UPS = /^([\w.-]{1,64})(?:@([\w.-]+|\[[\da-f:.]+\])(?::(\d{1,5}))?)?$/i;
const LINE = /^gpio(\d{1,2})(?:,(high|low))?$/i;
const BROKER_PROTOCOLS = ['mqtt:', 'mqtts:', 'ws:', 'wss:'];
const SYNTAX_HINT = 'must be like site=lisbon,rack=a,power=ups1';
/** Limited because names and values are included in every status response. */
const TEXT_MAX = 64;

/** Decimal, or hexadecimal with 0x as Java's system properties allow. */
export function parseInteger(text: string): number {
  const plain = normalizePunctuation(text);
  return /^([+-]?\d+|0[xX][0-9a-fA-F]+)$/.test(plain) ? Number(plain) : Number.NaN;
}

export function integerParser({ min, max }: Bounds, description: string): Parser<number> {
  return (text, reject) => {
    const value = parseInteger(text);
    const isValid = Number.isSafeInteger(value) && value >= min && value <= max;
    return isValid ? value : reject(rangeMessage(description, min, max));
  };
}

/** `description` may end with a remark in parentheses, which is printed after the range. */
export function rangeMessage(description: string, min: number, max: number): string {
  const range = min < -max ? `at most ${max}` : `from ${min} to ${max}`;
  const [, noun = '', remark = ''] = /^(.*?)( \(.*\))?$/.exec(description) ?? [];
  if (!noun.startsWith('a ')) return `must be ${range} ${noun}${remark}`;
  return `must be ${noun} ${min < -max ? `up to ${max}` : range}${remark}`;
}

/** An integer or a decimal fraction. */
export function decimalParser({ min, max }: Bounds): Parser<number> {
  return (text, reject) => {
    const plain = normalizePunctuation(text);
    const value = /^[+-]?(\d+\.?\d*|\.\d+)$/.test(plain) ? Number(plain) : Number.NaN;
    if (value >= min && value <= max) return value;
    const commaHint = /^\d+,\d+$/.test(text) ? ', with a decimal point instead of a comma' : '';
    return reject(`must be a number from ${min} to ${max}${commaHint}`);
  };
}

/** Accepts true and false, and also yes and no, which ZooKeeper uses for some keys. */
export function parseBoolean(text: string, reject: Reject): boolean | undefined {
  if (/^(true|yes)$/i.test(text)) return true;
  return /^(false|no)$/i.test(text) ? false : reject('must be true or false (or yes or no)');
}

export function parseUps(text: string, reject: Reject): UpsConfig | undefined {
  const [match, name = '', host = 'localhost', portText] = UPS.exec(text) ?? [];
  const port = Number(portText ?? UPS_PORT);
  if (match !== undefined && port > 0 && port <= PORT_MAX) {
    return { name, host: host.replace(/^\[|\]$/g, ''), port };
  }
  return reject('must be NAME[@HOST[:PORT]] as for upsc, such as myups@nas:3493');
}

export function parseGpioLine(text: string, reject: Reject): GpioLineConfig | undefined {
  const [match, offset, level = 'high'] = LINE.exec(text) ?? [];
  if (match !== undefined && Number(offset) <= LINE_MAX) {
    return { offset: Number(offset), isLostWhenHigh: level.toLowerCase() === 'high' };
  }
  const example = 'gpio6, or gpio6,low if a low level means that mains power is lost';
  return reject(`must be a GPIO line from gpio0 to gpio${LINE_MAX}, like ${example}`);
}

export function parseSerialPort(text: string, reject: Reject): string | undefined {
  if (text.startsWith('/')) return text;
  return reject('must be the path of a serial port, like /dev/serial0');
}

export function parseCommand(text: string, reject: Reject): readonly string[] {
  const words = text.split(/\s+/).filter((word) => word !== '');
  if (words.length === 0) reject('must be a program with its arguments, like systemctl poweroff');
  return words;
}

export function parseNetworks(text: string, reject: Reject): readonly string[] | undefined {
  const entries = text.split(/[\s,]+/).filter((entry) => entry !== '');
  if (entries.every((it) => it === 'subnet' || rangeBits(it) !== null)) return entries;
  return reject('must list addresses, networks such as 192.168.1.0/24, or the word subnet');
}

export function parseHostNames(text: string, reject: Reject): readonly string[] {
  const names = text.split(/[\s,]+/).filter((name) => name !== '');
  if (!names.every((name) => HOST_NAME.test(name))) {
    reject('must be a comma-separated list of host names, without scheme or port');
  }
  return names;
}

export function parseAddresses(text: string, reject: Reject): readonly string[] {
  const addresses = text.split(/[\s,]+/).filter((address) => address !== '');
  if (addresses.some((address) => addressBits(address) === null))
    reject('must be a comma-separated list of IP addresses, such as 127.0.0.1');
  return addresses;
}

/** Returns an invalid URL too, so that the other keys of the bridge are still validated. */
export function parseBrokerUrl(text: string, reject: Reject): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const isValid =
    url !== undefined && BROKER_PROTOCOLS.includes(url.protocol) && url.hostname !== '';
  // Check invalid URLs for credentials too, because the other error would print the password.
  if (isValid ? url.username !== '' || url.password !== '' : text.includes('@')) {
    const remedy = 'use picket.mqtt.username and picket.mqtt.passwordFile';
    reject(`must not contain credentials; ${remedy}`, { hasSecret: true });
  } else if (!isValid) {
    const form = 'must be a broker URL like mqtt://127.0.0.1:1883 (or mqtts:, ws:, wss:)';
    reject(findUrlMistake(text) ?? form);
  }
  return text;
}

/** Why a URL names no reachable host, even if it parses. Quotes no part that may be a secret. */
export function findUrlMistake(url: string): string | undefined {
  const [, scheme, rest = ''] = /^(\w+:\/\/)(.*)/.exec(url) ?? [];
  const second = /^[a-z]+:\/\//i.exec(rest)?.[0];
  if (second !== undefined) return `has two schemes, ${scheme} and ${second}; keep only one`;
  if (/^\[?[\da-f]*:[\da-f]*:[\da-f:]*%/i.test(rest))
    return 'cannot have an IPv6 zone such as %eth0; use a name, or an address that needs no zone';
  if (/^[\da-f]*:[\da-f]*:[\da-f:]*$/i.test(rest))
    return `needs brackets around an IPv6 address, like ${scheme}[fd00::1]`;
  return undefined;
}

export function topicParser(example?: string): Parser<string> {
  const rule = example === undefined ? BASE_RULE : BASE_RULE.replace(/like .*/, `like ${example}`);
  return (text, reject) => {
    if (!isValidBaseTopic(text)) reject(rule);
    return text;
  };
}

/** Comma-separated znode paths, each the root of a subtree. */
export function parseSubtrees(text: string, reject: Reject): readonly string[] | undefined {
  const subtrees = [...new Set(text.split(',').map((it) => it.trim()))].filter((it) => it !== '');
  const problem = subtrees.map(subtreeProblem).find((it) => it !== null);
  if (problem === undefined) return subtrees;
  return reject(`must be znode paths separated by commas, like /home,/lab; ${problem}`);
}

/** Returns the failure domain without spaces around its `=`. */
export function parseOneDomain(text: string, reject: Reject): string | undefined {
  const parsed = parseDomains(text);
  if (typeof parsed !== 'string' && parsed.size === 1) return [...parsed].flat().join('=');
  const isOtherFlaw = typeof parsed === 'string' && /^[^=,]+=[^=,]+$/.test(text);
  const hint = 'must name one failure domain of picket.domain.N, such as site=home or rack=a';
  return reject(isOtherFlaw ? parsed : hint);
}

/** Returns the failure domains by name, or an error message. */
export function parseDomains(text: string): ReadonlyMap<string, string> | string {
  const domains = new Map<string, string>();
  for (const part of text.split(',')) {
    const [name = '', value = '', ...rest] = part.split('=').map((each) => each.trim());
    if (part.trim() === '') return `a part between commas is empty; ${SYNTAX_HINT}`;
    if (value === '' || rest.length > 0) return `${part.trim()} is not name=value; ${SYNTAX_HINT}`;
    if (name === '') return `${part.trim()} has no name; ${SYNTAX_HINT}`;
    if (name.length > TEXT_MAX || value.length > TEXT_MAX) {
      return `names and values are limited to ${TEXT_MAX} characters`;
    }
    if (/\p{C}/u.test(part)) return 'contains invisible characters; remove them';
    if (domains.has(name)) return `sets ${name} twice; keep only one`;
    domains.set(name, value);
  }
  return domains;
}

function subtreeProblem(path: string): string | null {
  // These are valid znode paths, but probably typos that would silently select nothing.
  if (/\/(\*+|#|\+)(\/|$)/.test(path)) return 'a path covers its subtree, so remove the wildcard';
  if (/[\s;]\//.test(path)) return 'a comma is missing';
  if (/\s#/.test(path)) return 'move the comment to a separate line';
  return validatePath(path, false);
}
