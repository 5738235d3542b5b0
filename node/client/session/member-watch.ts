/**
 * Keeps a session's `ServerList` up to date from the config znode. The watch is set again on each
 * connection. It is not in the `WatchRegistry`, so the application's watchers get no extra event.
 */

import type { JuteReader } from '../../common/jute/reader.ts';
import { decodeGetDataReply } from '../../common/jute/reply-decoder.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type { Request } from '../../core/request/requests.ts';
import type { HostPort } from './connect-string.ts';
import { sendFourLetterWord } from './four-letter-word.ts';
import {
  NamedServerSearch,
  type NamedServerSearchOptions,
  PROBE_TIMEOUT_MS,
} from './named-server-search.ts';

/** The membership znode, which is outside every chroot. */
export const CONFIG_PATH = '/zookeeper/config';

export interface MemberWatchOptions extends NamedServerSearchOptions {
  /** Sends a request on the current connection. */
  readonly send: (request: Request, onReply: (err: number, body: JuteReader) => void) => void;
}

export class MemberWatch {
  private readonly options: MemberWatchOptions;
  private readonly search: NamedServerSearch;
  private server: HostPort | undefined;
  private isWatching = false;
  private probes: AbortController | undefined;

  constructor(options: MemberWatchOptions) {
    this.options = options;
    this.search = new NamedServerSearch(options);
  }

  /** The named servers that are serving while the client is connected to a learned one. */
  get betterServers(): ReadonlySet<HostPort> {
    return this.search.found;
  }

  /** Call with the server after each handshake, and without one when the connection has ended. */
  setServer(server: HostPort | undefined): void {
    this.server = server;
    this.isWatching = false;
    this.probes?.abort();
    this.search.stop();
  }

  /** Call before `setServer` if the connection ends because its server is silent. */
  onSilence(): void {
    const { servers, onChange } = this.options;
    if (this.server === undefined || !servers.hasMembers) return;
    servers.setSilent(this.server, true);
    onChange(servers.ordered(this.server));
  }

  /** Reads the members and sets the watch, unless it is already set on this connection. */
  ensureWatching(): void {
    const { server } = this;
    if (server === undefined || this.isWatching) return;
    this.isWatching = true;
    this.options.send({ type: OpCode.getData, path: CONFIG_PATH, watch: true }, (err, body) => {
      // Ignore errors: an ACL may hide the config znode, and ZooKeeper 3.4 does not have it. The
      // client then keeps using the servers in the connect string.
      if (err === 0) this.updateMembers(Buffer.from(decodeGetDataReply(body).data ?? []), server);
    });
  }

  /** Call when the server has fired or removed its watches on a path. */
  onWatchGone(serverPath: string): void {
    if (serverPath !== CONFIG_PATH) return;
    this.isWatching = false;
    this.ensureWatching();
  }

  private updateMembers(data: Buffer, server: HostPort): void {
    const { servers, dial, env, onChange } = this.options;
    const hadMembers = servers.hasMembers;
    servers.updateMembers(data.toString(), server);
    if (!hadMembers && !servers.hasMembers) return;
    onChange(servers.ordered(server));
    this.search.start(server);
    this.probes?.abort();
    this.probes = new AbortController();
    for (const member of servers.unconfirmed) {
      // Use a separate signal for each probe, because Node.js warns about more than ten listeners.
      const signal = AbortSignal.any([this.probes.signal]);
      const request = { ...member, dial, env, signal, timeoutMs: PROBE_TIMEOUT_MS };
      void sendFourLetterWord('srvr', request).then((response) => {
        if (response === '' || signal.aborted) return;
        this.probes?.abort();
        servers.confirmMembers();
        onChange(servers.ordered(server));
        this.search.start(server);
      });
    }
  }
}
