/**
 * The interop test harness. It skips a test if software is missing (or fails it, with
 * PICKET_REQUIRE_INTEROP=1), starts the ensemble, and appends the server logs to failures.
 * PICKET_INTEROP_ON=apache runs the scenarios on Apache ZooKeeper only: a failure there is a bug in
 * the test.
 */
import fs from 'node:fs';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { ApacheEnsemble, type ApacheOptions } from '../apache/apache.ts';
import { KAZOO_ENV, ZOOKEEPER_LINE } from '../apache/versions.ts';
import { filesIn, readFile } from '../repository/source-files.ts';
import { recall, remember } from '../runner/earlier-runs.ts';
import { isShortRun } from '../runner/short-run.ts';
import { type Ensemble, logsOf } from '../servers/ensemble.ts';
import { PicketEnsemble, picketSkipReason, STABLE_LEADER } from '../servers/picket.ts';
import { killAll, Program } from '../system/processes.ts';
import { PROGRAMS_DIR, PYTHON, type SoftwareName, softwareMissing } from './software.ts';

const { PICKET_INTEROP_ON, PICKET_REQUIRE_INTEROP } = process.env;

/** True if the scenarios run on ZooKeeper, to validate the scenarios themselves. */
export const onApache = PICKET_INTEROP_ON === 'apache';

export { PROGRAMS_DIR };

const TIMEOUT_MS = 400_000;

const isRequired = PICKET_REQUIRE_INTEROP === '1';

/** Declares a test that needs third-party software. */
export function interopTest(
  name: string,
  needs: readonly SoftwareName[],
  body: (t: TestContext) => Promise<void>,
  timeoutMs = TIMEOUT_MS,
): void {
  const all: SoftwareName[] = onApache ? [...needs, 'zookeeper'] : [...needs];
  const missing = softwareMissing(all) ?? (onApache ? undefined : picketSkipReason());
  const skip = missing !== undefined && !isRequired ? missing : false;
  test(onApache ? `${name} (on ZooKeeper)` : name, { skip, timeout: timeoutMs }, async (t) => {
    if (missing !== undefined) throw new Error(`PICKET_REQUIRE_INTEROP=1, but ${missing}`);
    try {
      await body(t);
    } finally {
      killAll();
    }
  });
}

/** Like `interopTest`, but `--short` omits it. */
export function fullRunTest(...args: Parameters<typeof interopTest>): void {
  if (!isShortRun) interopTest(...args);
}

/** Starts three Picket servers, or three ZooKeeper servers with PICKET_INTEROP_ON=apache. */
export function startThree(options: EnsembleOptions = {}): Promise<Ensemble> {
  return onApache ? ApacheEnsemble.start(3, options) : startThreePickets(options);
}

function startThreePickets({ config = [], ...options }: EnsembleOptions): Promise<Ensemble> {
  return PicketEnsemble.start(3, { ...options, config: [...STABLE_LEADER, ...config] });
}

/** Options for both kinds of ensemble; Picket ignores the JVM flags. */
export type EnsembleOptions = Pick<
  ApacheOptions,
  'tickTimeMs' | 'clientAddresses' | 'config' | 'jvmFlags'
>;

/** The targets of a client test, smallest first; CONTROL runs last. */
const TARGETS: readonly [name: string, start: (options: EnsembleOptions) => Promise<Ensemble>][] = [
  ['one server', (options) => PicketEnsemble.start(1, options)],
  ['three servers', startThreePickets],
];
const CONTROL = [
  'one ZooKeeper server',
  (options: EnsembleOptions): Promise<Ensemble> =>
    ApacheEnsemble.start(1, {
      jvmFlags: ['-Dzookeeper.extendedTypesEnabled=true'],
      ...options,
    }),
] as const;

/**
 * Runs a test on one Picket server, on three, and on ZooKeeper. A failure on ZooKeeper is a bug in
 * the test or the client, so that control is repeated only after one of them has changed. `--short`
 * uses only the three servers.
 */
export function interopTestOnEach(
  name: string,
  needs: readonly SoftwareName[],
  body: (ensemble: Ensemble) => Promise<void>,
  options: EnsembleOptions = {},
): void {
  for (const [target, start] of onApache ? [] : TARGETS.slice(isShortRun ? -1 : 0))
    interopTest(`${name}: ${target}`, needs, () => withEnsemble(start(options), body));
  const key = controlKeyOf(name);
  if (!onApache && (isShortRun || recall(key) === 'passed')) return;
  const [target, start] = CONTROL;
  interopTest(`${name}: ${target}`, [...needs, 'zookeeper'], async () => {
    await withEnsemble(start(options), body);
    remember(key, 'passed');
  });
}

/** The running test file, the clients' programs, and the pinned versions. */
function controlKeyOf(name: string): string {
  const pinned = ['test/helpers/apache/versions.ts', 'package-lock.json'].map(readFile);
  const programs = filesIn('test/interop/programs', '.c', '.java', '.py', '.js', '.yml', '.xml');
  const testFile = fs.readFileSync(process.argv[1] ?? '', 'utf8');
  return JSON.stringify([name, ZOOKEEPER_LINE, testFile, pinned, programs]);
}

/** Runs `body` on an ensemble that is stopped afterwards; a failure carries the servers' logs. */
export async function withEnsemble(
  pendingEnsemble: Promise<Ensemble>,
  body: (ensemble: Ensemble) => Promise<void>,
): Promise<void> {
  const ensemble = await pendingEnsemble;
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
export function startKazoo(program: string, ...args: string[]): Program {
  return new Program(PYTHON, ['-u', path.join(PROGRAMS_DIR, program), ...args], {
    env: { ...KAZOO_ENV, PYTHONDONTWRITEBYTECODE: '1' },
  });
}
