/**
 * Removes what a run has left: at its orderly end, by its guardian, or by `picket lab clean`.
 * Namespaces, mounts and loop devices need no step here: the kernel frees them with the last
 * process of the run.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { restoreBoards } from '../real/off-notes.ts';
import { endProcesses, markedProcesses } from './marked-processes.ts';
import { isOver, isRunName } from './run-name.ts';
import { distrustOf, holdsMount, runsDirectory } from './trust.ts';

/** Lines for the user. */
export interface Cleaned {
  readonly done: string[];
  /** What is still to be done, or was not touched, with the reason. */
  readonly left: string[];
}

/** Cleans up after this user's runs that are over. */
export async function cleanUp(): Promise<Cleaned> {
  const directory = runsDirectory();
  const names = new Set([...fs.readdirSync(directory), ...markedProcesses().map(({ run }) => run)]);
  const cleaned: Cleaned = { done: [], left: [] };
  for (const name of [...names].filter(isRunName).filter(isOver)) {
    const dir = path.join(directory, name);
    const { done, left } = await clearRun(dir);
    cleaned.done.push(...done);
    if (left.length === 0) cleaned.done.push(`Removed: ${dir}, with the processes of that run`);
    cleaned.left.push(...left);
  }
  return cleaned;
}

/** Says on standard error which relays it has switched on, and what is left for the user to do. */
export async function clearOwnRun(dir: string): Promise<void> {
  const { done, left } = await clearRun(dir);
  for (const line of [...done, ...left]) process.stderr.write(`picket lab: ${line}\n`);
}

async function clearRun(dir: string): Promise<Cleaned> {
  // On real boards these are only orders under way, which must not switch off what is restored.
  const stuck = await endProcesses(path.basename(dir));
  const left = stuck.map((pid) => `process ${pid} does not end; try picket lab clean later`);
  const distrust = distrustOf(dir);
  if (distrust !== undefined) left.push(`${dir} is not touched: ${distrust}`);
  if (distrust !== undefined || !fs.existsSync(dir)) return { done: [], left };
  const { switchedOn, requests, failures } = await restoreBoards(dir);
  left.push(...failures);
  if (holdsMount(dir)) left.push(`${dir} holds a mount: unmount it, then run picket lab clean`);
  if (left.length === 0) await fs.promises.rm(dir, { recursive: true, force: true, maxRetries: 5 });
  return { done: switchedOn, left: [...requests, ...left] };
}
