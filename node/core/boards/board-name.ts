/** Resolves a board name: the host in a server line, that host's first label, or a server id. */
import { serversText } from './domains.ts';

interface Named {
  readonly sid: number;
  readonly host: string;
}

/** Returns a user-facing error, without a final period, if the name matches no board or several. */
export function boardNamed<T extends Named>(name: string, boards: readonly T[]): T | string {
  const wanted = name.trim().toLowerCase();
  const numbered = boards.find(({ sid }) => String(sid) === wanted);
  if (numbered !== undefined) return numbered;
  const whole = boards.filter(({ host }) => host.toLowerCase() === wanted);
  const found = whole.length > 0 ? whole : boards.filter(({ host }) => firstPart(host) === wanted);
  const [board, ...more] = found;
  if (board === undefined) {
    const list = boards.map(({ sid, host }) => `${sid} (${host})`).join(', ');
    const known = boards.length === 0 ? 'zoo.cfg has no server lines' : `the boards are ${list}`;
    return `unknown board ${name}: ${known}`;
  }
  if (more.length === 0) return board;
  const servers = serversText(found.map(({ sid }) => sid));
  return `${name} is the host of ${servers}; specify the server id`;
}

/** An IP address has no first label: `10` does not name a board. */
function firstPart(host: string): string | undefined {
  return /^[\d.]+$|:/.test(host) ? undefined : host.toLowerCase().split('.')[0];
}
