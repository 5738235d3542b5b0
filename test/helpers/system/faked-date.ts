/** Changes the wall clock of running processes with Debian's faketime. */
import fs from 'node:fs';
import path from 'node:path';

/** Debian installs it in an architecture-specific directory. */
const LIBRARIES = fs.existsSync('/usr/lib') ? fs.readdirSync('/usr/lib') : [];
/** Undefined if it is not installed. */
export const FAKETIME = LIBRARIES.map(
  (name) => `/usr/lib/${name}/faketime/libfaketimeMT.so.1`,
).find((file) => fs.existsSync(file));

/** Environment that makes a process use the date set in `directory`. Other clocks stay real. */
export function fakeDateEnv(directory: string): Readonly<Record<string, string>> {
  return {
    LD_PRELOAD: FAKETIME ?? '',
    FAKETIME_TIMESTAMP_FILE: dateFile(directory),
    FAKETIME_NO_CACHE: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
  };
}

/** A command prefix that sets that environment. */
export function withDate(directory: string): readonly string[] {
  if (FAKETIME === undefined) return [];
  return [
    'env',
    ...Object.entries(fakeDateEnv(directory)).map(([name, value]) => `${name}=${value}`),
  ];
}

/** `offset` is relative to the real date, for example `+2h`. */
export function setDate(directory: string, offset: string): void {
  // Processes read the file on every clock access, and must never find it empty.
  const file = dateFile(directory);
  fs.writeFileSync(`${file}.new`, `${offset}\n`);
  fs.renameSync(`${file}.new`, file);
}

function dateFile(directory: string): string {
  return path.join(directory, 'date');
}
