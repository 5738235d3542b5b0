/**
 * Says last words for peers that cannot say them any more: a datagram to the election port of every
 * other peer, as a peer that stops sends them itself. Only the key of the cluster makes others
 * believe it. Names were resolved before, and nothing is waited for: each millisecond is one in
 * which nobody can write.
 */

import type { PeerConfig, ServerSpec } from '../../node/config/peer-config.ts';
import { type ClusterKey, formsOf } from '../../node/core/boards/key-forms.ts';
import type { Timers } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import type { DatagramPort, Network } from '../../node/net/network.ts';
import { encodeGasp } from '../../node/net/peer/gasp-port.ts';
import { LastWords, type Names, type Run } from './last-words.ts';

export interface AnnouncerOptions {
  readonly config: Pick<PeerConfig, 'sid' | 'servers'>;
  /** Undefined: nobody can be told. */
  readonly clusterKey: ClusterKey | undefined;
  readonly network: Network;
  readonly timers: Timers;
  readonly log: Log;
}

/** A datagram may get lost; there is no time to ask for it again. */
const COPIES = 3;
const REMEDY =
  'set picket.cluster.keyFile on every board: see docs/failures.md, "Power failures"';

export class Announcer {
  private readonly options: AnnouncerOptions;
  private readonly words = new LastWords();
  private port: DatagramPort | null = null;

  constructor(options: AnnouncerOptions) {
    this.options = options;
  }

  /** Rejects when no datagram can be sent from here. */
  async start(): Promise<void> {
    const { config, clusterKey, network, log } = this.options;
    if (config.servers.length < 2) return;
    if (clusterKey === undefined) {
      log.warn(`this host can tell nobody that a peer is dead: ${REMEDY}`);
      return;
    }
    const peers = config.servers.map(addressOf);
    // It only sends.
    this.port = await network.bindDatagrams({ host: '', port: 0 }, peers, () => undefined);
  }

  /** The peer of this board, whose process is called `process`, has said these names. */
  told(process: string, names: Names): void {
    this.words.told(this.options.timers.nowMs(), process, names);
  }

  /** This process was the peer of this board, and it is gone for sure. */
  processDied(process: string, reason: string): void {
    this.announce(this.words.gone(process), reason);
  }

  /** The board of peer `sid` has just lost its power. */
  boardDied(sid: number, reason: string): void {
    const { config, timers, log } = this.options;
    const run = this.words.fell(timers.nowMs(), sid);
    this.announce(run, reason);
    if (sid === config.sid) {
      log.warn(`${reason}, says the supervisor, yet this host runs on it: see the wiring`, { sid });
    }
  }

  close(): void {
    this.port?.close();
    this.port = null;
  }

  private announce(run: Run | null, reason: string): void {
    const { config, clusterKey, timers, log } = this.options;
    if (run === null || config.servers.length < 2) return;
    if (clusterKey === undefined || this.port === null) {
      log.warn(`nobody was told that peer ${run.sid} is dead (${reason}): ${REMEDY}`);
      return;
    }
    const others = config.servers.filter(({ sid }) => sid !== run.sid);
    for (let count = 0; count < COPIES; count += 1) {
      for (const form of formsOf(clusterKey)) {
        const bytes = encodeGasp({ ...run, reason }, count, form);
        for (const server of others) this.port.send(bytes, addressOf(server));
      }
    }
    // Not before the datagrams have left: whoever reads the log may be slow.
    timers.afterTurn(() => {
      log.warn(`the others were told that peer ${run.sid} is dead: ${reason}`, { run: run.boot });
    });
  }
}

function addressOf({ host, electionPort: port }: ServerSpec): { host: string; port: number } {
  return { host, port };
}
