/**
 * A lab from outside: makes namespaces and disks, runs one program in the clients' namespace, and
 * takes everything away again, also when it is interrupted, and what a killed one has left.
 */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { endWithUs, SOURCE_MAPS } from '../helpers/processes.ts';
import { removeDisks } from './board-disk.ts';
import { removeCgroups } from './cgroups.ts';
import { LabNetwork } from './lab-network.ts';

const INSIDE = path.join(import.meta.dirname, 'inside.js');
const DIR = /^picket-lab-(\d+)$/;

export interface LabResult {
  readonly code: number | null;
  readonly output: string;
}

/**
 * Runs `node PROGRAM… PID DIR ARGS…`, where PID names the lab's network and DIR is its folder. What
 * it prints goes to `echo`, too.
 */
export async function runInLab(
  boards: number,
  args: readonly string[],
  echo: (text: string) => void,
  program: readonly string[] = [INSIDE],
): Promise<LabResult> {
  sweep();
  const network = new LabNetwork(process.pid);
  const dir = path.join(os.tmpdir(), `picket-lab-${process.pid}`);
  const remove = (): void => {
    network.remove();
    removeCgroups(process.pid);
    removeDisks(dir);
  };
  process.once('exit', remove);
  try {
    fs.mkdirSync(dir);
    network.make(boards, path.join(dir, 'rules.nft'));
    return await runInside(network, [...program, `${process.pid}`, dir, ...args], echo);
  } finally {
    process.off('exit', remove);
    remove();
  }
}

export function boardDirOf(dir: string, sid: number): string {
  return path.join(dir, `b${sid}`);
}

function runInside(
  network: LabNetwork,
  args: readonly string[],
  echo: (text: string) => void,
): Promise<LabResult> {
  const node = [process.execPath, ...SOURCE_MAPS, ...args];
  // Its mounts are its own: one that another program has copied outlives its end here, and a disk that
  // has lost its power would be found again as it was.
  const own = ['--mount', 'nsenter', network.inside('clients')];
  const child = spawn('unshare', [...own, ...node], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  endWithUs(child);
  let output = '';
  const take = (chunk: Buffer): void => {
    output += chunk.toString();
    echo(chunk.toString());
  };
  child.stdout.on('data', take);
  child.stderr.on('data', take);
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, output }));
  });
}

function sweep(): void {
  LabNetwork.sweep();
  for (const name of fs.readdirSync(os.tmpdir())) {
    const pid = DIR.exec(name)?.[1];
    if (pid === undefined || fs.existsSync(`/proc/${pid}`)) continue;
    removeCgroups(Number(pid));
    removeDisks(path.join(os.tmpdir(), name));
  }
}
