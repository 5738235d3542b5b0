/**
 * Detects a board that no longer has the name in its server line, because its host name has changed
 * or Avahi has resolved a name conflict. The server logs it, and commands use the same texts.
 */
import net from 'node:net';
import os from 'node:os';
import { helpCommand } from '../../common/formats/command-text.ts';
import { shellQuote } from '../../common/formats/shell-quote.ts';
import { findInHostsFile } from '../../common/names/hosts-file.ts';
import { listInterfaces } from '../../common/names/interfaces.ts';
import { isMdnsName, queryMdnsName } from '../../common/names/mdns.ts';
import type { Log } from '../../core/log-sink.ts';
import { findServer } from '../../core/zab/membership/configuration.ts';
import type { ServerSpec } from '../../core/zab/membership/server-line.ts';
import { probePort } from '../ensemble/probe-port.ts';
import { isLoopback, systemResolver } from '../net/names.ts';
import type { IdConflict } from '../net/peer/election-identity.ts';
import type { PeerRuntime } from '../runtime/peer-runtime.ts';

export interface Diagnosis {
  readonly text: string;
  /** May end with a command, so no period may follow it. */
  readonly remedy: string;
}

export interface Rename {
  readonly sid: number;
  /** As in the server line. */
  readonly host: string;
  /** The name that the board has now. */
  readonly name: string;
  /** The system's host name, without a domain. */
  readonly hostName: string;
  /** The other machine that `host` leads to, if any. */
  readonly holder?: { readonly address: string; readonly runsServer: boolean };
}

const QUERY_TIMEOUT_MS = 1000;
const CHECK_INTERVAL_MS = 5000;
/** A serving board keeps its connections after a rename, so there is less of a hurry. */
const SERVING_CHECK_TICKS = 12;
const RESTART_AVAHI = 'sudo systemctl restart avahi-daemon';

/** Null unless this board has another name, and the old one no longer leads others to it. */
export async function findOwnRename(server: ServerSpec): Promise<Rename | null> {
  const host = server.host.toLowerCase().replace(/\.$/, '');
  if (net.isIP(host) !== 0 || !host.includes('.')) return null;
  // A name that /etc/hosts gives an address does not depend on what the board calls itself.
  if (!(await findInHostsFile(host)).every(isLoopback)) return null;
  const hostName = labelOf(os.hostname());
  const announced = isMdnsName(host) ? await queryOwnNames() : [];
  const [name = host.replace(/^[^.]*/, hostName)] = announced;
  if (name === host || announced.includes(host)) return null;
  const addresses = await lookUpRemote(host);
  if (await hasOwn(addresses)) return null;
  if (announced.length === 0 && (addresses.length > 0 || !(await hasOwn(await lookUpRemote(name)))))
    return null;
  const [address] = addresses;
  const rename = { sid: server.sid, host, name, hostName };
  if (address === undefined) return rename;
  const runsServer = (await probePort({ host: address, port: server.electionPort })) === 'open';
  return { ...rename, holder: { address, runsServer } };
}

export function hasNewHostName({ host, name, hostName }: Rename): boolean {
  return hostName !== labelOf(host) && stemOf(hostName) === stemOf(name);
}

export function explainOwnRename(rename: Rename): Diagnosis {
  const { sid, host, name, holder } = rename;
  const label = shellQuote(labelOf(host));
  const taken = holder ? `, and ${host} is another machine, ${holder.address}` : '';
  const explain = (cause: string, command: string, ...notes: string[]): Diagnosis => ({
    text: `server ${sid} has the name ${host}, but ${cause} to ${name}${taken}`,
    remedy: [
      ...(holder?.runsServer
        ? ['that machine runs a server: if one disk is a clone, run picket leave --local on it']
        : notes),
      `to restore the name, ${holder ? `rename or disconnect ${holder.address}, then ` : ''}` +
        `run: ${command}`,
    ].join('; '),
  });
  if (hasNewHostName(rename)) {
    const announce = isMdnsName(host) ? RESTART_AVAHI : 'sudo reboot';
    return explain(
      'a new host name has renamed this board',
      `sudo hostnamectl set-hostname ${label} && ${announce}`,
      'to keep the new name, or if this disk is a copy, ' +
        `see ${helpCommand('troubleshooting#a-board-was-renamed')}`,
    );
  }
  if (stemOf(name) === stemOf(host))
    return explain('after a name conflict, Avahi has renamed this board', RESTART_AVAHI);
  const note = `if avahi-daemon.conf sets host-name, change it to ${label}`;
  return explain('Avahi has renamed this board', RESTART_AVAHI, note);
}

/** `address` is where a server with the id of `server` has been seen. */
export async function findPeerRename(
  { sid, host }: ServerSpec,
  address: string,
): Promise<Diagnosis | null> {
  if (!isMdnsName(host) || !net.isIPv4(address)) return null;
  if ((await findInHostsFile(host)).length > 0) return null;
  // The query accepts only letters, digits, hyphens and underscores, so the name is safe to print.
  const name = await queryMdnsName(address, QUERY_TIMEOUT_MS);
  if (name === null || labelOf(name) === labelOf(host)) return null;
  if ((await lookUpRemote(host)).includes(address)) return null;
  return {
    text: `server ${sid} has the name ${host}, but its board, ${address}, was renamed to ${name}`,
    remedy: `run picket doctor on ${name}, which prints the command that restores the name`,
  };
}

/** The addresses of callers with the id `sid` whose configured address does not respond. */
export function listCallers(conflicts: readonly IdConflict[], sid: number): string[] {
  const callers = conflicts.filter((it) => it.sid === sid && !it.isDuplicate);
  return callers.map(({ from }) => from.replace(/:\d+$/, ''));
}

/** Logs each rename once. Returns a function that stops it. */
export function monitorRenames(runtime: PeerRuntime, log: Log): () => void {
  const { config } = runtime;
  if (config.mode === 'standalone') return () => undefined;
  const logged = new Map<number, string | undefined>();
  const report = (sid: number, found: Diagnosis | null): void => {
    if (found && logged.get(sid) !== found.text) log.warn(`${found.text}; ${found.remedy}`);
    logged.set(sid, found?.text);
  };
  let ticks = 0;
  const check = async (): Promise<void> => {
    const own = findServer(config, config.sid);
    const isDue = ticks++ % SERVING_CHECK_TICKS === 0 && isMdnsName(own?.host ?? '');
    if (own !== undefined && (isDue || runtime.waitReason !== null)) {
      const rename = await findOwnRename(own);
      report(own.sid, rename && explainOwnRename(rename));
    }
    for (const server of config.servers) {
      const [caller] = listCallers(runtime.idConflicts, server.sid);
      if (server !== own) report(server.sid, caller ? await findPeerRename(server, caller) : null);
    }
    if (!isStopped) timer.refresh();
  };
  let isStopped = false;
  const timer = setTimeout(check, CHECK_INTERVAL_MS).unref();
  return () => {
    isStopped = true;
    clearTimeout(timer);
  };
}

async function queryOwnNames(): Promise<string[]> {
  const own = listInterfaces().filter(({ family }) => family === 'IPv4');
  const names = await Promise.all(own.map((it) => queryMdnsName(it.address, QUERY_TIMEOUT_MS)));
  return names.flatMap((it) => it?.toLowerCase() ?? []);
}

/** Debian's 127.0.1.1 says nothing about where the name leads other boards. */
async function lookUpRemote(host: string): Promise<string[]> {
  return (await systemResolver.lookUp(host).catch(() => [])).filter((it) => !isLoopback(it));
}

async function hasOwn(addresses: readonly string[]): Promise<boolean> {
  return (await Promise.all(addresses.map(systemResolver.isOwn))).includes(true);
}

export function labelOf(name: string): string {
  return name.toLowerCase().replace(/\..*/, '');
}

/** After a conflict, Avahi appends -2, or increments the number that a name ends with. */
function stemOf(name: string): string {
  return labelOf(name).replace(/-\d+$/, '');
}
