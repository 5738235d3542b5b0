/** The options of a client, and those of a create. */
import type { AclList } from '../core/tree/acl/acl.ts';
import type { SessionEvent } from './client-session.ts';
import type { Dial } from './transport.ts';
import type { Watcher } from './watch-registry.ts';

export interface ZooKeeperClientOptions {
  /** `host:port,host:port/chroot`; see `parseConnectString`. */
  readonly connectString: string;
  /** The session timeout that the client asks for; the server may grant another. Default 30 000. */
  readonly sessionTimeoutMs?: number;
  /**
   * Also accept a server that has lost its quorum and only serves reads. It refuses writes with
   * NotReadOnly, and the client moves to a server that takes writes as soon as it finds one.
   */
  readonly canBeReadOnly?: boolean;
  /** Called at every change of the session's state. */
  readonly onState?: (event: SessionEvent) => void;
  /**
   * Called when a server could not be reached or refused the session; the client then tries the
   * next one.
   */
  readonly onConnectFailure?: (server: string, reason: Error) => void;
  /** The default watcher: called for watches that were set with `true`. */
  readonly onWatch?: Watcher;
  /** Connects to a server; over TCP unless given. */
  readonly dial?: Dial;
  /** The order in which servers are tried; random unless given. */
  readonly shuffle?: <T>(hosts: readonly T[]) => readonly T[];
}

export interface CreateOptions {
  /** A `CreateMode`; persistent unless given. */
  readonly flags?: number;
  /** Open to everybody unless given. */
  readonly acl?: AclList;
  /** For the two modes with a time to live. */
  readonly ttlMs?: number;
}

export const SESSION_TIMEOUT_MS_DEFAULT = 30_000;

/** The default `shuffle`, by Fisher and Yates. */
export function shuffled<T>(items: readonly T[]): T[] {
  const out = [...items];
  for (let i = out.length - 1; i > 0; i -= 1) {
    const j = Math.floor(Math.random() * (i + 1));
    const [a, b] = [out[i], out[j]];
    if (a !== undefined && b !== undefined) [out[i], out[j]] = [b, a];
  }
  return out;
}
