/**
 * Reads processes and their listening ports from /proc. Only root sees those of other users, and
 * other systems have no /proc, so every result may be incomplete.
 */
import fs from 'node:fs';
import path from 'node:path';
import { ConfigError } from '../../../common/config/config-error.ts';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { loadConfigFile } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { attempt, listOrEmpty, readOrEmpty } from '../../../common/formats/optional-files.ts';

export interface ProcessInfo {
  readonly pid: number;
  readonly name: string;
  /** The state code in /proc: `T` means stopped by a signal, and `D` waiting for a disk. */
  readonly state: string;
  readonly uid: number;
  readonly gid: number;
  readonly groups: readonly number[];
  /** The zoo.cfg of a Picket server, taken from its command line. */
  readonly configFile: string | undefined;
}

export interface Listener {
  readonly port: number;
  /** Undefined if the process is not visible. */
  readonly pid: number | undefined;
}

const ESTABLISHED_STATE = '01';
const LISTEN_STATE = '0A';

export function readProcess(pid: number): ProcessInfo | undefined {
  const status = readOrEmpty(`/proc/${pid}/status`);
  const field = (name: string): string =>
    new RegExp(`^${name}:\\t(.*)$`, 'm').exec(status)?.[1] ?? '';
  if (status === '') return undefined;
  const file = findConfigArgument(readOrEmpty(`/proc/${pid}/cmdline`));
  return {
    pid,
    name: field('Name'),
    state: field('State').slice(0, 1),
    uid: Number.parseInt(field('Uid'), 10),
    gid: Number.parseInt(field('Gid'), 10),
    groups: (field('Groups').match(/\d+/g) ?? []).map(Number),
    configFile: file && path.resolve(readLink(`/proc/${pid}/cwd`), file),
  };
}

/** The TCP ports on which something listens in this network namespace. */
export function listListeners(): Listener[] {
  const sockets = listSockets(LISTEN_STATE);
  const pidsBySocket = new Map<string, number>();
  for (const pid of listOrEmpty('/proc').filter((name) => /^\d+$/.test(name))) {
    for (const fd of listOrEmpty(`/proc/${pid}/fd`)) {
      pidsBySocket.set(readLink(`/proc/${pid}/fd/${fd}`), Number(pid));
    }
  }
  return sockets.map((fields) => ({
    port: portOf(fields[1]),
    pid: pidsBySocket.get(`socket:[${fields[9]}]`),
  }));
}

/** The remote IPv4 addresses of the connections that have one of `ports` at either end. */
export function listConnectedAddresses(ports: readonly number[]): string[] {
  const addresses = listSockets(ESTABLISHED_STATE).flatMap(([, local, remote = '']) => {
    const [, hex] = /^(?:0{16}FFFF0000)?(\w{8}):/.exec(remote) ?? [];
    const isWanted = [local, remote].some((it) => ports.includes(portOf(it)));
    return hex && isWanted ? Buffer.from(hex, 'hex').reverse().join('.') : [];
  });
  return [...new Set(addresses)];
}

/** The configuration of the Picket server on a port, if it is the only process listening there. */
export function findServerOn(port: number, listeners: readonly Listener[]): PeerConfig | undefined {
  const [pid, ...others] = new Set(listeners.filter((it) => it.port === port).map((it) => it.pid));
  const file = pid === undefined || others.length > 0 ? undefined : readProcess(pid)?.configFile;
  try {
    return file === undefined ? undefined : loadConfigFile(file).config;
  } catch (error) {
    if (error instanceof ConfigError) return undefined;
    throw error;
  }
}

export function describeProcess(pid: number | undefined): string {
  const info = pid === undefined ? undefined : readProcess(pid);
  if (info === undefined) return 'another process';
  const kind = info.configFile === undefined ? info.name : `picket server ${info.configFile}`;
  return `process ${pid} (${kind})`;
}

function findConfigArgument(commandLine: string): string | undefined {
  if (/(?:picket|picket\.js|cli\/main\.js)\0server\0$/.test(commandLine)) return CONFIG_DEFAULT;
  return /\0server\0(?:--config[\0=])?([^\0]+)\0$/.exec(commandLine)?.[1];
}

function listSockets(state: string): string[][] {
  return ['tcp', 'tcp6']
    .flatMap((table) => readOrEmpty(`/proc/net/${table}`).split('\n'))
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => fields[3] === state);
}

function portOf(field = ''): number {
  return Number.parseInt(field.split(':')[1] ?? '', 16);
}

function readLink(file: string): string {
  return attempt(() => fs.readlinkSync(file)) ?? '';
}
