/**
 * Probes the named servers that `ServerList` doubts. A client that is connected to a learned server
 * repeats that until it can return to a named one, so that an outage does not move it for good.
 */
import type { Cancel } from '../../core/clock.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { HostPort } from './connect-string.ts';
import type { Environment } from './environment.ts';
import { sendFourLetterWord } from './four-letter-word.ts';
import type { ServerList } from './server-list.ts';
import { parseSrvr } from './srvr-response.ts';
import type { Dial } from './transport.ts';

export interface NamedServerSearchOptions {
  readonly servers: ServerList;
  readonly dial: Dial;
  readonly env: Environment;
  /** A server that is behind this would refuse the session. */
  readonly lastZxidSeen: () => Zxid;
  /** Receives the servers in the order in which to try them. */
  readonly onChange: (hosts: readonly HostPort[]) => void;
}

export const PROBE_TIMEOUT_MS = 5_000;
/** A server that refuses a probe within this time costs little to try. */
const PROMPT_MS = 500;
const INTERVAL_MS_MIN = 2_000;
const INTERVAL_MS_MAX = 60_000;
/** A standalone server is not part of this ensemble, and would report the session as expired. */
const ENSEMBLE_MODES = new Set<string | undefined>(['leader', 'follower', 'observer']);

export class NamedServerSearch {
  private readonly options: NamedServerSearchOptions;
  private readonly serving = new Set<HostPort>();
  /** Outlasts connections, or a server that refuses the session would interrupt it constantly. */
  private intervalMs = INTERVAL_MS_MIN;
  private probes: AbortController | undefined;
  private cancelRound: Cancel | undefined;

  constructor(options: NamedServerSearchOptions) {
    this.options = options;
  }

  /** The named servers that the client could return to. */
  get found(): ReadonlySet<HostPort> {
    return this.serving;
  }

  start(current: HostPort): void {
    this.stop();
    if (this.options.servers.isNamed(current)) this.intervalMs = INTERVAL_MS_MIN;
    this.probes = new AbortController();
    this.runRound(current, this.probes.signal, false);
  }

  stop(): void {
    this.probes?.abort();
    this.cancelRound?.();
    this.serving.clear();
  }

  private runRound(current: HostPort, stopped: AbortSignal, mayReturn: boolean): void {
    const { servers, dial, env, lastZxidSeen, onChange } = this.options;
    const [hosts, startMs, zxidMin] = [servers.doubtful(current), env.nowMs(), lastZxidSeen()];
    for (const host of hosts) {
      // Use a separate signal for each probe, because Node.js warns about more than ten listeners.
      const signal = AbortSignal.any([stopped]);
      const request = { ...host, dial, env, signal, timeoutMs: PROBE_TIMEOUT_MS };
      void sendFourLetterWord('srvr', request).then((response) => {
        if (stopped.aborted) return;
        const { mode, zxid } = parseSrvr(response);
        if (mayReturn && ENSEMBLE_MODES.has(mode) && zxid >= zxidMin) this.serving.add(host);
        else this.serving.delete(host);
        servers.setSilent(host, response === '' && env.nowMs() - startMs > PROMPT_MS);
        onChange(servers.ordered(current));
      });
    }
    if (hosts.length === 0 || servers.isNamed(current)) return;
    // The jitter keeps the clients of a site from returning together.
    const delayMs = Math.ceil((this.intervalMs * (1 + env.random())) / 2);
    this.intervalMs = Math.min(2 * this.intervalMs, INTERVAL_MS_MAX);
    this.cancelRound = env.after(
      delayMs,
      () => this.runRound(current, stopped, true),
      'background',
    );
  }
}
