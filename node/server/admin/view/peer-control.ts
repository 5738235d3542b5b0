/** The operations that four-letter words perform on a running server. */
import type { DigestEntry } from '../../../core/tree/digest/digest-log.ts';
import type { PeerRuntime } from '../../runtime/peer-runtime.ts';
import type { ServerControl } from './view-types.ts';

/** ZooKeeper's default: client requests, server packets, sessions and warnings. */
const TRACE_MASK_DEFAULT = 306n;

export class PeerControl implements ServerControl {
  traceMask = TRACE_MASK_DEFAULT;
  private readonly runtime: PeerRuntime;

  constructor(runtime: PeerRuntime) {
    this.runtime = runtime;
  }

  resetConnections(): void {
    for (const { stats } of this.runtime.clientPort.connections) stats.reset();
  }

  resetStatistics(): void {
    const { clients, clientPort, metrics, leaderService } = this.runtime;
    clients.latency.reset();
    clients.responseBytes.reset();
    clientPort.stats.reset();
    metrics.reset();
    leaderService?.proposalBytes.reset();
  }

  digests(): readonly DigestEntry[] {
    const { digests, tree } = this.runtime.replica;
    const { checkpoints } = digests;
    if (checkpoints.at(-1)?.zxid === tree.lastZxid) return checkpoints;
    return [...checkpoints, { zxid: tree.lastZxid, digest: tree.digest.text }];
  }
}
