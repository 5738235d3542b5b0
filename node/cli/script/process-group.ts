/** Signals a process group, and waits until it is empty. */
import fs from 'node:fs';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { errorCode } from '../../core/system-error.ts';

const POLL_MS = 50;

/** `target` is a pid or a negated process group id. Returns whether it exists. */
export function sendSignal(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch (error) {
    return errorCode(error) !== 'ESRCH';
  }
}

export async function awaitEmptyGroup(group: number): Promise<void> {
  let member: string | undefined;
  for (let zombieScans = 0; sendSignal(-group, 0); await delay(POLL_MS)) {
    // Signal 0 also finds zombies, and in a container there may be no process that reaps them.
    // To avoid waiting forever, use /proc to check whether any member is still running.
    if (!fs.existsSync('/proc/self/stat') || (member && isRunningIn(group, member))) continue;
    const members = fs.readdirSync('/proc').filter((it) => /^\d+$/.test(it) && stateIn(group, it));
    member = members.find((pid) => isRunningIn(group, pid));
    // Require two scans that find only zombies, because one can miss a process that forks and
    // exits. A scan that finds no member does not count: /proc may hide other users' processes.
    zombieScans = member === undefined && members.length > 0 ? zombieScans + 1 : 0;
    if (zombieScans === 2) return;
  }
}

function isRunningIn(group: number, pid: string): boolean {
  return stateIn(group, pid) === 'running';
}

function stateIn(group: number, pid: string): 'running' | 'zombie' | undefined {
  try {
    const stat = fs.readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The fields after the program's name, which may contain anything. See proc(5).
    const { 0: state, 2: pgrp, 17: threads } = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    if (Number(pgrp) !== group) return undefined;
    return state === 'Z' && Number(threads) <= 1 ? 'zombie' : 'running';
  } catch {
    return undefined;
  }
}
