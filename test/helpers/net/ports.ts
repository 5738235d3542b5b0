/**
 * Ports for tests. They are below the kernel's ephemeral range, so that a client socket cannot take
 * the port of a server that is briefly down.
 */
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { until } from '../system/processes.ts';

const PORT_FIRST = 12_000;
const PORT_LAST = 31_999;
const FIXED_PORT_WAIT_MS = 300_000;
/** One for each user, who could not write to the directory that a run as root has left. */
const CLAIMS_DIR = path.join(os.tmpdir(), `picket-test-ports${process.getuid?.() || ''}`);

/** Claim files of the ports that this process holds. */
const claims = new Set<string>();
process.on('exit', () => {
  for (const file of claims) fs.rmSync(file, { force: true });
});

/**
 * Returns free ports that no other running test has claimed. A claim is a file named after the port
 * that contains the owner's pid; claims of exited processes are reused. For a program that derives
 * ports from a base port, the ports at these `offsets` from each result are claimed.
 */
export async function claimPorts(count: number, offsets = [0]): Promise<number[]> {
  fs.mkdirSync(CLAIMS_DIR, { recursive: true });
  const first = PORT_FIRST - Math.min(...offsets);
  const range = PORT_LAST - Math.max(...offsets) - first + 1;
  let candidate = (process.pid * 37) % range;
  const ports: number[] = [];
  for (let tried = 0; ports.length < count; tried += 1, candidate += 1) {
    if (tried > range) throw new Error(`no ${count} free ports in ${PORT_FIRST}-${PORT_LAST}`);
    const port = first + (candidate % range);
    if (await claimAll(offsets.map((offset) => port + offset))) ports.push(port);
  }
  return ports;
}

/**
 * Waits for ports that a fixture dictates. They must be below PORT_FIRST, so that only another run
 * of the same test can hold them.
 */
export async function claimFixedPorts(ports: readonly number[]): Promise<void> {
  fs.mkdirSync(CLAIMS_DIR, { recursive: true });
  for (const port of ports) await until(`port ${port}`, FIXED_PORT_WAIT_MS, () => claim(port));
}

async function claimAll(ports: readonly number[]): Promise<boolean> {
  for (const port of ports) if (!claim(port) || !(await isFree(port))) return false;
  return true;
}

function claim(port: number): boolean {
  const file = path.join(CLAIMS_DIR, String(port));
  try {
    fs.writeFileSync(file, String(process.pid), { flag: 'wx' });
    claims.add(file);
    return true;
  } catch {
    const owner = ownerOf(file);
    if (owner === process.pid || isRunning(owner)) return false;
    fs.writeFileSync(file, String(process.pid));
    claims.add(file);
    return true;
  }
}

/** The pid in a claim file; 0 if another test is writing or removing it at this moment. */
function ownerOf(file: string): number {
  try {
    return Number(fs.readFileSync(file, 'utf8'));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
    throw error;
  }
}

function isRunning(pid: number): boolean {
  if (pid === 0) return true;
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = net.createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
