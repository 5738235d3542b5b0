/** Parses the response to `srvr`, which all versions of ZooKeeper and Picket support. */
import type { BoardRole } from '../../core/boards/board-report.ts';
import type { Zxid } from '../../core/zxid.ts';

type Role = Exclude<BoardRole, 'waiting' | 'offline'>;

export interface Software {
  readonly product: 'Picket' | 'Apache ZooKeeper';
  readonly version: string;
}

export interface SrvrResponse {
  /** `refused`: `srvr` is not in the whitelist. `unknown`: no response, or another program's. */
  readonly kind: 'report' | 'notServing' | 'refused' | 'unknown';
  readonly software: Software | undefined;
  /** leader, follower, observer, standalone or read-only; undefined if not serving. */
  readonly mode: string | undefined;
  readonly role: Role | null;
  /** The last applied transaction; 0 if not serving. */
  readonly zxid: Zxid;
  /** Why a Picket server is not serving. */
  readonly reason: string | undefined;
}

const ROLES_BY_MODE = new Map<string | undefined, Role>([
  ['leader', 'leading'],
  ['standalone', 'leading'],
  ['follower', 'following'],
  ['observer', 'observing'],
  ['read-only', 'looking'],
]);

export function parseSrvr(text: string): SrvrResponse {
  const software = parseSoftware(/^Zookeeper version: (.*)/.exec(text)?.[1] ?? '');
  const kind = software === undefined ? kindOfMessage(text) : 'report';
  const mode = /^Mode: (\S+)$/m.exec(text)?.[1];
  return {
    kind,
    software,
    mode,
    role: kind === 'notServing' ? 'looking' : (ROLES_BY_MODE.get(mode) ?? null),
    zxid: Number(/^Zxid: (0x[0-9a-f]+)$/m.exec(text)?.[1] ?? 0),
    reason: /^Reason: (.+)$/m.exec(text)?.[1],
  };
}

/** Parses the version string of `srvr` and `brds`, such as `3.9.5-picket-X.Y.Z, built on …`. */
export function parseSoftware(text: string): Software | undefined {
  const [, zookeeper, picket] = /^([\w.]{1,16})(?:-picket-([\w.-]+))?/.exec(text) ?? [];
  if (picket !== undefined) return { product: 'Picket', version: picket };
  return zookeeper === undefined ? undefined : { product: 'Apache ZooKeeper', version: zookeeper };
}

function kindOfMessage(text: string): SrvrResponse['kind'] {
  if (/^.*not currently serving requests/.test(text)) return 'notServing';
  return /^.*srvr is not executed because/.test(text) ? 'refused' : 'unknown';
}
