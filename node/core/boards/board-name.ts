/** Resolves a board name: the host in a server line, that host's first label, or a server id. */
import { formatServers } from './domains.ts';

interface BoardIdentity {
  readonly sid: number;
  readonly host: string;
}

/** Returns a user-facing error, without a final period, if the name matches no board or several. */
export function resolveBoardName<T extends BoardIdentity>(
  name: string,
  boards: readonly T[],
): T | string {
  const normalized = name.trim().toLowerCase();
  const sidMatch = boards.find(({ sid }) => String(sid) === normalized);
  if (sidMatch !== undefined) return sidMatch;
  const exactMatches = boards.filter(({ host }) => host.toLowerCase() === normalized);
  const matches =
    exactMatches.length > 0
      ? exactMatches
      : boards.filter(({ host }) => firstLabel(host) === normalized);
  const [board, ...otherMatches] = matches;
  if (board === undefined) {
    const list = boards.map(({ sid, host }) => `${sid} (${host})`).join(', ');
    const hint = boards.length === 0 ? 'zoo.cfg has no server lines' : `the boards are ${list}`;
    return `unknown board ${name}: ${hint}`;
  }
  if (otherMatches.length === 0) return board;
  const servers = formatServers(matches.map(({ sid }) => sid));
  return `${name} is the host of ${servers}; specify the server id`;
}

/** An IP address has no first label: `10` does not name a board. */
function firstLabel(host: string): string | undefined {
  return /^[\d.]+$|:/.test(host) ? undefined : host.toLowerCase().split('.')[0];
}
