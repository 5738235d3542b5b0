/** Finds out whether the server of a zoo.cfg runs, under which systemd unit, and as which user. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { readOrEmpty, statOf } from '../../../common/formats/optional-files.ts';
import { KERNEL_LOCK_NAME, MY_ID_FILE_NAME, SNAPSHOTS_NAME } from '../../../storage/log/layout.ts';
import { lockOwner } from '../../../storage/log/lock/lock-file.ts';
import { CommandError } from '../command/command-error.ts';
import { type Listener, listListeners, type ProcessInfo, readProcess } from './processes.ts';
import { querySystemd, SERVER_UNIT } from './systemd.ts';

export interface LocalServer {
  /** Its `servers` are the current members, which may differ from those in zoo.cfg. */
  readonly config: PeerConfig;
  /** Null if the configuration does not say which server this is. */
  readonly sid: number | null;
  /** Some process holds the lock on dataDir. */
  readonly isRunning: boolean;
  /** The process that holds the lock, if it is visible from here. */
  readonly process: ProcessInfo | undefined;
  /** Undefined unless the systemd unit `picket` is set up to run this zoo.cfg. */
  readonly unit: Unit | undefined;
  /** Undefined on a system without user ids. */
  readonly user: ServerUser | undefined;
  readonly listeners: readonly Listener[];
}

/** The properties of `systemctl show`. */
export type Unit = ReadonlyMap<string, string>;

export interface ServerUser extends Pick<ProcessInfo, 'uid' | 'gid' | 'groups'> {
  /** The user name, or the uid if the user has none. */
  readonly name: string;
  /** The user was not given by --user, a running process or the systemd unit. */
  readonly isGuessed: boolean;
}

const PROGRAM_TIMEOUT_MS = 10_000;
/** These are often missing from a user's PATH. */
const SYSTEM_FOLDERS = ['/usr/sbin', '/sbin'];
const UNIT_PROPERTIES =
  'ExecStart,User,ActiveState,UnitFileState,ExecMainCode,ExecMainStatus,Result,ProtectSystem,' +
  'StateDirectory,ReadWritePaths,SubState';
/** deploy/bin/restart-backoff.sh saves the properties of the last failure here. */
const LAST_EXIT_FILE = `/run/picket-restarts/${SERVER_UNIT}.exit`;

/** Throws CommandError if there is no user `userName`. */
export function findLocalServer(
  { config, ownSid }: ConfigReadResult,
  userName: string | undefined,
): LocalServer {
  const pid = config.dataDir === '' ? undefined : lockOwner(config.dataDir);
  const running = typeof pid === 'number' ? readProcess(pid) : undefined;
  const unit = readUnit(config.file);
  // Without myid, the id is a standalone server's default, which another board may have.
  const hasNoId =
    config.hasLeft && pid === undefined && !statOf(path.join(config.dataDir, MY_ID_FILE_NAME));
  return {
    config,
    sid: typeof ownSid === 'number' && !hasNoId ? ownSid : null,
    isRunning: pid !== undefined,
    process: running,
    unit,
    user: findUser(config, userName, running, unit),
    listeners: listListeners(),
  };
}

/** The output of a program; empty if it is missing or fails. */
export function outputOf(program: string, ...args: string[]): string {
  const { PATH: searchPath = '' } = process.env;
  const env = { ...process.env, PATH: [searchPath, ...SYSTEM_FOLDERS].join(path.delimiter) };
  const options = { encoding: 'utf8', timeout: PROGRAM_TIMEOUT_MS, env } as const;
  const { status, stdout } = spawnSync(program, args, options);
  return status === 0 ? stdout : '';
}

export function nameOfUser(uid: number): string {
  return outputOf('id', '-nu', String(uid)).trim() || String(uid);
}

function readUnit(file: string): Unit | undefined {
  if (!fs.existsSync('/run/systemd/system')) return undefined;
  const { text } = querySystemd('show', SERVER_UNIT, `--property=${UNIT_PROPERTIES}`);
  const lastExit = /^SubState=start-pre$/m.test(text) ? readOrEmpty(LAST_EXIT_FILE) : '';
  const lines = `${text}\n${lastExit}`.matchAll(/^(\w+)=(.*)$/gm);
  const unit = new Map(Array.from(lines, ([, name = '', value = '']) => [name, value]));
  return unit.get('ExecStart')?.includes(` ${path.resolve(file)} `) ? unit : undefined;
}

function findUser(
  config: PeerConfig,
  userName: string | undefined,
  running: ProcessInfo | undefined,
  unit: Unit | undefined,
): ServerUser | undefined {
  const ownUid = process.getuid?.();
  if (ownUid === undefined) return undefined;
  if (userName !== undefined) {
    const user = lookUpUser(userName, false);
    if (user !== undefined) return user;
    throw new CommandError(`--user: there is no user ${userName}; give a name or a number`);
  }
  if (running !== undefined) {
    const { uid, gid, groups } = running;
    return { uid, gid, groups, name: nameOfUser(uid), isGuessed: false };
  }
  if (unit !== undefined) return lookUpUser(unit.get('User') || '0', false);
  if (ownUid !== 0) return lookUpUser(String(ownUid), true);
  // A server that once ran under sudo leaves root-owned files, so prefer any other owner.
  const names = ['', KERNEL_LOCK_NAME, MY_ID_FILE_NAME, SNAPSHOTS_NAME];
  const files = [...names.map((name) => path.join(config.dataDir, name)), config.dataLogDir];
  const owner = files.map((file) => statOf(file)?.uid).find((uid) => uid !== undefined && uid > 0);
  return lookUpUser(String(owner ?? 0), true);
}

/** Accepts a numeric uid that is not in the user database, as is common in containers. */
function lookUpUser(user: string, isGuessed: boolean): ServerUser | undefined {
  const numbers = (option: string): number[] =>
    (outputOf('id', option, '--', user).match(/\d+/g) ?? []).map(Number);
  const [uid = /^\d{1,9}$/.test(user) ? Number(user) : undefined] = numbers('-u');
  if (uid === undefined) return undefined;
  const groups = numbers('-G');
  return { uid, gid: groups[0] ?? uid, groups, name: nameOfUser(uid), isGuessed };
}
