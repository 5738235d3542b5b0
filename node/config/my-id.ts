/**
 * Which of the `server.N` lines is this server: the number in dataDir/myid, or, where that file is
 * missing, the one line whose host is a name or an address of this machine.
 */
import fs from 'node:fs';
import path from 'node:path';
import { SID_MAX } from '../core/tree/sessions/session-id-generator.ts';
import { localNames } from './local-names.ts';
import type { ReadMembership } from './membership.ts';
import { nearMiss } from './near-misses.ts';
import type { Settings } from './settings.ts';
import { myIdLine, parseSid, SID_RANGE } from './sid.ts';
import { savedAs, WrittenFileError } from './written-text.ts';

/** The text of a file; undefined if it is not there. May throw WrittenFileError. */
export type ReadText = (file: string) => string | undefined;

export interface Machine {
  readonly readText: ReadText;
  /** Names and addresses of this machine; by default what the system says. */
  readonly hostNames?: readonly string[];
  /** The file is only being checked, perhaps on a machine that is none of its servers. */
  readonly mayBeElsewhere?: boolean;
}

/** `unknown` comes with a noted problem, `elsewhere` with a warning. */
export type OwnSid = number | 'unknown' | 'elsewhere';

export function readOwnSid(
  settings: Settings,
  membership: ReadMembership,
  dataDir: string,
  machine: Machine,
): OwnSid {
  if (dataDir === '') return 'unknown';
  const { servers, isComplete, isReplicated } = membership;
  const file = path.join(dataDir, 'myid');
  const noted = readMyId(file, machine.readText);
  if (!isReplicated) {
    // A good myid counts all the same, because the journal is marked with it.
    if (typeof noted === 'number') return noted;
    if (noted !== undefined) {
      settings.warn('dataDir', `${file} gives no id ${SID_RANGE}; a standalone server needs none`);
    }
    return servers.find(({ sid }) => sid <= SID_MAX)?.sid ?? 1;
  }
  if (noted === undefined) return deriveSid(settings, membership, file, machine);
  if (typeof noted === 'string') settings.problemBehind('dataDir', noted);
  else if (!isComplete || servers.some(({ sid }) => sid === noted)) return noted;
  else {
    const says = `${file} says ${noted}, but there is no line server.${noted}`;
    settings.problemBehind('dataDir', says);
  }
  return 'unknown';
}

/** The sid, or a string that says what is wrong with the file; undefined without the file. */
export function readMyId(file: string, readText: ReadText): number | string | undefined {
  let text: string | undefined;
  try {
    text = readText(file);
  } catch (error) {
    if (error instanceof WrittenFileError) return `${file}: ${error.reason}`;
    throw error;
  }
  if (text === undefined) return undefined;
  const value = myIdLine(text).slice(0, 40);
  const is = value === '' ? 'is empty' : `says "${value}"`;
  const remedy =
    nearMiss({ key: 'myid', value, rawValue: value, line: 1, continuations: [] }) ??
    `write the N of this board's server.N line into it, ${SID_RANGE}`;
  return parseSid(value) ?? `${file} ${is}; ${remedy}`;
}

function deriveSid(
  settings: Settings,
  { servers, isComplete }: ReadMembership,
  file: string,
  { hostNames = localNames(), mayBeElsewhere = false }: Machine,
): OwnSid {
  const local = new Set(hostNames.map((name) => name.toLowerCase()));
  const fitting = servers.filter(({ host }) => local.has(host.toLowerCase()));
  const saved = savedAs(file);
  const missing = `${file} is missing${saved === undefined ? '' : ` (rename ${saved} to myid)`}`;
  const [only] = fitting;
  if (only !== undefined && fitting.length === 1) {
    const remedy = `write ${only.sid} into it to fix the identity of this server`;
    const found = `server.${only.sid} (${only.host}) is this board`;
    settings.warn('dataDir', `${missing}; ${found}; ${remedy}`);
    return only.sid;
  }
  // The line with the mistake may be the one of this machine.
  if (!isComplete) return 'unknown';
  const lines = fitting.map(({ sid }) => `server.${sid}`).join(', ');
  const found = lines === '' ? 'no server line matches' : `${lines} match`;
  const names = hostNames.slice(0, 6);
  if (servers.some(({ host }) => host === 'localhost'))
    names.push('but localhost is every machine');
  const what = `${missing} and ${found} this machine (${names.join(', ')})`;
  if (mayBeElsewhere && fitting.length === 0 && !fs.existsSync(path.dirname(file))) {
    settings.warn('dataDir', `${what}, so no peer would start here; only the file is checked`);
    return 'elsewhere';
  }
  const toDo =
    fitting.length > 0
      ? 'write the N of one into it'
      : 'put its name into the server line that is to be it, or the N of that line into the file';
  settings.problemBehind('dataDir', `${what}; ${toDo}`);
  return 'unknown';
}
