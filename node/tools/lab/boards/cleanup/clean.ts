/**
 * Removes the leftovers of a run. Called at the normal end of a run, by its guardian (a process
 * that cleans up after a crash), and by `picket lab clean`. The kernel frees namespaces, mounts and
 * loop devices when the run's last process exits.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { restoreBoards } from '../real/off-markers.ts';
import { killProcesses, listRunProcesses } from './marked-processes.ts';
import { isRunFinished, isRunName } from './run-name.ts';
import { containsMount, runsDirectory, untrustedReason } from './trust.ts';

export interface CleanupReport {
  readonly done: string[];
  /** Each line describes an item that was skipped or needs manual action, with the reason. */
  readonly unresolved: string[];
}

/** Cleans up the current user's finished runs. */
export async function cleanUp(): Promise<CleanupReport> {
  const directory = runsDirectory();
  const processRuns = listRunProcesses().map(({ run }) => run);
  const names = new Set([...fs.readdirSync(directory), ...processRuns]);
  const report: CleanupReport = { done: [], unresolved: [] };
  for (const name of [...names].filter(isRunName).filter(isRunFinished)) {
    const dir = path.join(directory, name);
    const { done, unresolved } = await clearRun(dir);
    report.done.push(...done);
    if (unresolved.length === 0) report.done.push(`Removed: ${dir} and the processes of that run`);
    report.unresolved.push(...unresolved);
  }
  return report;
}

/** Cleans up one run. Prints the relays that were switched on, and any manual steps, to stderr. */
export async function clearOwnRun(dir: string): Promise<void> {
  const { done, unresolved } = await clearRun(dir);
  for (const line of [...done, ...unresolved]) process.stderr.write(`picket lab: ${line}\n`);
}

async function clearRun(dir: string): Promise<CleanupReport> {
  // Kill processes first, or a pending power command could switch a restored board off again.
  const survivingPids = await killProcesses(path.basename(dir));
  const unresolved = survivingPids.map(
    (pid) => `process ${pid} did not exit; run picket lab clean again later`,
  );
  const distrustReason = untrustedReason(dir);
  if (distrustReason !== undefined) unresolved.push(`skipped ${dir}: ${distrustReason}`);
  if (distrustReason !== undefined || !fs.existsSync(dir)) return { done: [], unresolved };
  const { switchedOn, manualSteps: requests, failures } = await restoreBoards(dir);
  unresolved.push(...failures);
  if (containsMount(dir))
    unresolved.push(`${dir} contains a mount: unmount it, then run picket lab clean`);
  if (unresolved.length === 0)
    await fs.promises.rm(dir, { recursive: true, force: true, maxRetries: 5 });
  return { done: switchedOn, unresolved: [...requests, ...unresolved] };
}
