/**
 * Finds the ZooKeeper installation that a zoo.cfg belongs to or was copied from, and the system
 * properties that its scripts and units pass to the JVM. Nothing is executed.
 */
import path from 'node:path';
import process from 'node:process';
import { attempt, listOrEmpty, realPath, statOf } from '../../formats/optional-files.ts';
import { parseProperties } from '../properties.ts';
import { decodeText, readFileBytes, readTextFile, TextFileError } from '../text-file.ts';
import { COMPUTED, ShellVariables } from './shell-variables.ts';

/** Default zoo.cfg paths of Debian, the ZooKeeper tarball, its container image and the BSDs. */
export const DEFAULT_CONFIGS = [
  '/etc/zookeeper/conf/zoo.cfg',
  '/etc/zookeeper/zoo.cfg',
  '/opt/zookeeper/conf/zoo.cfg',
  '/conf/zoo.cfg',
  '/usr/local/etc/zookeeper/zoo.cfg',
];

export interface Location {
  /** A file, a variable or a process. */
  readonly file: string;
  readonly line: number | undefined;
}

export interface JvmFlag extends Location {
  /** Without the `-D`. */
  readonly name: string;
  /** May contain the placeholders of `shell-variables.ts`, and secrets. */
  readonly value: string;
}

export interface Installation {
  /** Whether anything shows that a ZooKeeper server was set up with this configuration. */
  isFound: boolean;
  /** The keys of ZooKeeper's own zoo.cfg. */
  readonly keys: Map<string, string>;
  /** By name. As in Java, the last flag wins. */
  readonly flags: Map<string, JvmFlag>;
  /** The places that may hold further flags. */
  readonly gaps: (Location & { readonly reason: string })[];
}

export interface SearchOptions {
  /** ZooKeeper's zoo.cfg, if the caller knows it. */
  readonly source?: string;
  /** The command line of the ZooKeeper server, if it is running. */
  readonly running?: { readonly pid: number; readonly args: readonly string[] } | undefined;
  /** Stands for `/` in the paths of the system's files. */
  readonly root?: string;
  readonly env?: Readonly<Record<string, string | undefined>>;
}

const SCRIPT_BYTES_MAX = 256 * 1024;
const INCLUDES_MAX = 32;
/** The variables that the JVM, or a script of ZooKeeper, Debian or Kafka, passes to the server. */
const SERVER_VARIABLES = `JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS JAVA_OPTS KAFKA_OPTS EXTRA_ARGS
  SERVER_JVMFLAGS JVMFLAGS ZOOMAIN ExecStart _JAVA_OPTIONS`.split(/\s+/);
const UNIT_DIRECTORIES = ['/usr/lib/systemd/system', '/lib/systemd/system', '/etc/systemd/system'];

export function findInstallation(file: string, options: SearchOptions = {}): Installation {
  const { root = '/', env = process.env, running } = options;
  const own = readKeys(file);
  const found: Installation = { isFound: false, keys: new Map(), flags: new Map(), gaps: [] };
  const originals = DEFAULT_CONFIGS.map((it) => path.join(root, it)).filter((it) =>
    isSameServer(readKeys(it), own),
  );
  const configs = new Set(
    [...originals, options.source ?? file, file].map((it) => path.resolve(it)),
  );
  for (const config of configs) {
    const results = listScripts(config, root).map((it) => readScripts(it, config, found));
    if (config === path.resolve(file)) {
      found.isFound ||= results.includes(true);
      continue;
    }
    for (const [key, value] of readKeys(config)) found.keys.set(key, value);
    // Debian installs scripts with its client too, so only data shows that this server has run.
    const dataDir = found.keys.get('dataDir');
    found.isFound ||= !!dataDir && listOrEmpty(path.join(dataDir, 'version-2')).length > 0;
  }
  for (const name of ['SERVER_JVMFLAGS', 'JVMFLAGS'])
    addFlags(found, (env[name] ?? '').split(/\s+/), () => ({ file: name, line: undefined }));
  if (running !== undefined) {
    found.isFound = true;
    const location = { file: `ZooKeeper (process ${running.pid})`, line: undefined };
    addFlags(found, running.args, (flag) => found.flags.get(flag.slice(2)) ?? location);
  }
  return found;
}

/** Adds the `-D` flags among `words`. */
function addFlags(
  { flags }: Installation,
  words: readonly string[],
  locate: (flag: string) => Location,
): void {
  for (const word of words) {
    // An unset variable before a flag expands to nothing. systemd removes quotes around a flag.
    const [, name, value = ''] = /^[\ue000"']*-D([\w.-]+)(?:=(.*))?$/s.exec(word) ?? [];
    if (name !== undefined) flags.set(name, { ...locate(`-D${name}`), name, value });
  }
}

function readKeys(file: string): Map<string, string> {
  const { entries } = parseProperties(readIfFile(file));
  return new Map(entries.map(({ key, value }) => [key, value]));
}

/** Empty unless it is a readable, regular file. Opening anything else could block. */
export function readIfFile(file: string): string {
  return (statOf(file)?.isFile() && attempt(() => decodeText(readFileBytes(file)))) || '';
}

/** Whether the files share a member's address or, if ZooKeeper's lists none, the client port. */
function isSameServer(theirs: Map<string, string>, ours: Map<string, string>): boolean {
  const servers = [...theirs.keys()].filter((key) => key.startsWith('server.'));
  const head = (value: string | undefined) => value?.split(/:(?![^[]*\])/, 2).join();
  return (
    servers.length > 0 ? servers : ['clientPort', 'secureClientPort', 'dynamicConfigFile']
  ).some((key) => theirs.has(key) && head(theirs.get(key)) === head(ours.get(key)));
}

/** For each way to start the server, its files in the order in which they are read. */
function listScripts(config: string, root: string): string[][] {
  const directories = new Set([config, realPath(config) ?? config].map((it) => path.dirname(it)));
  const isPackaged = [...directories].some((it) =>
    `${it}/`.startsWith(path.join(root, '/etc/zookeeper/')),
  );
  const defaults = ['/etc/default/zookeeper', '/etc/sysconfig/zookeeper'];
  const scripts = [...directories].flatMap((directory) => {
    const inDirectory = (name: string): string => path.join(directory, name);
    const launchers = ['../bin/zkEnv.sh', '../bin/zkServer.sh']
      .map(inDirectory)
      .filter((it) => readIfFile(it).includes('Apache Software Foundation'));
    return [
      [...['zookeeper-env.sh', 'java.env'].map(inDirectory), ...launchers],
      [
        inDirectory('environment'),
        ...(isPackaged ? defaults : []).map((it) => path.join(root, it)),
      ],
    ];
  });
  const homes = [...directories].map((it) => it.replace(/(?<=.)\/(conf|config)$/, ''));
  const isOwnUnit = (files: readonly string[]): boolean =>
    (isPackaged && files.some((it) => it.includes('/zookeeper.service'))) ||
    files.some((it) => homes.some((home) => readIfFile(it).includes(`${home}/`)));
  return [...scripts, ...listUnits(root).filter(isOwnUnit)];
}

/** The files of each service that is named after ZooKeeper: the unit, then its drop-ins. */
function listUnits(root: string): string[][] {
  const units = new Map<string, { unit: string[]; dropIns: string[] }>();
  for (const directory of UNIT_DIRECTORIES.map((it) => path.join(root, it))) {
    for (const entry of listOrEmpty(directory)) {
      const [, name, isDropIn] = /^((?:.*zookeeper|zk).*)\.service(\.d)?$/i.exec(entry) ?? [];
      if (name === undefined) continue;
      const files = units.get(name) ?? { unit: [], dropIns: [] };
      units.set(name, files);
      const file = path.join(directory, entry);
      if (isDropIn === undefined) files.unit = [file];
      else {
        const names = listOrEmpty(file).filter((it) => it.endsWith('.conf'));
        files.dropIns.push(...names.sort().map((it) => path.join(file, it)));
      }
    }
  }
  return [...units.values()].map(({ unit, dropIns }) => [...unit, ...dropIns]);
}

/** Returns whether the scripts set any of the server's variables. */
function readScripts(files: readonly string[], config: string, found: Installation): boolean {
  const visited = new Set<string>();
  const read = (file: string): void => {
    if (visited.has(file) || visited.size >= INCLUDES_MAX || !statOf(file)?.isFile()) return;
    visited.add(file);
    try {
      const text = readTextFile(file, SCRIPT_BYTES_MAX, (it) => it.replace(/(?<!\S)#.*/g, ''));
      const line = variables.read(file, /^\[Service\]/m.test(text) ? unitAsScript(text) : text);
      if (line !== undefined) found.gaps.push({ file, line, reason: 'has an unclosed quote' });
    } catch (error) {
      if (!(error instanceof TextFileError || error instanceof RangeError)) throw error;
      const reason = error instanceof TextFileError ? error.reason : 'is nested too deeply';
      found.gaps.push({ file, line: undefined, reason });
    }
  };
  const directory = path.dirname(config);
  const variables = new ShellVariables({ ZOOCFGDIR: directory }, (file) =>
    read(path.resolve(directory, file)),
  );
  for (const file of files) read(file);
  const assignments = variables.assignments.filter(({ name }) => !name.startsWith('CLIENT_'));
  for (const name of SERVER_VARIABLES) {
    const value = variables.values.get(name);
    if (value === undefined) continue;
    const { file = config, line } = assignments.findLast((it) => it.name === name) ?? {};
    const words = value.split(/\s+/);
    if (words.includes(COMPUTED))
      found.gaps.push({ file, line, reason: `${name} contains the output of a command` });
    addFlags(found, words, (flag) => {
      const origin = assignments.findLast(({ text }) => text.includes(`${flag}=`));
      if (origin === undefined) return { file, line };
      const before = origin.text.slice(0, origin.text.lastIndexOf(`${flag}=`));
      return { file: origin.file, line: origin.line + before.split('\n').length - 1 };
    });
  }
  return SERVER_VARIABLES.some((name) => variables.values.has(name));
}

/** Rewrites a systemd unit as a shell script with the same line numbers. */
function unitAsScript(text: string): string {
  return text.replace(/^(?:.*\\\n)*.*/gm, (line) => {
    const [, key, value = ''] = /^\s*(\w+)\s*=\s*(.*)$/s.exec(line) ?? [];
    if (key === 'Environment') return `export ${value}`;
    if (key === 'EnvironmentFile') return `. ${value.replace(/^-/, '')}`;
    if (key === 'ExecStart') return `ExecStart=(${value})`;
    return line.replace(/.+/g, '');
  });
}
