/** The date of real processes, set by a test while they run, by Debian's faketime. */
import fs from 'node:fs';
import path from 'node:path';

/** Debian has it in a folder that is named for the machine's architecture. */
const LIBRARIES = fs.existsSync('/usr/lib') ? fs.readdirSync('/usr/lib') : [];
/** Undefined where it is not installed. */
export const FAKETIME = LIBRARIES.map(
  (name) => `/usr/lib/${name}/faketime/libfaketimeMT.so.1`,
).find((file) => fs.existsSync(file));

/**
 * The environment in which a process goes by the date of `directory`; its other clocks are real.
 */
export function dateOf(directory: string): Readonly<Record<string, string>> {
  return {
    LD_PRELOAD: FAKETIME ?? '',
    FAKETIME_TIMESTAMP_FILE: fileIn(directory),
    FAKETIME_NO_CACHE: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
  };
}

/** What starts a command with that environment. */
export function withDate(directory: string): readonly string[] {
  if (FAKETIME === undefined) return [];
  return ['env', ...Object.entries(dateOf(directory)).map(([name, value]) => `${name}=${value}`)];
}

/** `offset` from the real date: `+2h`. */
export function setDate(directory: string, offset: string): void {
  fs.writeFileSync(fileIn(directory), `${offset}\n`);
}

function fileIn(directory: string): string {
  return path.join(directory, 'date');
}
