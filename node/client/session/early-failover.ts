/**
 * Leaves a dead server long before the connection times out. Silence alone proves nothing, because
 * replies, even to pings, wait behind a slow disk. So a silent server is probed with `srvr` on new
 * connections. The client moves only if the server also ignores those, while another one serves.
 */
import { setMaxListeners } from 'node:events';
import { isServingRole } from '../../core/boards/board-report.ts';
import type { Cancel } from '../../core/clock.ts';
import { errorCode } from '../../core/system-error.ts';
import { formatHostPort, type HostPort } from './connect-string.ts';
import { delay, type Environment } from './environment.ts';
import { sendFourLetterWord } from './four-letter-word.ts';
import { parseSrvr } from './srvr-response.ts';
import type { Dial } from './transport.ts';

export interface EarlyFailoverOptions {
  /** Whether the requests in flight may fail with ConnectionLoss. */
  readonly mayDropRequests: () => boolean;
  /** How long the caller waits for a connection. Shortens the wait for each silent server. */
  readonly connectTimeoutMs?: number;
}

/** What the monitor needs to know of a connection. */
export interface MonitoredConnection {
  readonly host: HostPort;
  /** `resuming`: the server has been asked to take over an existing session. */
  readonly phase: 'connecting' | 'resuming' | 'open';
  /** Since when a response has been due, without any data arriving. Undefined if none is due. */
  readonly silentSinceMs: number | undefined;
}

export interface SilenceMonitorOptions extends EarlyFailoverOptions {
  readonly dial: Dial;
  readonly env: Environment;
  readonly hosts: () => readonly HostPort[];
  /** Whether the oldest request in flight is a write. */
  readonly awaitsWrite: () => boolean;
  /** Whether the servers report what became of an interrupted write. */
  readonly canReplay: () => boolean;
  readonly onDead: (replacement: HostPort) => void;
}

interface ProbeContext {
  readonly dial: Dial;
  readonly env: Environment;
  readonly signal: AbortSignal;
}

/** The shortest silence after which the client moves. Wi-Fi beside Bluetooth pauses for 1.4 s. */
const SILENCE_LIMIT_MS = 1500;
/** The same while connecting, when moving costs nothing. */
const CONNECT_LIMIT_MS = 600;
/** The first step only waits, the second probes this server, and the third probes the others. */
const STEPS_PER_LIMIT = 4;
/** The limit is at least this many times the longest recent delay. */
const DELAYS_PER_LIMIT = 2;
const DELAY_HALF_LIFE_MS = 30_000;
/** And this many typical round trips: Wi-Fi with a median of 140 ms also pauses for 3 s. */
const ROUND_TRIPS_PER_LIMIT = 40;
/** Shorter round trips count as this, so that the average rises within a few slow ones. */
const ROUND_TRIP_MS_MIN = 10;
const ROUND_TRIP_WEIGHT = 1 / 3;
/** A probe needs up to four round trips with TLS, and their times vary. */
const ROUND_TRIPS_PER_PROBE = 8;
const PROBE_INTERVAL_MS_MIN = 1000;
/** For a server that responds without serving, as during the election after the leader's death. */
const FIRST_RETRY_MS = 150;
const PROBE_TIMEOUT_MS = 60_000;
/** These errors come from the network or the resolver, and not from the server's machine. */
const UNREACHABLE = /^(E(HOST|NET)(UNREACH|DOWN)|ETIMEDOUT|ENOTFOUND|EAI_AGAIN)$/;

/** Monitors the successive connections of one session. */
export class SilenceMonitor {
  private readonly options: SilenceMonitorOptions;
  private connection: MonitoredConnection | undefined;
  private cancelCheck: Cancel | undefined;
  private probes: { readonly done: AbortController; readonly onData: () => void } | undefined;
  private nextProbeAtMs = 0;
  /** The longest recent time without any sign of life from a server that was alive. */
  private longestDelay = { ms: 0, atMs: 0 };
  /** A moving geometric mean, on which one stall has little effect. */
  private typicalRoundTripMs = ROUND_TRIP_MS_MIN;

  constructor(options: SilenceMonitorOptions) {
    this.options = options;
  }

  /** Call when a response becomes due. */
  watch(connection: MonitoredConnection): void {
    this.connection = connection;
    if (this.cancelCheck === undefined) this.checkIn(this.limitMs(connection) / STEPS_PER_LIMIT);
  }

  /** `roundTripMs` is given for the first data after a request on an idle connection. */
  onData(roundTripMs: number | undefined): void {
    this.probes?.onData();
    // The time of a write would measure the disks.
    if (roundTripMs === undefined || this.options.awaitsWrite()) return;
    const ratio = Math.max(roundTripMs, ROUND_TRIP_MS_MIN) / this.typicalRoundTripMs;
    this.typicalRoundTripMs *= ratio ** ROUND_TRIP_WEIGHT;
  }

  /** Call when the connection has ended. */
  stop(): void {
    this.cancelCheck?.();
    this.cancelCheck = undefined;
    this.connection = undefined;
    this.nextProbeAtMs = 0;
    this.probes?.done.abort();
    this.probes = undefined;
  }

  /** The first other server that answers a probe within the time. */
  async findResponsive(current: HostPort, timeoutMs: number): Promise<HostPort | undefined> {
    const { dial, env } = this.options;
    const probes = this.othersThan(current).map(async (host) => {
      const response = await sendFourLetterWord('srvr', { ...host, dial, env, timeoutMs });
      if (response === '') throw new Error('no response');
      return host;
    });
    return await Promise.any(probes).catch(() => undefined);
  }

  private othersThan(host: HostPort): HostPort[] {
    return this.options.hosts().filter((it) => formatHostPort(it) !== formatHostPort(host));
  }

  private checkIn(delayMs: number): void {
    const { env } = this.options;
    // After a pause of this process, first read the data that has arrived meanwhile.
    const onDue = (): void => env.afterIteration(() => cancel === this.cancelCheck && this.check());
    const cancel = env.after(delayMs, onDue, 'background');
    this.cancelCheck = cancel;
  }

  private check(): void {
    this.cancelCheck = undefined;
    const { connection } = this;
    const sinceMs = connection?.silentSinceMs;
    if (connection === undefined || sinceMs === undefined || this.probes !== undefined) return;
    const others = this.othersThan(connection.host);
    const stepMs = this.limitMs(connection) / STEPS_PER_LIMIT;
    const waitMs = Math.max(sinceMs + stepMs, this.nextProbeAtMs) - this.options.env.nowMs();
    if (waitMs > 0) this.checkIn(waitMs);
    else if (others.length === 0 || !this.mayLeave(connection)) this.checkIn(stepMs);
    else void this.investigate(connection, others, sinceMs, stepMs);
  }

  private async investigate(
    connection: MonitoredConnection,
    others: readonly HostPort[],
    sinceMs: number,
    stepMs: number,
  ): Promise<void> {
    const { dial, env, onDead } = this.options;
    const done = new AbortController();
    const { signal } = done;
    setMaxListeners(0, signal);
    const context = { dial, env, signal };
    const startMs = env.nowMs();
    const stay = (delayMs: number): void => {
      if (signal.aborted) return;
      if (connection.phase === 'open' && delayMs > this.recentDelayMs())
        this.longestDelay = { ms: delayMs, atMs: env.nowMs() };
      done.abort();
    };
    const probeOwn = async (): Promise<void> => {
      if (!(await responds(connection.host, context)) || signal.aborted) return;
      const nowMs = env.nowMs();
      // The interval doubles during a long stall, when many clients probe the same server.
      this.nextProbeAtMs = nowMs + Math.max(PROBE_INTERVAL_MS_MIN, nowMs - sinceMs);
      stay(nowMs - startMs);
    };
    this.probes = { done, onData: () => stay(stepMs + env.nowMs() - startMs) };
    let replacement: HostPort | undefined;
    try {
      void probeOwn();
      await pause(env, stepMs, signal);
      const serving = new Set<HostPort>();
      const roundTripMs = await Promise.any(
        others.map(async (host) => {
          const ms = await awaitServing(host, context);
          serving.add(host);
          return ms;
        }),
      );
      // This client's own link may have been down until now. Only a new probe shows that it was not.
      void probeOwn();
      const remainingMs = sinceMs + stepMs * STEPS_PER_LIMIT - env.nowMs();
      await pause(env, Math.max(remainingMs, stepMs, roundTripMs * ROUND_TRIPS_PER_PROBE), signal);
      // Each client has its own order, so they do not all move to the server that responded first.
      replacement = others.find((host) => serving.has(host));
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    done.abort();
    if (connection !== this.connection) return;
    this.probes = undefined;
    if (replacement !== undefined && this.mayLeave(connection)) onDead(replacement);
    else this.watch(connection);
  }

  /**
   * A server that was only paused would still handle an abandoned request to resume the session,
   * and so take it from its new connection, with whatever writes are in flight there. Only a replay
   * makes that harmless.
   */
  private mayLeave({ phase }: MonitoredConnection): boolean {
    if (phase === 'connecting' || this.options.canReplay()) return true;
    return phase === 'open' && this.options.mayDropRequests();
  }

  private limitMs({ phase }: MonitoredConnection): number {
    const { connectTimeoutMs = Number.POSITIVE_INFINITY } = this.options;
    if (phase === 'connecting') return Math.min(CONNECT_LIMIT_MS, connectTimeoutMs / 4);
    return Math.max(
      SILENCE_LIMIT_MS,
      this.recentDelayMs() * DELAYS_PER_LIMIT,
      this.typicalRoundTripMs * ROUND_TRIPS_PER_LIMIT,
    );
  }

  private recentDelayMs(): number {
    const { ms, atMs } = this.longestDelay;
    return ms / 2 ** ((this.options.env.nowMs() - atMs) / DELAY_HALF_LIFE_MS);
  }
}

/** A refusal or a close counts too: a server at its connection limit is alive. */
async function responds(host: HostPort, context: ProbeContext): Promise<boolean> {
  let isUnreachable = false;
  const onError = (error: Error): void => {
    isUnreachable = UNREACHABLE.test(errorCode(error));
  };
  await sendFourLetterWord('srvr', { ...host, ...context, onError, timeoutMs: PROBE_TIMEOUT_MS });
  return !isUnreachable;
}

/** Resolves to the round-trip time. Rejects once `signal` aborts. */
async function awaitServing(host: HostPort, context: ProbeContext): Promise<number> {
  const { env, signal } = context;
  let sentAtMs = 0;
  const onConnect = (): void => {
    sentAtMs = env.nowMs();
  };
  const request = { ...host, ...context, onConnect, timeoutMs: PROBE_TIMEOUT_MS };
  for (let retryMs = FIRST_RETRY_MS; ; retryMs *= 1.5) {
    const { role } = parseSrvr(await sendFourLetterWord('srvr', request));
    if (isServingRole(role)) return env.nowMs() - sentAtMs;
    await delay(env, retryMs, signal);
  }
}

/** Starts over if this process was paused meanwhile, because its probes then made no progress. */
async function pause(env: Environment, durationMs: number, signal: AbortSignal): Promise<void> {
  const startMs = env.nowMs();
  await delay(env, durationMs, signal);
  const lateMs = env.nowMs() - startMs - durationMs;
  if (lateMs > SILENCE_LIMIT_MS / 8) await pause(env, durationMs, signal);
}
