/**
 * The operating system's resolver. `getaddrinfo` cannot be canceled; Node.js runs only two at a
 * time, and waits for them before it exits, even in `process.exit`. Lookups that may be slow
 * therefore run in other processes.
 */

import type { ChildProcess } from 'node:child_process';
import dns from 'node:dns';
import net from 'node:net';
import { errorCode } from '../../core/system-error.ts';
import { LookupError, NO_DNS_RESPONSE } from './lookup-error.ts';
import { createChildLookup, type Lookup } from './resolver-process.ts';

/** The C library's shortest timeout for a DNS server. */
const DNS_TIMEOUT_MIN_MS = 1000;
/** As in `net.connect`. */
const CONNECT_HINTS = process.platform === 'win32' ? 0 : dns.ADDRCONFIG;
const GETENT = '/usr/bin/getent';
const GETENT_NOT_FOUND = 2;

const running = new Set<ChildProcess>();
let method: Lookup = lookUpByDefault;
let childLookup: Lookup | undefined;

/** The default suits commands and daemons. */
export function setSystemLookup(lookup: Lookup): void {
  method = lookup;
}

/** Rejects with a LookupError. */
export function systemLookup(name: string, lookup = method): Promise<readonly string[]> {
  return lookup(name).catch((error: unknown) => {
    if (error instanceof LookupError) throw error;
    const code = errorCode(error);
    if (code === 'ENOTFOUND' || code === 'EINVAL')
      throw new LookupError(name, 'ENOTFOUND', 'the name is unknown');
    const reason = code === 'EAI_AGAIN' ? NO_DNS_RESPONSE : `the resolver failed with ${code}`;
    throw new LookupError(name, 'EAI_AGAIN', reason);
  });
}

export function lookUpInProcess(name: string, hints = 0): Promise<readonly string[]> {
  return new Promise((resolve, reject) => {
    dns.lookup(name, { all: true, hints }, (error, found) => {
      if (error) reject(error);
      else resolve(found.map(({ address }) => address));
    });
  });
}

/** For systems without `getent`. */
export function lookUpInChild(name: string): Promise<readonly string[]> {
  childLookup ??= createChildLookup(lookUpInProcess);
  return childLookup(name);
}

/** An application that has replaced `dns.lookup` expects its own names, so it keeps that. */
export function lookUpInApplication(name: string): Promise<readonly string[]> {
  const inProcess: Lookup = () => lookUpInProcess(name, CONNECT_HINTS);
  const isReplaced = !String(dns.lookup).includes('getaddrinfo(');
  return isReplaced ? inProcess(name) : lookUpWithGetent(name, inProcess);
}

function lookUpByDefault(name: string): Promise<readonly string[]> {
  return lookUpWithGetent(name, lookUpInChild);
}

/** `getent` starts in milliseconds, even on a board. `otherwise` serves where it is missing. */
async function lookUpWithGetent(name: string, otherwise: Lookup): Promise<readonly string[]> {
  const startMs = performance.now();
  const { status, output } = await runGetent(name).catch(() => ({ status: null, output: '' }));
  const found = output.match(/^\S+/gm)?.filter(net.isIP) ?? [];
  if (status === 0 && found.length > 0) return found;
  if (status !== GETENT_NOT_FOUND) return await otherwise(name);
  // getent gives no reason. A quick failure is safe to repeat in this process, which gives one.
  if (performance.now() - startMs < DNS_TIMEOUT_MIN_MS) return await lookUpInProcess(name);
  const reason = /\.local\.?$/i.test(name) ? 'mDNS or DNS has timed out' : NO_DNS_RESPONSE;
  throw new LookupError(name, 'EAI_AGAIN', reason);
}

function runGetent(name: string): Promise<{ status: number | null; output: string }> {
  return new Promise((resolve, reject) => {
    if (name.startsWith('-')) throw new Error('the name would be taken for an option');
    const { spawn } = process.getBuiltinModule('node:child_process');
    const child = spawn(GETENT, ['ahosts', name], { stdio: ['ignore', 'pipe', 'ignore'] });
    let output = '';
    child.on('error', reject).on('close', (status) => resolve({ status, output }));
    child.stdout.on('data', (chunk) => {
      output += chunk;
    });
    killAtExit(child);
    child.unref();
    if (child.stdout instanceof net.Socket) child.stdout.unref();
  });
}

/** Without a name server, `getent` could outlive this process by minutes. */
function killAtExit(child: ChildProcess): void {
  if (running.size === 0) process.on('exit', killRunning);
  running.add(child);
  child.once('close', () => {
    running.delete(child);
    if (running.size === 0) process.off('exit', killRunning);
  });
}

function killRunning(): void {
  for (const child of running) if (child.pid !== undefined) child.kill('SIGKILL');
}
