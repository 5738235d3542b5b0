/**
 * Name resolution for servers, host agents, commands and the library. Lookups are independent of
 * each other, so a dead name does not delay a living one.
 */
import net from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { errorCode, fillMessage } from '../../core/system-error.ts';
import { lookUpDotLocal, type Sources } from './dot-local.ts';
import { findInHostsFile } from './hosts-file.ts';
import { LookupError, NO_DNS_RESPONSE } from './lookup-error.ts';
import { isMdnsName } from './mdns.ts';
import { lookUpInProcess, systemLookup } from './system-lookup.ts';
import { waitFor, within } from './waiting.ts';

/** Rejects with a LookupError, or with the reason of `signal`. */
export type Resolve = (host: string, signal?: AbortSignal) => Promise<readonly string[]>;

interface Entry extends Sources {
  /** Callers share it, so an unresponsive name server causes no pile-up. */
  pending?: Promise<readonly string[]> | undefined;
  lastKnown?: readonly string[];
  /** Until when a client may use `lastKnown`. Wall-clock time, which includes a laptop's sleep. */
  expiresAtMs?: number;
  lastError?: unknown;
  /** The result of `findLookupError`, which is kept for as long as it took. */
  failure?: { readonly error: LookupError; readonly untilMs: number } | undefined;
}

const NAMES_MAX = 1024;
/** How long a connection attempt waits for a lookup before it uses the last known addresses. */
const USE_LAST_KNOWN_AFTER_MS = 250;
const DNS_LIFETIME_MS = 3_600_000;
/** Short, because a board answers for its own name: without an answer, it is gone. */
const MDNS_LIFETIME_MS = 10_000;
const FIRST_PREFETCH_MS = 250;
/** Enough for the C library to reach its third DNS server. */
const LOOKUP_TIMEOUT_MS = 12_000;

const entries = new Map<string, Entry>();

/** The current addresses of a name, in the system's order. An IP address resolves to itself. */
export const lookUp: Resolve = (host, signal) => waitFor(refresh(host), signal);

/**
 * For connections between servers, which check each other's id. Any slow or failed lookup gives way
 * to the last known addresses, because an election must not depend on a name service.
 */
export const lookUpPeer: Resolve = async (host, signal) => {
  const lastKnown = entries.get(host)?.lastKnown;
  if (lastKnown === undefined) return await lookUp(host, signal);
  const current = within(USE_LAST_KNOWN_AFTER_MS, refresh(host)).catch(() => undefined);
  return (await waitFor(current, signal)) ?? lastKnown;
};

/**
 * For connections that may send a login. DHCP can give an address to another host, so the last
 * known ones serve only for a while, and never for a name that is known to be gone. A board is
 * tried over IPv4 first: a closed ensemble knows a client by its address, and IPv6 ones rotate.
 */
export const lookUpService: Resolve = async (host, signal) => {
  const addresses = await waitFor(refreshOrReuse(host), signal);
  return isMdnsName(host) ? addresses.toSorted((a, b) => net.isIP(a) - net.isIP(b)) : addresses;
};

/**
 * Why `host` has no address, if it has none. Call it before starting a short timeout for a server,
 * so that a slow lookup is not mistaken for a dead server.
 */
export async function findLookupError(
  host: string,
  signal?: AbortSignal,
): Promise<LookupError | undefined> {
  if (isLiteral(host)) return undefined;
  const { failure } = entries.get(host) ?? {};
  // The steps of a command must not each wait for the same dead name.
  if (failure && performance.now() < failure.untilMs) return failure.error;
  const startMs = performance.now();
  const result = within(LOOKUP_TIMEOUT_MS, refreshOrReuse(host)).then(
    (found) => (found ? undefined : new LookupError(host, 'EAI_AGAIN', NO_DNS_RESPONSE)),
    (error: LookupError) => error,
  );
  const error = await waitFor(result, signal).catch(() => undefined);
  const [entry, nowMs] = [entries.get(host), performance.now()];
  if (entry) entry.failure = error && { error, untilMs: nowMs + (nowMs - startMs) };
  return error;
}

/** Does not wait. For a new name, it starts a lookup, whose result a later call returns. */
export function lastKnownAddresses(host: string): readonly string[] {
  if (net.isIP(host) !== 0) return [host];
  if (!entries.has(host)) refresh(host).catch(() => undefined);
  return entries.get(host)?.lastKnown ?? [];
}

/** For an attempt that has timed out: the error, if it was still waiting for an address. */
export function explainPendingLookup(name: string): LookupError | undefined {
  const { pending, lastError, expiresAtMs = 0 } = entries.get(name) ?? {};
  if (pending === undefined || Date.now() < expiresAtMs) return undefined;
  if (lastError instanceof LookupError) return lastError;
  return new LookupError(name, 'EAI_AGAIN', 'the lookup has not finished');
}

/**
 * Looks up the names now and then until `signal` aborts, so that their addresses are known if the
 * DNS server fails along with the server in use. A short command has ended before the first time.
 */
export async function keepResolved(names: () => string[], signal: AbortSignal): Promise<void> {
  for (let waitMs = FIRST_PREFETCH_MS; ; waitMs = Math.min(8 * waitMs, DNS_LIFETIME_MS / 4)) {
    await delay(waitMs, undefined, { signal, ref: false }).catch(() => undefined);
    if (signal.aborted) return;
    for (const name of names()) if (!isLiteral(name)) refresh(name).catch(() => undefined);
  }
}

/** Like `net.connect`. */
export function connectTcp(options: net.TcpNetConnectOpts, resolve?: Resolve): net.Socket {
  const socket = withResolver((lookup) => net.connect({ ...options, lookup }), resolve);
  return socket.on('error', fillMessage);
}

/** Supplies the `lookup` option of a socket or an HTTP request, whose `close` ends the wait. */
export function withResolver<T extends { once(event: 'close', listener: () => void): T }>(
  open: (lookup: net.LookupFunction) => T,
  resolve: Resolve = lookUpService,
): T {
  let closed: AbortController | undefined;
  const lookup: net.LookupFunction = (name, { all }, callback) => {
    closed = new AbortController();
    const { signal } = closed;
    resolve(name, signal).then(
      (addresses) => {
        const found = addresses.map((address) => ({ address, family: net.isIP(address) }));
        if (all) callback(null, found);
        else callback(null, found[0]?.address ?? '', found[0]?.family);
      },
      (error: Error) => signal.aborted || callback(error, []),
    );
  };
  return open(lookup).once('close', () => closed?.abort());
}

async function refreshOrReuse(name: string): Promise<readonly string[]> {
  const { lastKnown, expiresAtMs = 0 } = entries.get(name) ?? {};
  if (lastKnown === undefined || Date.now() >= expiresAtMs) return await refresh(name);
  try {
    return (await within(USE_LAST_KNOWN_AFTER_MS, refresh(name))) ?? lastKnown;
  } catch (error) {
    if (errorCode(error) === 'ENOTFOUND') throw error;
    return lastKnown;
  }
}

function refresh(name: string): Promise<readonly string[]> {
  if (net.isIP(name) !== 0) return Promise.resolve([name]);
  const entry = entries.get(name) ?? {};
  // A map keeps its order of insertion, so the first name is the least recently used.
  entries.delete(name);
  entries.set(name, entry);
  const [oldest = ''] = entries.keys();
  if (entries.size > NAMES_MAX) entries.delete(oldest);
  entry.pending ??= update(name, entry);
  return entry.pending;
}

async function update(name: string, entry: Entry): Promise<readonly string[]> {
  try {
    const found = await query(name, entry);
    entry.failure = undefined;
    entry.lastError = undefined;
    const [addresses, isMdns] = [[...new Set(found)], found === entry.mdns];
    // A board's further addresses may be floating ones, which move on when it fails.
    entry.lastKnown = isMdns ? addresses.slice(0, 1) : addresses;
    entry.expiresAtMs = Date.now() + (isMdns ? MDNS_LIFETIME_MS : DNS_LIFETIME_MS);
    return addresses;
  } catch (error) {
    entry.lastError = error;
    if (errorCode(error) === 'ENOTFOUND') entry.expiresAtMs = 0;
    throw error;
  } finally {
    entry.pending = undefined;
  }
}

async function query(name: string, sources: Sources): Promise<readonly string[]> {
  if (isLiteral(name) || (await findInHostsFile(name)).length > 0)
    return await systemLookup(name, lookUpInProcess);
  return await (isMdnsName(name) ? lookUpDotLocal(name, sources) : systemLookup(name));
}

function isLiteral(host: string): boolean {
  return host === 'localhost' || net.isIP(host) !== 0;
}
