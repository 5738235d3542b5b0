/** The public types of `picket-zk/testing`. */
import type { Client, Closeable, ConnectOptions } from '../library/api.ts';

export interface EnsembleOptions {
  /** The number of servers, from 1 to 7. Default: 3. Server ids start at 1. */
  readonly servers?: number | undefined;
  /** Additional lines for every server's zoo.cfg. */
  readonly config?: readonly string[] | undefined;
}

export interface TestClientOptions extends ConnectOptions {
  /** Default: 4,000. */
  readonly sessionTimeoutMs?: number | undefined;
  /** The client's root, which is created if necessary. It lets tests share an ensemble. */
  readonly chroot?: string | undefined;
}

/** `close` closes the clients created by `connect`, kills the servers and deletes their files. */
export interface TestEnsemble extends Closeable {
  /** For clients not created by `connect`. `cut` and `expire` do not work on such clients. */
  readonly connectString: string;
  /** Connects a client through a proxy of its own. */
  connect(options?: TestClientOptions): Promise<Client>;
  /** Silently stops the client's traffic in both directions, like a pulled cable. */
  cut(client: Client): void;
  /** Undoes `cut`. Resolves when the client reaches a server again. */
  restore(client: Client): Promise<void>;
  /** Cuts the client off until its session has expired. Resolves when it has a new session. */
  expire(client: Client): Promise<void>;
  /** Waits until there is a leader, and resolves to its id. */
  leader(): Promise<number>;
  /** Resolves to the id of the killed server. */
  killLeader(): Promise<number>;
  /** Sends SIGKILL, and resolves when the process has exited. */
  kill(id: number): Promise<void>;
  /** Starts a server again with its data, after killing it if it is running. */
  restart(id: number): Promise<void>;
  /** Everything that the server has logged. */
  log(id: number): string;
}
