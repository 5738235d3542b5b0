/**
 * Compiles the Java programs in programs/curator once, runs them against an ensemble, and parses
 * their output: `ok group: name` or `FAIL group: name: reason`.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { type EnsembleOptions, PROGRAMS_DIR } from '../../helpers/interop/harness.ts';
import { CURATOR_CLASS_PATH } from '../../helpers/interop/software.ts';
import { Program, run } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const SOURCES_DIR = path.join(PROGRAMS_DIR, 'curator');
const COMPILE_TIMEOUT_MS = 120_000;

/** Server options for the programs. By default, an empty container stays for up to a minute. */
export const CURATOR_OPTIONS: EnsembleOptions = {
  clientAddresses: true,
  config: ['znode.container.checkIntervalMs=500'],
  jvmFlags: ['-Dznode.container.checkIntervalMs=500', '-Dzookeeper.extendedTypesEnabled=true'],
};

let compiled: Promise<string> | undefined;

function classesDir(): Promise<string> {
  compiled ??= compile();
  return compiled;
}

async function compile(): Promise<string> {
  const dir = tempDir();
  const sources = fs
    .readdirSync(SOURCES_DIR, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.java'))
    .map((name) => path.join(SOURCES_DIR, name));
  const classPath = CURATOR_CLASS_PATH.join(path.delimiter);
  const flags = ['-J-XX:+UseSerialGC', '-J-XX:TieredStopAtLevel=1', '-nowarn'];
  await run('javac', [...flags, '-cp', classPath, '-d', dir, ...sources], {
    timeoutMs: COMPILE_TIMEOUT_MS,
  });
  return dir;
}

export async function startCurator(
  program: string,
  args: readonly string[],
  jvmFlags: readonly string[] = [],
): Promise<Program> {
  const classPath = [...CURATOR_CLASS_PATH, await classesDir()].join(path.delimiter);
  const flags = ['-Xmx192m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', ...jvmFlags];
  return new Program('java', [...flags, '-cp', classPath, program, ...args]);
}

/** Returns the sorted checks that a program printed; throws if any failed. */
export function parseChecks(output: string): string[] {
  const lines = output.split('\n');
  const failed = lines.filter((line) => line.startsWith('FAIL '));
  assert.deepEqual(failed, [], output);
  return lines.filter((line) => line.startsWith('ok ')).sort();
}
