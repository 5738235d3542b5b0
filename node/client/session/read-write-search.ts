/**
 * Searches for a read-write server while the client is connected to a read-only one, by sending
 * `isro` to each server in turn. As in ZooKeeper's Java client, the delay doubles from 100 ms up to
 * one minute.
 */
import type { HostPort } from './connect-string.ts';
import { SYSTEM_ENVIRONMENT } from './environment.ts';
import { sendFourLetterWord } from './four-letter-word.ts';
import { dialTcp } from './transport.ts';

const BACKOFF_MS_MIN = 100;
const BACKOFF_MS_MAX = 60_000;
const RESPONSE_TIMEOUT_MS = 1_000;

/** Resolves to whether the server accepts writes. An unresponsive server counts as read-only. */
export type IsReadWrite = (host: HostPort) => Promise<boolean>;

/** Runs `action` once after the delay. Returns a function that cancels it. */
export type ScheduleTimer = (delayMs: number, action: () => void) => () => void;

export interface ReadWriteSearchOptions {
  /** Must not be empty. */
  readonly hosts: readonly HostPort[];
  /** Called at most once for each `start`, and never after `stop`. */
  readonly onFound: (host: HostPort) => void;
  readonly after: ScheduleTimer;
  readonly probe: IsReadWrite;
}

export class ReadWriteSearch {
  private readonly options: ReadWriteSearchOptions;
  private index = 0;
  private backoffMs = BACKOFF_MS_MIN;
  /** Generation of the current search. Responses to earlier searches are ignored. */
  private generation = 0;
  private cancel: (() => void) | null = null;

  constructor(options: ReadWriteSearchOptions) {
    this.options = options;
  }

  start(): void {
    this.stop();
    this.backoffMs = BACKOFF_MS_MIN;
    this.schedule();
  }

  stop(): void {
    this.generation += 1;
    this.cancel?.();
    this.cancel = null;
  }

  private schedule(): void {
    const { generation } = this;
    this.cancel = this.options.after(this.backoffMs, () => this.probeNext(generation));
    this.backoffMs = Math.min(this.backoffMs * 2, BACKOFF_MS_MAX);
  }

  private probeNext(generation: number): void {
    const { hosts, onFound } = this.options;
    const host = hosts[this.index % hosts.length];
    this.index += 1;
    if (host === undefined) return;
    const onResult = (canWrite: boolean): void => {
      if (generation !== this.generation) return;
      if (!canWrite) return this.schedule();
      this.stop();
      onFound(host);
    };
    this.options.probe(host).then(onResult, () => onResult(false));
  }
}

/** Sends `isro` to the server. Resolves to false if it does not respond. */
export async function isReadWrite(
  { host, port }: HostPort,
  dial = dialTcp,
  env = SYSTEM_ENVIRONMENT,
): Promise<boolean> {
  const response = await sendFourLetterWord('isro', {
    host,
    port,
    timeoutMs: RESPONSE_TIMEOUT_MS,
    dial,
    env,
  });
  return response.trimEnd() === 'rw';
}
