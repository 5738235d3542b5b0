/**
 * A server that is not listed in the local zoo.cfg may join as an observer. If its own zoo.cfg
 * makes it a voter, one of the two files is outdated. Its votes are then dropped, and it is sent
 * only the server list, so that both sides can report the mismatch. If its data belongs to another
 * ensemble, for example after `picket recover`, its votes reach the Zab core, which refuses it and
 * sends the reason.
 */
import { configText } from '../../common/config/config-text.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import type { Log } from '../../core/log-sink.ts';
import { NOTIFICATION_VERSION } from '../../core/zab/election/election.ts';
import { NO_VOTE, type Notification, PeerState } from '../../core/zab/election/vote.ts';
import { areForeign, type EnsembleId } from '../../core/zab/identity.ts';
import type { ElectionPort } from '../net/peer/election-port.ts';

export class UnlistedVoters {
  private readonly config: PeerConfig;
  private readonly log: Log;
  private readonly port: ElectionPort;
  private readonly warnedSids = new Set<number>();

  constructor(config: PeerConfig, log: Log, port: ElectionPort) {
    this.config = config;
    this.log = log;
    this.port = port;
  }

  /** True if the sender is an unlisted voter, in which case the notification has been handled. */
  rejectIfUnlisted(from: number, notification: Notification, ownId: EnsembleId | null): boolean {
    const { state, config: text, ensemble } = notification;
    // A negative `from` denotes an observer without a sid.
    if (from < 0 || this.config.servers.some(({ sid }) => sid === from)) return false;
    const ownLine = text.split('\n').find((line) => line.startsWith(`server.${from}=`));
    if (/:observer(;|$)/.test(ownLine ?? '')) return false;
    const isForeign = ownLine !== undefined && areForeign(ownId, ensemble);
    if (!this.warnedSids.has(from)) {
      this.warnedSids.add(from);
      const remedy = isForeign
        ? `its data belongs to another ensemble, ${ensemble?.id}`
        : 'check server.N and myid on both servers, or append :observer to its server line';
      this.log.warn(
        `server ${from} is trying to vote, but this server's zoo.cfg has no server.${from}; ` +
          `${remedy}`,
      );
    }
    if (isForeign) return false;
    // Disconnect a sender that does not even list itself: it is not a real server.
    if (ownLine === undefined) this.port.disconnect(from);
    else if (state === PeerState.looking) this.sendServerList(from);
    return true;
  }

  private sendServerList(to: number): void {
    // Send it in the observing state, so that the receiver neither counts it as a vote nor replies.
    this.port.send(to, {
      ...NO_VOTE,
      state: PeerState.observing,
      electionEpoch: 0,
      version: NOTIFICATION_VERSION,
      config: configText(this.config),
    });
  }
}
