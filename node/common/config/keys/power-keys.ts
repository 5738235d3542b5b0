/**
 * The power control keys. `picket.supervisor.port` is the supervisor's serial port, and
 * `picket.power.N=DRIVER,name=value,…` is the device that switches server N. An error here cuts the
 * power of the wrong board, so options that depend on the wiring are never guessed.
 */

import { type ParsedMembership, parseSidOfKey } from '../membership.ts';
import type { MqttConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';
import { findUrlMistake } from './key-formats.ts';
import type { Contact, NetworkAccess, PowerSwitchConfig } from './power-line.ts';

const PREFIX = 'picket.power.';
const PORT_KEY = 'picket.supervisor.port';
const USB_OPTIONS = ['port', 'relay', 'contact'];
const NETWORK_OPTIONS = ['url', 'topic', 'broker', 'username', 'passwordFile', 'relay', 'contact'];

const DRIVERS = ['supervisor', 'lcus', 'numato', 'devantech', 'tasmota', 'shelly'] as const;
const OPTIONS: Readonly<Record<PowerSwitchConfig['driver'], readonly string[]>> = {
  supervisor: ['board'],
  lcus: USB_OPTIONS,
  numato: USB_OPTIONS,
  devantech: USB_OPTIONS,
  tasmota: NETWORK_OPTIONS,
  shelly: [...NETWORK_OPTIONS, 'generation'],
};

export interface PowerContext {
  readonly membership: ParsedMembership;
  /** The default broker for devices that specify none. */
  readonly mqtt: MqttConfig | undefined;
}

export function readPower(
  settings: Settings,
  context: PowerContext,
): ReadonlyMap<number, PowerSwitchConfig> {
  const power = new Map<number, PowerSwitchConfig>();
  for (const [key, { value }] of settings.entries()) {
    if (!key.startsWith(PREFIX)) continue;
    if (/password\s*=|:\/\/[^/,]*@/i.test(value)) {
      const remedy =
        'put it on the first line of a file, and specify that file with passwordFile=…';
      settings.problemWithoutValue(key, `must not contain a password; ${remedy}`);
      continue;
    }
    const sid = parseSidOfKey(settings, key, PREFIX, context.membership);
    if (sid === undefined) continue;
    const line = readLine(settings, value, context);
    if (typeof line === 'string') {
      settings.problem(key, line);
      continue;
    }
    const [other] = [...power].find(([, each]) => switchId(each) === switchId(line)) ?? [];
    if (other !== undefined) {
      settings.problem(key, `is the same switch as ${PREFIX}${other}; each board needs its own`);
    } else {
      warnAboutUnstablePort(settings, key, line);
      const mistake = 'access' in line && findUrlMistake(line.access.url);
      if (mistake) settings.warnIgnored(key, `its URL ${mistake}`);
      power.set(sid, line);
    }
  }
  return power;
}

/** Returns the parsed line, or an error message. */
function readLine(
  settings: Settings,
  text: string,
  context: PowerContext,
): PowerSwitchConfig | string {
  const [name = '', ...parts] = text.split(',');
  const driver = DRIVERS.find((it) => it === name.trim().toLowerCase());
  if (driver === undefined) {
    return `must start with a supported device: ${DRIVERS.join(', ')}`;
  }
  const options = new LineOptions(parts);
  const [unknown] = options.unknown(OPTIONS[driver]);
  if (unknown !== undefined) {
    options.fail(
      `${driver} has no option ${unknown}; its options are ${OPTIONS[driver].join(', ')}`,
    );
  }
  const line = readOptions(driver, options, context);
  if (driver === 'supervisor' && settings.get(PORT_KEY) === undefined) {
    options.fail(`needs ${PORT_KEY}, like ${PORT_KEY}=/dev/serial0`);
  }
  return options.problem ?? line;
}

function readOptions(
  driver: PowerSwitchConfig['driver'],
  options: LineOptions,
  context: PowerContext,
): PowerSwitchConfig {
  switch (driver) {
    case 'supervisor':
      return { driver, board: options.integer('board', [1, 6]) };
    case 'lcus':
    case 'devantech': {
      const relay = options.integer('relay', [1, 8]);
      return { driver, port: readPort(options), relay, contact: readContact(options) };
    }
    case 'numato': {
      const relay = options.required('relay', '0');
      if (!/^(?:[0-9A-V]|[0-5]\d|6[0-3])$/.test(relay)) {
        options.fail(
          "relay must be the device's own relay name, like 0, A or (with 64 relays) 07 to 63",
        );
      }
      return { driver, port: readPort(options), relay, contact: readContact(options) };
    }
    case 'tasmota': {
      const relay = options.integer('relay', [1, 32], 1);
      const access = readAccess(options, context);
      return { driver, access, relay, contact: readContact(options, 'no') };
    }
    case 'shelly': {
      const generation = options.integer('generation', [1, 4], 2);
      const relay = options.integer('relay', [0, 15], 0);
      const access = readAccess(options, context);
      if (generation === 1 && access.topic !== undefined) {
        options.fail('needs url=…: over MQTT a Shelly of generation 1 has no timer');
      }
      return { driver, access, relay, contact: readContact(options, 'no'), generation };
    }
  }
}

function readPort(options: LineOptions): string {
  const example = '/dev/serial/by-id/NAME';
  const port = options.required('port', example);
  if (!port.startsWith('/')) options.fail(`port must be a path like ${example}`);
  return port;
}

function readContact(options: LineOptions, fallback?: Contact): Contact {
  const text = options.text('contact') ?? fallback;
  if (text === 'nc' || text === 'no') return text;
  options.fail(
    'must set contact=nc if the board is wired to the normally closed contact, or contact=no ' +
      'for the normally open one; the wrong value swaps on and off',
  );
  return 'nc';
}

/** A device is reached either through an MQTT topic or directly through its URL. */
function readAccess(options: LineOptions, { mqtt }: PowerContext): NetworkAccess {
  const topic = options.text('topic');
  const address = options.text('url');
  if ((topic === undefined) === (address === undefined)) {
    options.fail('must set either topic=… (over MQTT) or url=http://…');
  }
  const username = options.text('username');
  const passwordFile = options.text('passwordFile');
  if (topic === undefined) {
    if (options.text('broker') !== undefined)
      options.fail('broker applies only to topic=…, not to url=…');
    const url = readUrl(options, 'url', address ?? 'http://device', ['http:', 'https:']);
    return { url, topic, username, passwordFile };
  }
  checkTopic(options, topic);
  const broker = options.text('broker');
  const tls = mqtt?.tls !== undefined &&
    isSameBroker(broker ?? mqtt.url, mqtt.url) && { tls: mqtt.tls };
  if (broker !== undefined) {
    const url = readUrl(options, 'broker', broker, ['mqtt:', 'mqtts:', 'ws:', 'wss:']);
    return { url, topic, username, passwordFile, ...tls };
  }
  if (mqtt === undefined) options.fail('needs picket.mqtt.url, or broker=mqtt://…');
  if (username !== undefined || passwordFile !== undefined) {
    options.fail(
      'uses the credentials of picket.mqtt; to use other credentials, also set broker=…',
    );
  }
  const { url = '', username: user, passwordFile: file } = mqtt ?? {};
  return { url, topic, username: user, passwordFile: file, ...tls };
}

function isSameBroker(...urls: [string, string]): boolean {
  const [first, second] = urls.map((url) => url.toLowerCase().replace(/\/+$/, ''));
  return first === second;
}

function readUrl(
  options: LineOptions,
  name: string,
  text: string,
  protocols: readonly string[],
): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const isValid = url !== undefined && url.hostname !== '' && protocols.includes(url.protocol);
  const mistake = findUrlMistake(text);
  if (!isValid) options.fail(`${name} ${mistake ?? `must be like ${protocols[0]}//10.0.0.15`}`);
  return text.replace(/\/+$/, '');
}

function checkTopic(options: LineOptions, topic: string): void {
  if (/[+#\p{C}]|^[/$]|\/$/u.test(topic)) {
    options.fail('topic must not contain + or #, start with / or $, or end in /');
  }
  if (topic === 'tasmotas') {
    options.fail('topic tasmotas switches all devices; use the topic of this device');
  }
}

function switchId(line: PowerSwitchConfig): string {
  if (line.driver === 'supervisor') return `supervisor ${line.board}`;
  if ('port' in line) return `${line.port} ${line.relay}`;
  return `${line.access.url} ${line.access.topic ?? ''} ${line.relay}`;
}

function warnAboutUnstablePort(settings: Settings, key: string, line: PowerSwitchConfig): void {
  if (!('port' in line) || !/^\/dev\/tty(?:USB|ACM)\d+$/.test(line.port)) return;
  const remedy = `use its name in /dev/serial/${line.driver === 'lcus' ? 'by-path' : 'by-id'}`;
  settings.warn(key, `${line.port} may refer to a different device after a reboot; ${remedy}`);
}

/** The `name=value` parts of a line. After an error, placeholders let parsing continue. */
class LineOptions {
  private readonly values = new Map<string, string>();
  /** The first error, if any. */
  problem: string | undefined;

  constructor(parts: readonly string[]) {
    for (const part of parts) {
      const at = part.indexOf('=');
      const [name, value] = [part.slice(0, at).trim(), part.slice(at + 1).trim()];
      if (at < 1 || value === '') this.fail(`"${part.trim()}" is not name=value`);
      else if (this.values.has(name)) this.fail(`sets ${name} twice; keep only one`);
      else this.values.set(name, value);
    }
  }

  fail(message: string): void {
    this.problem ??= message;
  }

  unknown(known: readonly string[]): string[] {
    return [...this.values.keys()].filter((name) => !known.includes(name));
  }

  text(name: string): string | undefined {
    return this.values.get(name);
  }

  required(name: string, example: string): string {
    const value = this.values.get(name);
    if (value === undefined) this.fail(`must set ${name}=…, like ${name}=${example}`);
    return value ?? example;
  }

  /** An integer option. It is required unless `fallback` is given. */
  integer(name: string, [min, max]: readonly [number, number], fallback?: number): number {
    const text = this.values.get(name) ?? fallback?.toString();
    const value = text !== undefined && /^\d{1,4}$/.test(text) ? Number(text) : -1;
    if (value >= min && value <= max) return value;
    this.fail(`must set ${name}=… to a number from ${min} to ${max}`);
    return min;
  }
}
