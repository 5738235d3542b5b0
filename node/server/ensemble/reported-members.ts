/** The members of an ensemble, according to one server's `brds` response. */

import type { Endpoint } from '../../client/session/transport.ts';
import type { ServerSpec } from '../../common/config/peer-config.ts';
import type { BoardView } from '../../core/boards/board-report.ts';
import type { Domains } from '../../core/boards/domains.ts';
import { clientAddressOf, isLoopbackHost } from '../../core/zab/membership/client-address.ts';
import { parseServerLine } from '../../core/zab/membership/server-line.ts';
import type { BrdsResponse } from '../admin/words/boards.ts';

/** A server's configuration version; 0 before the first reconfiguration. */
export function versionOf({ reconfigured }: Pick<BrdsResponse, 'reconfigured'>): number {
  return Number.parseInt(reconfigured?.version ?? '0', 16);
}

export function serversOf(settings: BrdsResponse['settings']): ServerSpec[] {
  return Object.entries(settings).flatMap(([key, line]) => {
    const [, sid] = /^server\.(\d+)$/.exec(key) ?? [];
    const parsed = sid === undefined ? '' : parseServerLine(Number(sid), line);
    return typeof parsed === 'string' ? [] : [parsed.server];
  });
}

/** With automatic voters, a board's failure domains may be only in its own zoo.cfg. */
export function reportedDomains(boards: readonly Pick<BoardView, 'sid' | 'domains'>[]): Domains {
  return new Map(boards.map(({ sid, domains = {} }) => [sid, new Map(Object.entries(domains))]));
}

/**
 * A member's client address, with the TLS settings and logins of `server`, whose port is also the
 * default. `view` is the response of `server`: no `server.N` line has the secure port.
 */
export function endpointOf(
  member: Pick<BoardView, 'sid' | 'host'> & Parameters<typeof clientAddressOf>[0],
  view: BrdsResponse | undefined,
  server: Endpoint,
  isRemote?: boolean,
): Endpoint {
  const [reported, asked] = [member.sid, view?.askedSid].map((sid) =>
    view?.boards.find((it) => it.sid === sid),
  );
  const hasPortUnification = asked?.clientPort === server.port;
  if (server.isSecure && !hasPortUnification)
    return { ...server, host: member.host, port: reported?.secureClientPort ?? server.port };
  // A member with the same host as the queried server is wherever that server is.
  const seemsRemote =
    asked !== undefined && !isLoopbackHost(member.host === asked.host ? server.host : member.host);
  return { ...server, ...clientAddressOf(member, server.port, isRemote ?? seemsRemote) };
}

export function isStandalone(view: BrdsResponse | undefined): boolean {
  return view !== undefined && serversOf(view.settings).length === 0;
}
