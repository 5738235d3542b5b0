/**
 * Determines this server's sid: the number in dataDir/myid or, without that file, the only
 * `server.N` line whose host is a name or address of this machine.
 */
import fs from 'node:fs';
import path from 'node:path';
import { errorCode } from '../../core/system-error.ts';
import { SID_MAX } from '../../core/tree/sessions/session-id-generator.ts';
import { localNames } from './local-names.ts';
import type { ParsedMembership } from './membership.ts';
import { detectNearMiss } from './near-misses.ts';
import type { Settings } from './settings.ts';
import { extractMyId, parseSid, SID_RANGE } from './sid.ts';
import {
  DENIED_REASON,
  decodeFile,
  findWithExtension,
  type ReadText,
  TextFileError,
} from './text-file.ts';

export interface Machine {
  readonly readText: ReadText;
  /** Names and addresses of this machine. Defaults to `localNames()`. */
  readonly hostNames?: readonly string[];
  /** The file is only being checked, possibly on a machine that is not one of its servers. */
  readonly allowsRemoteCheck?: boolean;
}

/** `unknown`: a problem was recorded. `elsewhere`: this machine is not one of the servers. */
export type OwnSid = number | 'unknown' | 'elsewhere';

export function readOwnSid(
  settings: Settings,
  membership: ParsedMembership,
  dataDir: string,
  machine: Machine,
): OwnSid {
  if (dataDir === '') return 'unknown';
  const { servers, isComplete, isReplicated } = membership;
  const file = path.join(dataDir, 'myid');
  const stored = readMyId(file, machine.readText);
  if (!isReplicated) {
    // A standalone server needs no myid, but uses a valid one, because the journal records the sid.
    if (typeof stored === 'number') return stored;
    if (stored !== undefined) {
      settings.warn(
        'dataDir',
        `${file} does not contain an id ${SID_RANGE}; a standalone server does not need one`,
      );
    }
    return servers.find(({ sid }) => sid <= SID_MAX)?.sid ?? 1;
  }
  if (stored === undefined) return deriveSid(settings, membership, file, machine);
  if (typeof stored === 'string') settings.problemWithTarget('dataDir', stored);
  else if (!isComplete || servers.some(({ sid }) => sid === stored)) return stored;
  else {
    const message = `${file} contains ${stored}, but there is no line server.${stored}`;
    settings.problemWithTarget('dataDir', message);
  }
  return 'unknown';
}

/** Returns the sid, an error message, or undefined if the file does not exist. */
export function readMyId(file: string, readText: ReadText): number | string | undefined {
  let text: string;
  try {
    const content = readText(file);
    if (content === undefined) return undefined;
    text = decodeFile(file, content);
  } catch (error) {
    if (error instanceof TextFileError) return `${file}: ${error.reason}`;
    throw error;
  }
  const value = extractMyId(text).slice(0, 40);
  const description = value === '' ? 'is empty' : `contains "${value}"`;
  const remedy =
    detectNearMiss({ key: 'myid', value, rawValue: value, line: 1, continuations: [] }) ??
    `write the N of this board's server.N line into it, ${SID_RANGE}`;
  return parseSid(value) ?? `${file} ${description}; ${remedy}`;
}

function deriveSid(
  settings: Settings,
  { servers, isComplete }: ParsedMembership,
  file: string,
  { hostNames = localNames(), allowsRemoteCheck = false }: Machine,
): OwnSid {
  const local = new Set(hostNames.map((name) => name.toLowerCase()));
  const matches = servers.filter(({ host }) => local.has(host.toLowerCase()));
  const misnamedFile = findWithExtension(file);
  const missing =
    `${file} is ` +
    `missing${misnamedFile === undefined ? '' : ` (rename ${misnamedFile} to myid)`}`;
  const [match] = matches;
  if (isDenied(file)) {
    const isKnown = match !== undefined && matches.length === 1;
    if (isKnown) settings.warn('dataDir', `${file} ${DENIED_REASON}`);
    else settings.problemWithTarget('dataDir', `${file} ${DENIED_REASON}`);
    return isKnown ? match.sid : 'unknown';
  }
  if (match !== undefined && matches.length === 1) {
    const remedy = `write ${match.sid} into it to pin this server's id`;
    const matchText = `server.${match.sid} (${match.host}) is this board`;
    settings.warn('dataDir', `${missing}; ${matchText}; ${remedy}`, { code: 'myid-missing' });
    return match.sid;
  }
  // Report nothing more if a server line is invalid, because it may be this machine's.
  if (!isComplete) return 'unknown';
  const lines = matches.map(({ sid }) => `server.${sid}`).join(', ');
  const matchText = lines === '' ? 'no server line matches' : `${lines} match`;
  const names = hostNames.slice(0, 6);
  if (servers.some(({ host }) => host === 'localhost'))
    names.push('localhost does not identify a machine');
  const message = `${missing} and ${matchText} this machine (${names.join(', ')})`;
  if (allowsRemoteCheck && matches.length === 0 && !fs.existsSync(path.dirname(file))) {
    settings.warn('dataDir', `${message}, so no server would start here; only the file is checked`);
    return 'elsewhere';
  }
  const advice =
    matches.length > 0
      ? 'write the N of one of them into the file'
      : "put this machine's name in its server.N line, or write that N into the file";
  settings.problemWithTarget('dataDir', `${message}; ${advice}`);
  return 'unknown';
}

/** In a directory that this user may not enter, every file seems to be missing. */
function isDenied(file: string): boolean {
  try {
    fs.accessSync(file);
    return false;
  } catch (error) {
    return errorCode(error) === 'EACCES';
  }
}
