/**
 * What a server reports about its process and load, for the web UI. It travels with the board
 * reports. No server logic depends on it.
 */
import { BRIDGE_STATES, type BridgeReport, parseRetained } from '../bridge-report.ts';

/** Rates and the latency cover the last few seconds, and only this server's clients. */
export interface ServerLoad {
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  /** The mean time from a write's arrival to its reply; null if there were no writes. */
  readonly writeLatencyMs: number | null;
}

export interface ServerStats extends ServerLoad {
  readonly version: string;
  readonly uptimeMs: number;
  /** Open client connections. A status query has no session, and is not a client. */
  readonly clients: number;
  /** The resident set of the process. */
  readonly memoryBytes: number;
  /** Null if the web UI is off. The host is a loopback address if the UI is local only. */
  readonly webUiUrl: string | null;
  /** Null without an MQTT bridge. */
  readonly mqtt: Pick<BridgeReport, 'state' | 'reason' | 'lag' | 'retained'> | null;
}

const VERSION_CHARS_MAX = 40;
const REASON_CHARS_MAX = 300;
/** The URL becomes a link, so it may name only a host and a port. */
const WEB_UI_URL = /^https?:\/\/([\w.-]{1,253}|\[[\da-f:.]{2,45}\]):\d{1,5}\/$/i;

/**
 * Null if the report has no statistics. `fields` is untrusted and may come from a later version.
 */
export function parseServerStats(fields: unknown): ServerStats | null {
  const { version, webUiUrl, mqtt, ...numbers } = toRecord(fields);
  if (typeof version !== 'string') return null;
  const read = (name: keyof ServerStats): number | null => toAmount(numbers[name]);
  return {
    version: version.slice(0, VERSION_CHARS_MAX),
    uptimeMs: read('uptimeMs') ?? 0,
    readsPerSecond: read('readsPerSecond') ?? 0,
    writesPerSecond: read('writesPerSecond') ?? 0,
    writeLatencyMs: read('writeLatencyMs'),
    clients: read('clients') ?? 0,
    memoryBytes: read('memoryBytes') ?? 0,
    webUiUrl: typeof webUiUrl === 'string' && WEB_UI_URL.test(webUiUrl) ? webUiUrl : null,
    mqtt: parseBridge(mqtt),
  };
}

function parseBridge(fields: unknown): ServerStats['mqtt'] {
  const { state: name, reason, lag, retained } = toRecord(fields);
  const state = BRIDGE_STATES.find((candidate) => candidate === name);
  if (state === undefined) return null;
  const shorten = (text: string): string => text.slice(0, REASON_CHARS_MAX);
  const text = typeof reason === 'string' ? shorten(reason) : '';
  return { state, reason: text, lag: toAmount(lag), ...parseRetained(retained, shorten) };
}

function toRecord(fields: unknown): Partial<Record<string, unknown>> {
  return typeof fields === 'object' && fields !== null ? { ...fields } : {};
}

function toAmount(value: unknown): number | null {
  return typeof value === 'number' && Number.isFinite(value) && value >= 0 ? value : null;
}
