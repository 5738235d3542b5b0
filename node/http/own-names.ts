/**
 * Refuses requests that a page of another site makes through its visitor's browser. Such a request
 * has a foreign `Origin`, or, if the site has pointed its own name at this board (DNS rebinding), a
 * foreign `Host`.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import type { Exchange } from './exchange.ts';
import { HttpError } from './http-error.ts';

export class OwnNames {
  private readonly known: ReadonlySet<string>;
  private readonly listed: ReadonlySet<string>;

  /** `boards`: the names of this board and of the other servers; `listed`: picket.http.names. */
  constructor(boards: readonly string[], listed: readonly string[]) {
    const names = boards.filter((name) => isIP(name) === 0).map(nameOf);
    this.listed = new Set(listed.map(nameOf));
    this.known = new Set(['localhost', ...names, ...names.map(registryName), ...this.listed]);
  }

  /** Throws 421 or 403. Where `isForPrograms`, only browsers need a known host name. */
  check({ request: { headers }, source }: Exchange, isForPrograms: boolean): void {
    const hosts = hostsOf(headers);
    if (!isForPrograms || isBrowser(headers)) {
      // Rebinding needs a name, so any address is safe.
      const name = hosts.map(nameOf).find((it) => !this.known.has(it) && isIP(it) === 0);
      if (name !== undefined) {
        const remedy = 'use its address, or add the name to picket.http.names in zoo.cfg';
        throw new HttpError(421, `This peer is not known as ${name}; ${remedy}.`);
      }
    }
    if (this.isForeign(headers, hosts, source.isProxied)) {
      const remedy = source.isProxied ? '; a proxy has to pass the Host header on' : '';
      throw new HttpError(403, `A page of another origin may not call this peer${remedy}.`);
    }
  }

  private isForeign(headers: IncomingHttpHeaders, hosts: string[], isProxied: boolean): boolean {
    // Images and scripts are fetched without an Origin. A link from another site may be followed.
    const site = headers['sec-fetch-site'];
    const isFromElsewhere = site === 'cross-site' || site === 'same-site';
    if (isFromElsewhere && headers['sec-fetch-mode'] !== 'navigate') return true;
    if (headers.origin === undefined) return false;
    const origin = /^https?:\/\/(.+)$/.exec(headers.origin.toLowerCase())?.[1];
    if (origin === undefined) return true;
    if (hosts.includes(origin)) return false;
    // A proxy may drop the port from Host, or put this board's address there.
    const name = nameOf(origin);
    return !(isProxied && (hosts.includes(name) || this.listed.has(name)));
  }
}

/** `Host`, and the hosts that proxies were asked for, with their ports. */
function hostsOf({ host, 'x-forwarded-host': forwarded }: IncomingHttpHeaders): string[] {
  const hosts = forwarded === undefined ? [] : String(forwarded).split(',');
  if (host !== undefined) hosts.push(host);
  return hosts.map((it) => it.trim().toLowerCase());
}

/** A script can change or empty one of these headers, but browsers send both by themselves. */
function isBrowser(headers: IncomingHttpHeaders): boolean {
  if ((headers['user-agent'] ?? '').startsWith('Mozilla/')) return true;
  // Node's fetch sends a language too. It sends the first of these two headers alone, a browser
  // sends both or neither, and no script can set them.
  const isNodesFetch = 'sec-fetch-mode' in headers && !('sec-fetch-site' in headers);
  return 'accept-language' in headers && !isNodesFetch;
}

/** Without port, brackets and final dot. */
function nameOf(host: string): string {
  const name = host.toLowerCase().replace(/:\d{0,5}$/, '');
  return name.replace(/^\[(.*)\]$/, '$1').replace(/\.$/, '');
}

/** `isos` in the domain of a board, but not directly below a public top-level domain. */
function registryName(board: string): string {
  const isPublic = /^[^.]+\.(?!(local|lan|home|internal)$)[^.]+$/.test(board);
  return isPublic ? `isos.${board}` : board.replace(/^[^.]+/, 'isos');
}
