/** `picket lab`: lists, shows and runs scenarios, and cleans up after killed runs. */

import { randomInt } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { RefusedError } from '../../../client/session/client-error.ts';
import { parseConnectString } from '../../../client/session/connect-string.ts';
import { printableLines } from '../../../core/printable.ts';
import { errorCode } from '../../../core/system-error.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { describeInodeShortage } from '../../../storage/log/errors.ts';
import { BoardsError, type OperatorPrompt, type RealOptions } from '../../lab/boards/boards.ts';
import { cleanUp } from '../../lab/boards/cleanup/clean.ts';
import { checkOtherVersion, usesOtherVersion } from '../../lab/boards/local/other-version.ts';
import type { RunRecord } from '../../lab/record.ts';
import { formatElapsed } from '../../lab/report/format.ts';
import { renderHtmlReport } from '../../lab/report/html-report.ts';
import { createLiveView } from '../../lab/report/live-view.ts';
import { runScenario } from '../../lab/run/run-scenario.ts';
import {
  findScenario,
  listScenarioNames,
  ScenarioError,
} from '../../lab/scenario/read-scenario.ts';
import type { Scenario } from '../../lab/scenario/scenario.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { picketInvocation } from '../../management/command/invocation.ts';
import { notify, runCommand } from '../../management/command/report.ts';
import { resolveTarget } from '../../management/connection/target.ts';
import { PACKAGE_DIR, packageVersion } from '../../management/package-files.ts';
import { formatTable } from '../common/table-lines.ts';
import { OperatorInput } from './operator-input.ts';
import {
  buildRealOptions,
  type LabRunOptions,
  repeatCommand,
  validateRunOptions,
  waitTimeoutMsOf,
} from './run-options.ts';

const SCENARIO_DIR = path.join(PACKAGE_DIR, 'deploy/lab');
/** Random seeds are kept short enough to read out to a class. */
const SEED_LIMIT = 100_000;

class ReportError extends CommandError {
  constructor(directory: string, cause: unknown) {
    const reason = describeInodeShortage(cause) ?? errorCode(cause);
    super(
      `Cannot write a report to ${path.resolve(directory)} (${reason}); choose ` +
        'another directory with --reports.',
    );
  }
}

export function runList({ json }: { json: boolean }): Promise<number> {
  return runWithErrorReporting(() => {
    const scenarios = listScenarioNames(SCENARIO_DIR).map((name) =>
      findScenario(SCENARIO_DIR, name),
    );
    if (json)
      printLines(
        process.stdout,
        JSON.stringify(scenarios.map(({ name, title, lesson }) => ({ name, title, lesson }))),
      );
    else
      printLines(
        process.stdout,
        ...formatTable(scenarios.map(({ name, title }) => [name, title])),
        '',
        `Start with: ${picketInvocation()} lab run leader-unplugged`,
      );
    return ExitCode.ok;
  });
}

export function runShow(name: string): Promise<number> {
  return runWithErrorReporting(() => {
    printLines(process.stdout, openScenario(name).text.trimEnd());
    return ExitCode.ok;
  });
}

export function runClean(): Promise<number> {
  return runWithErrorReporting(async () => {
    const { done, unresolved } = await cleanUp();
    for (const line of done) printLines(process.stdout, line);
    for (const item of unresolved) notify('lab', `not cleaned up: ${item}`);
    if (done.length + unresolved.length === 0) printLines(process.stdout, 'Nothing to clean up.');
    return unresolved.length === 0 ? ExitCode.ok : ExitCode.unexpected;
  });
}

export function runLab(names: readonly string[], options: LabRunOptions): Promise<number> {
  const input = new OperatorInput();
  return runWithErrorReporting(async () => {
    const problem = validateRunOptions(names, options);
    if (problem !== undefined) throw new ScenarioError(problem);
    const selected = (options.all ? listScenarioNames(SCENARIO_DIR) : names)
      .map((name) => ({
        name,
        scenario: openScenario(name, options.boards === 'real'),
      }))
      .filter(({ scenario }) => !options.all || !scenario.isOpenEnded);
    const scripted = selected.find(({ scenario }) => !scenario.isOpenEnded);
    if (options.allowData && scripted !== undefined)
      throw new ScenarioError(
        `--allow-data is only for pull-any-plug; run ${scripted.name} on an ensemble without ` +
          'application data.',
      );
    const access = options.boards === 'real' ? await resolveAccess(options) : undefined;
    prepareReports(options.reports);
    // Check --other before the first run, so that a bad path fails early. Do it before installing
    // the signal handlers too, or Ctrl-C would have to wait for npm to finish.
    if (options.other !== undefined && selected.some((it) => usesOtherVersion(it.scenario.layout)))
      await checkOtherVersion(options.other);
    input.handleSignals();
    const outcomes: RunRecord['outcome'][] = [];
    const rows: string[][] = [];
    for (const { name, scenario } of selected) {
      if (rows.length > 0) printLines(progressStream(options), '');
      const { outcome, durationMs, summary } = await runOne(name, scenario, options, access, input);
      if (input.signal.aborted) return input.signal.reason;
      outcomes.push(outcome);
      rows.push([name, outcome, formatElapsed(durationMs), summary]);
      // Inject no more faults into real boards after a failed or aborted run.
      if (options.boards === 'real' && (outcome === 'broken' || outcome === 'aborted')) break;
    }
    if (selected.length > 1) printLines(progressStream(options), '', ...formatTable(rows));
    if (outcomes.includes('broken')) return ExitCode.promiseBroken;
    // With --all, skipping is normal: some scenarios need another kind of board or program.
    const isSkipped =
      outcomes.includes('aborted') || (outcomes.includes('not tried') && !options.all);
    return isSkipped ? ExitCode.notTried : ExitCode.ok;
  }).finally(() => input.close());
}

function openScenario(name: string, isReal = false): Scenario {
  const scenario = findScenario(SCENARIO_DIR, name, isReal);
  for (const warning of scenario.warnings) notify('lab', `warning: ${warning}`);
  return scenario;
}

/** --power names the local board's zoo.cfg, which supplies the default certificate and login. */
async function resolveAccess(options: LabRunOptions): Promise<RealOptions['access']> {
  const warn = (message: string): void => notify('lab', message);
  const { power: config, addresses } = options;
  // Ignore invalid addresses here; they are reported later, when the list of boards is parsed.
  const server = addresses !== undefined && isConnectString(addresses) ? addresses : undefined;
  const context = { warn, opensSession: true };
  const { dial, isSecure } = await resolveTarget({ ...options, config, server }, context);
  return { dial, isSecure };
}

function isConnectString(text: string): boolean {
  try {
    return parseConnectString(text).chroot === '';
  } catch {
    return false;
  }
}

async function runOne(
  name: string,
  scenario: Scenario,
  options: LabRunOptions,
  access: RealOptions['access'],
  input: OperatorInput,
): Promise<RunRecord> {
  const seed = options.seed ?? randomInt(SEED_LIMIT);
  const listener = createLiveView(progressStream(options));
  const prompt: OperatorPrompt = async (request, done) => {
    listener.onPrompt(request);
    await input.awaitEnter(done).finally(() => listener.onPrompt(null));
  };
  const record = await runScenario({
    scenario,
    seed,
    version: packageVersion(),
    command: repeatCommand(name, seed, options),
    boards: {
      kind: options.boards,
      other: options.other,
      real: buildRealOptions(options, prompt, access),
    },
    waitTimeoutMs: waitTimeoutMsOf(options),
    listener,
    awaitEnd: (done) => input.awaitEnd(done),
    signal: input.signal,
  });
  let report: string | null = null;
  try {
    report = writeReport(options.reports, record);
    printLines(progressStream(options), `Report: ${report}`);
  } finally {
    if (options.json) process.stdout.write(`${JSON.stringify({ report, ...record })}\n`);
  }
  return record;
}

function progressStream({ json }: LabRunOptions): NodeJS.WriteStream {
  return json ? process.stderr : process.stdout;
}

function runWithErrorReporting(command: () => number | Promise<number>): Promise<number> {
  return runCommand('lab', command, (error) => {
    if (error instanceof RefusedError) return new CommandError(error.message, ExitCode.denied);
    const isKnown = error instanceof ScenarioError || error instanceof BoardsError;
    return isKnown ? CommandError.multiline(error.message) : undefined;
  });
}

function printLines(stream: NodeJS.WriteStream, ...lines: string[]): void {
  stream.write(`${printableLines(lines.join('\n'))}\n`);
}

/** Called before the first run, so that an unwritable directory fails early. */
function prepareReports(directory: string): void {
  try {
    fs.mkdirSync(directory, { recursive: true });
    fs.accessSync(directory, fs.constants.W_OK);
  } catch (error) {
    throw new ReportError(directory, error);
  }
}

/** Never overwrites a file: repeating a run must not destroy the first report. */
function writeReport(directory: string, record: RunRecord): string {
  const html = renderHtmlReport(record);
  for (let copy = 1; ; copy += 1) {
    const name = `lab-${record.scenario.name}-${record.seed}${copy > 1 ? `-${copy}` : ''}.html`;
    const file = path.resolve(directory, name);
    try {
      fs.writeFileSync(file, html, { flag: 'wx' });
      return file;
    } catch (error) {
      if (errorCode(error) === 'EEXIST') continue;
      if (errorCode(error) === 'ENOSPC') fs.rmSync(file, { force: true });
      throw new ReportError(directory, error);
    }
  }
}
