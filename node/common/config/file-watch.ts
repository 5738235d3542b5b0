/**
 * Reloads zoo.cfg when it changes, so that `picket.domain.N` and `picket.power.N` can be updated
 * after a reconfiguration without a restart. It polls, because `fs.watch` can miss a change when an
 * editor or Ansible replaces the file, or when Kubernetes replaces a symlink in its path.
 */
import fs from 'node:fs';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorMessage } from '../../core/system-error.ts';
import { loadConfigFile } from './load-config.ts';
import type { PeerConfig } from './peer-config.ts';

const POLL_MS = 500;

/** Passes each valid new version of the file to `onChange`. */
export function watchConfigFile(
  file: string,
  { timers, log }: { readonly timers: Timers; readonly log: Log },
  onChange: (config: PeerConfig) => void,
  intervalMs = POLL_MS,
): Cancel {
  return watchFiles(
    () => [file],
    timers,
    () => reload(file, log, onChange),
    intervalMs,
  );
}

/**
 * Calls `onChange` once the files have changed, and have then stayed the same for a moment. Until a
 * change, it looks every `intervalMs`.
 */
export function watchFiles(
  files: () => readonly string[],
  timers: Timers,
  onChange: () => void,
  intervalMs = POLL_MS,
): Cancel {
  let lastStamp = stampOf(files());
  // If the file has changed since this process started, the loaded version may already be stale.
  let isLoaded = lastStamp.changedAtMs < performance.timeOrigin;
  const poll = (): void => {
    const stamp = stampOf(files());
    // Wait until the file stops changing. A partly written `picket.power.N` could have a truncated
    // relay number, and so name the wrong relay.
    const isSettled = stamp.text === lastStamp.text;
    lastStamp = stamp;
    cancel = timers.after(isSettled ? intervalMs : POLL_MS, poll, 'coarse');
    if (isSettled && !isLoaded) onChange();
    isLoaded = isSettled;
  };
  let cancel = timers.after(POLL_MS, poll, 'coarse');
  return () => cancel();
}

function reload(file: string, log: Log, onChange: (config: PeerConfig) => void): void {
  let config: PeerConfig;
  try {
    config = loadConfigFile(file).config;
  } catch (error) {
    const [problem] = errorMessage(error).split('\n');
    log.warn(`${file} has changed, but its previous version stays in use: ${problem}`);
    return;
  }
  onChange(config);
  log.info(`read picket.domain.N and picket.power.N from ${file} again; other keys need a restart`);
}

function stampOf(files: readonly string[]): {
  readonly text: string;
  readonly changedAtMs: number;
} {
  try {
    const stats = files.map((file) => fs.statSync(file));
    const text = stats.map(({ ino, size, ctimeMs }) => `${ino} ${size} ${ctimeMs}`).join();
    return { text, changedAtMs: Math.max(...stats.map(({ ctimeMs }) => ctimeMs)) };
  } catch {
    // `reload` logs the error when it tries to read the file.
    return { text: '', changedAtMs: Number.POSITIVE_INFINITY };
  }
}
