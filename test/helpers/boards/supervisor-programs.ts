/**
 * Builds the programs in `hw/` on demand, in a directory that is removed when the test process
 * exits. `supervisorSkipReason` lists the Debian packages that they need.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { REPO_DIR } from '../servers/picket.ts';
import { tempDir } from '../system/temp-dir.ts';

/** The required programs and files, each with its Debian package. */
const REQUIREMENTS = {
  codec: { make: 'make', gcc: 'gcc' },
  board: { make: 'make', gcc: 'gcc', '/usr/include/simavr/sim_avr.h': 'libsimavr-dev' },
  firmware: { make: 'make', 'avr-gcc': 'gcc-avr', '/usr/lib/avr/include/avr/io.h': 'avr-libc' },
} as const;

export type SupervisorProgram = keyof typeof REQUIREMENTS;

let directory: string | undefined;

/** Returns why the programs cannot be built, or false: a value for a test's `skip` option. */
export function supervisorSkipReason(...programs: readonly SupervisorProgram[]): string | false {
  const needed = programs.flatMap((program) => Object.entries(REQUIREMENTS[program]));
  const packages = needed.filter(([file]) => !exists(file)).map(([, name]) => name);
  return packages.length > 0 && `apt-get install ${[...new Set(packages)].join(' ')}`;
}

/** Builds a program if necessary and returns its path. `settings` are Makefile variables. */
export function buildProgram(program: SupervisorProgram, settings: readonly string[] = []): string {
  directory ??= tempDir();
  const source = path.join(REPO_DIR, 'hw', program === 'firmware' ? 'firmware' : 'simulator');
  const out = path.join(directory, [program, ...settings].join('-').replace(/[^\w-]/g, '_'));
  const file = path.join(out, program === 'firmware' ? 'supervisor.hex' : program);
  const { status, error, stderr } = spawnSync(
    'make',
    ['-C', source, `OUT=${out}`, ...settings, file],
    { encoding: 'utf8' },
  );
  if (status !== 0) throw new Error(`cannot build ${program}: ${error?.message ?? stderr}`);
  return file;
}

function exists(file: string): boolean {
  if (path.isAbsolute(file)) return fs.existsSync(file);
  return spawnSync(file, ['--version']).error === undefined;
}
