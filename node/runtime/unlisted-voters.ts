/**
 * A server that has no line in this zoo.cfg may join as an observer. If its own zoo.cfg makes it a
 * voter, one of the two files is out of date. Its votes then do not reach the core, and it is told
 * only the list of servers, so that both sides can say what is wrong.
 */
import { configText } from '../config/config-text.ts';
import type { PeerConfig } from '../config/peer-config.ts';
import type { Log } from '../core/log-sink.ts';
import { NOTIFICATION_VERSION } from '../core/zab/election/election.ts';
import { NO_VOTE, type Notification, PeerState } from '../core/zab/election/vote.ts';
import type { ElectionPort } from '../net/peer/election-port.ts';

export class UnlistedVoters {
  private readonly config: PeerConfig;
  private readonly log: Log;
  private readonly port: ElectionPort;
  private readonly warned = new Set<number>();

  constructor(config: PeerConfig, log: Log, port: ElectionPort) {
    this.config = config;
    this.log = log;
    this.port = port;
  }

  /** True when the sender is such a voter; it has been answered then. */
  turnsAway(from: number, { state, config: text }: Notification): boolean {
    // A negative sender is an observer without a sid.
    if (from < 0 || this.config.servers.some(({ sid }) => sid === from)) return false;
    const ownLine = text.split('\n').find((line) => line.startsWith(`server.${from}=`));
    if (/:observer(;|$)/.test(ownLine ?? '')) return false;
    if (!this.warned.has(from)) {
      this.warned.add(from);
      const remedy = 'check server.N and myid on both, or end its own line with :observer';
      this.log.warn(`server ${from} wants to vote, but there is no server.${from} here; ${remedy}`);
    }
    // A real server has at least its own line.
    if (ownLine === undefined) this.port.hangUp(from);
    else if (state === PeerState.looking) this.tellList(from);
    return true;
  }

  private tellList(to: number): void {
    // An observer's notification counts in no election, and is not answered.
    this.port.send(to, {
      ...NO_VOTE,
      state: PeerState.observing,
      electionEpoch: 0,
      version: NOTIFICATION_VERSION,
      config: configText(this.config),
    });
  }
}
