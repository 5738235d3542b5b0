/**
 * Signals that the server and the host agent treat alike. Node.js resets inherited signal
 * dispositions at startup, so unlike a JVM, it would exit on SIGHUP even under `nohup`.
 */
import fs from 'node:fs';
import process from 'node:process';
import { isatty } from 'node:tty';
import type { Log } from '../../core/log-sink.ts';

/** Handles the signals that must not terminate the process. Call it first thing at startup. */
export function handleNonFatalSignals(log: Log): void {
  surviveClosedTerminal();
  if (!isOnTerminal()) process.on('SIGHUP', () => log.info('SIGHUP ignored'));
  // Without a handler, Node.js opens a debugger port through which any local user can run code.
  process.on('SIGUSR1', () => log.info('SIGUSR1 ignored'));
  // SIGUSR2 requests a leadership transfer. The host agent and a starting server ignore it.
  process.on('SIGUSR2', () => undefined);
  // Log the process state, since operators send SIGQUIT to a JVM to get a thread dump.
  process.on('SIGQUIT', () => {
    log.info('SIGQUIT: process state', {
      uptimeSeconds: Math.floor(process.uptime()),
      memoryBytes: process.memoryUsage(),
      cpuMicroseconds: process.cpuUsage(),
    });
  });
}

/** `stop` may be called more than once. */
export function onStopSignal(stop: (signal: NodeJS.Signals) => void): void {
  // A signal can arrive twice: once sent to the process group, and once forwarded by the parent.
  process.on('SIGTERM', stop);
  if (isOnTerminal()) process.on('SIGHUP', stop);
  // A second Ctrl-C terminates the process immediately.
  process.once('SIGINT', stop);
}

/**
 * Node.js 20 restores the terminal's settings at exit, and aborts with a core dump if the terminal
 * has hung up. Closing the terminal's descriptors first makes Node.js skip that step.
 */
export function surviveClosedTerminal(): void {
  const terminals = [0, 1, 2].filter((fd) => isatty(fd));
  if (terminals.length === 0) return;
  process.once('exit', () => {
    for (const fd of terminals) if (!isatty(fd)) fs.closeSync(fd);
  });
}

/** Decides whether SIGHUP stops the process. False under `nohup`, which redirects stderr. */
function isOnTerminal(): boolean {
  return process.stderr.isTTY === true;
}
