/** Rejects browser requests with a foreign `Origin`, or an unknown `Host` (DNS rebinding). */
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import type { Exchange } from './exchange.ts';
import { HttpError } from './http-error.ts';
import { isCrossSite, type Source } from './source.ts';

export class OriginGuard {
  private readonly serverHosts: () => readonly string[];
  private readonly configuredNames: ReadonlySet<string>;

  /** `serverHosts` lists all current servers; `configuredNames` is picket.http.names. */
  constructor(serverHosts: () => readonly string[], configuredNames: readonly string[]) {
    this.serverHosts = serverHosts;
    this.configuredNames = new Set(configuredNames.map(normalizeHost));
  }

  /** Throws 421 or 403. If `isApiPath`, the host name is checked only for browser requests. */
  check({ request: { headers }, source }: Exchange, isApiPath: boolean): void {
    const hosts = parseHosts(headers);
    if (!isApiPath || isBrowser(headers)) {
      // DNS rebinding needs a host name, so any IP address is safe.
      const name = hosts
        .map(normalizeHost)
        .find((it) => isIP(it) === 0 && !this.isKnown(it) && !source.tls?.isOwnName(it));
      if (name !== undefined) {
        const remedy =
          "use the server's IP address, or add the name to picket.http.names in zoo.cfg";
        throw new HttpError(421, `Unknown host name ${name}; ${remedy}.`);
      }
    }
    if (this.isForeign(headers, hosts, source)) {
      const remedy = source.isProxied ? '; the proxy must forward the Host header' : '';
      throw new HttpError(403, `Cross-origin requests are not allowed${remedy}.`);
    }
  }

  private isKnown(name: string): boolean {
    if (name === 'localhost' || this.configuredNames.has(name)) return true;
    return this.serverHosts()
      .filter((host) => isIP(host) === 0)
      .map(normalizeHost)
      .some((host) => name === host || name === registryName(host));
  }

  private isForeign(
    headers: IncomingHttpHeaders,
    hosts: string[],
    { isProxied, tls }: Source,
  ): boolean {
    // Image and script requests have no Origin header, so check Sec-Fetch-Site too. A navigation is
    // allowed, so that links from other sites work.
    if (isCrossSite(headers) && headers['sec-fetch-mode'] !== 'navigate') return true;
    if (headers.origin === undefined) return false;
    const [, scheme, origin] = /^(https?):\/\/(.+)$/.exec(headers.origin.toLowerCase()) ?? [];
    if (origin === undefined) return true;
    // On HTTPS, reject an http:// origin: anyone on the network can forge a page with that origin.
    if (scheme === 'http' && tls !== null && !isProxied) return true;
    if (hosts.includes(origin)) return false;
    // A proxy may strip the port from Host, or replace it with this board's address.
    const name = normalizeHost(origin);
    return !(isProxied && (hosts.includes(name) || this.configuredNames.has(name)));
  }
}

/** The `Host` and `X-Forwarded-Host` values, including ports. */
function parseHosts({ host, 'x-forwarded-host': forwarded }: IncomingHttpHeaders): string[] {
  const hosts = forwarded === undefined ? [] : String(forwarded).split(',');
  if (host !== undefined) hosts.push(host);
  return hosts.map((it) => it.trim().toLowerCase());
}

/** Checks both User-Agent and Accept-Language, because a script may override the former. */
function isBrowser(headers: IncomingHttpHeaders): boolean {
  if ((headers['user-agent'] ?? '').startsWith('Mozilla/')) return true;
  // Node's fetch also sends Accept-Language. It sends Sec-Fetch-Mode without Sec-Fetch-Site,
  // whereas browsers send both or neither, and scripts cannot set them.
  const isNodeFetch = 'sec-fetch-mode' in headers && !('sec-fetch-site' in headers);
  return 'accept-language' in headers && !isNodeFetch;
}

/** Strips the port, brackets and trailing dot. */
function normalizeHost(host: string): string {
  const name = host.toLowerCase().replace(/:\d{0,5}$/, '');
  return name.replace(/^\[(.*)\]$/, '$1').replace(/\.$/, '');
}

/**
 * The service registry's host name: `pi1.lan` becomes `isos.lan`. For a public name such as
 * `example.com` it is `isos.example.com`, because `isos.com` belongs to someone else.
 */
function registryName(host: string): string {
  const isPublic = /^[^.]+\.(?!(local|lan|home|internal)$)[^.]+$/.test(host);
  return isPublic ? `isos.${host}` : host.replace(/^[^.]+/, 'isos');
}
