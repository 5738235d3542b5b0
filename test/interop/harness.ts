/**
 * The frame of an interop test: skips with the reason where software is absent (or fails, where
 * PICKET_REQUIRE_INTEROP=1), starts the ensemble, and puts every server's log behind the message of
 * a failure. PICKET_INTEROP_ON=apache runs the scenarios on Apache ZooKeeper alone: what fails
 * there too is the test's fault, not Picket's.
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { ApacheEnsemble, type ApacheOptions } from '../helpers/apache/apache.ts';
import { type Ensemble, logsOf } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble, picketMissing, REPO_DIR } from '../helpers/servers/picket.ts';
import { endAll, Program } from '../helpers/system/processes.ts';
import { PYTHON, type SoftwareName, softwareMissing } from './software.ts';

const { PICKET_INTEROP_ON, PICKET_REQUIRE_INTEROP } = process.env;

/** True when the scenarios are to run on the original, to check the scenarios themselves. */
export const onApache = PICKET_INTEROP_ON === 'apache';

export const PROGRAMS_DIR = path.join(REPO_DIR, 'test/interop/programs');

const TIMEOUT_MS = 240_000;

const isRequired = PICKET_REQUIRE_INTEROP === '1';

/** A test that needs other people's software. */
export function interopTest(
  name: string,
  needs: readonly SoftwareName[],
  body: (t: TestContext) => Promise<void>,
  timeoutMs = TIMEOUT_MS,
): void {
  const all: SoftwareName[] = onApache ? [...needs, 'zookeeper'] : [...needs];
  const missing = softwareMissing(all) ?? (onApache ? undefined : picketMissing());
  const skip = missing !== undefined && !isRequired ? missing : false;
  test(onApache ? `${name} (on Apache)` : name, { skip, timeout: timeoutMs }, async (t) => {
    if (missing !== undefined) throw new Error(`PICKET_REQUIRE_INTEROP=1, but ${missing}`);
    try {
      await body(t);
    } finally {
      endAll();
    }
  });
}

/** Three peers of Picket, or three servers of Apache under PICKET_INTEROP_ON=apache. */
export function startThree(options: EnsembleOptions = {}): Promise<Ensemble> {
  return onApache ? ApacheEnsemble.start(3, options) : PicketEnsemble.start(3, options);
}

/** What both kinds of ensemble understand; flags of the JVM are Apache's alone. */
export type EnsembleOptions = Pick<
  ApacheOptions,
  'tickTimeMs' | 'clientAddresses' | 'config' | 'jvmFlags'
>;

/** What a client is tried on, smallest first; the last one is the control. */
const TARGETS: readonly [name: string, start: (options: EnsembleOptions) => Promise<Ensemble>][] = [
  ['one peer', (options) => PicketEnsemble.start(1, options)],
  ['three peers', (options) => PicketEnsemble.start(3, options)],
];
const CONTROL = [
  'one Apache server',
  (options: EnsembleOptions): Promise<Ensemble> =>
    ApacheEnsemble.start(1, {
      jvmFlags: ['-Dzookeeper.extendedTypesEnabled=true'],
      ...options,
    }),
] as const;

/**
 * The same test on one peer, on three, and on Apache's server: what fails on the last one is the
 * test's fault or the client's, not Picket's.
 */
export function interopTestOnEach(
  name: string,
  needs: readonly SoftwareName[],
  body: (ensemble: Ensemble) => Promise<void>,
  options: EnsembleOptions = {},
): void {
  for (const [target, start] of onApache ? [CONTROL] : [...TARGETS, CONTROL]) {
    const all: SoftwareName[] = target === CONTROL[0] ? [...needs, 'zookeeper'] : [...needs];
    interopTest(`${name}: ${target}`, all, () => withEnsemble(start(options), body));
  }
}

/** Runs `body` on an ensemble that is stopped afterwards; a failure carries the servers' logs. */
export async function withEnsemble(
  starting: Promise<Ensemble>,
  body: (ensemble: Ensemble) => Promise<void>,
): Promise<void> {
  const ensemble = await starting;
  try {
    await body(ensemble);
  } catch (error) {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    throw new Error(`${text}\n${logsOf(ensemble)}`);
  } finally {
    await ensemble.stop();
  }
}

/** Runs one of the kazoo programs of the programs folder. */
export function kazoo(program: string, ...args: string[]): Program {
  return new Program(PYTHON, ['-u', path.join(PROGRAMS_DIR, program), ...args], {
    env: { PYTHONDONTWRITEBYTECODE: '1' },
  });
}

/** Runs `body` with a temporary directory that is removed afterwards. */
export async function withTempDir<T>(body: (dir: string) => Promise<T>): Promise<T> {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-interop-'));
  try {
    return await body(dir);
  } finally {
    fs.rmSync(dir, { recursive: true, force: true });
  }
}
