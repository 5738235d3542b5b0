/**
 * Tracks the ensemble id in the votes of the other servers, and decides which servers this one may
 * elect.
 *
 * A server is foreign if its id is settled (see identity.ts) and differs from ours. Foreign servers
 * are ignored. A server without the id (ZooKeeper, or one whose data has none yet) may or may not
 * be a member. It may be elected only if the voters that share the id are not a quorum, because
 * such a quorum holds every committed write and can elect one of its own members instead.
 *
 * Freshly restored servers prefer each other in the same way. If they are a quorum, no id has been
 * settled since the restore, so a server with one was left out, even if it began with this backup.
 */

import {
  areForeign,
  type EnsembleId,
  type EnsembleIdentity,
  type EnsembleRelation,
  isFreshRestore,
  relationOf,
} from '../identity.ts';
import type { Configurations } from '../membership/configurations.ts';
import type { MembershipMemory } from '../membership-memory.ts';
import type { QuorumVerifier } from '../quorum-verifier.ts';
import { AMNESIAC_ZXID, type HistorySummary, type Notification, PeerState } from './vote.ts';

/**
 * How long a sender counts as present after a vote. A server that has just started also waits this
 * long for voters that share its id, because boards do not boot at the same instant.
 */
const PRESENT_MS = 5000;

interface AffiliationContext {
  readonly config: { readonly sid: number; readonly verifier: QuorumVerifier };
  readonly identity: EnsembleIdentity;
  readonly members: MembershipMemory;
  readonly configurations: Configurations | null;
  readonly nowMs: number;
  log(level: 'warn', text: string): void;
}

export interface ForeignServer {
  readonly sid: number;
  readonly ensembleId: string;
  /** The server is leading or following. */
  readonly hasLeader: boolean;
  readonly relation?: EnsembleRelation;
}

interface LastVote {
  readonly notification: Notification;
  readonly atMs: number;
}

export class Affiliations {
  private readonly ctx: AffiliationContext;
  private readonly lastVotes = new Map<number, LastVote>();
  private startedAtMs = Number.NEGATIVE_INFINITY;

  constructor(ctx: AffiliationContext) {
    this.ctx = ctx;
  }

  started(): void {
    this.startedAtMs = this.ctx.nowMs;
  }

  endStartupWait(): void {
    this.startedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Returns whether the sender is foreign. */
  receive(from: number, notification: Notification): boolean {
    const { identity, config, nowMs } = this.ctx;
    const isForeign = areForeign(identity.current, notification.ensemble);
    if (!config.verifier.isParticipant(from) && !config.verifier.observers.has(from)) {
      // A former member that is added again finds the current members only in its zoo.cfg.
      const isInFile = this.ctx.configurations?.file.servers.some(({ sid }) => sid === from);
      if (this.isForeign(from) && !isForeign) this.lastVotes.delete(from);
      if (!isForeign || !isInFile || notification.state === PeerState.looking) return isForeign;
    }
    if (isForeign && !this.isForeign(from)) {
      const ids = `${notification.ensemble?.id}, not ${identity.current?.id}`;
      this.ctx.log('warn', `ignoring server ${from}: its data belongs to ensemble ${ids}`);
    }
    // Such a leader would send only its later transactions, to a tree that lacks their sessions.
    const isUnrestored = isFreshRestore(identity.current) && leadsWithoutId(notification);
    if (isUnrestored && !leadsWithoutId(this.lastVotes.get(from)?.notification)) {
      const remedy = 'to join it, stop this server and run picket set-aside';
      this.ctx.log('warn', `ignoring leader ${from}, which was not restored; ${remedy}`);
    }
    this.lastVotes.set(from, { notification, atMs: nowMs });
    return isForeign || isUnrestored;
  }

  /** Stops counting the server as present. It may reconnect with different data. */
  disconnected(sid: number): void {
    const lastVote = this.lastVotes.get(sid);
    if (lastVote === undefined) return;
    // Forget a foreign server. Keep the last vote of any other: peers may still vote for that
    // server, and `mayElect` then needs its ensemble id.
    if (this.isForeign(sid)) this.lastVotes.delete(sid);
    else this.lastVotes.set(sid, { ...lastVote, atMs: Number.NEGATIVE_INFINITY });
  }

  get foreign(): readonly ForeignServer[] {
    const sids = [...this.lastVotes.keys()].filter((sid) => this.isForeign(sid));
    return sids
      .sort((a, b) => a - b)
      .map((sid) => {
        const state = this.lastVotes.get(sid)?.notification.state;
        const hasLeader = state === PeerState.leading || state === PeerState.following;
        const relation = relationOf(this.idOf(sid), this.ctx.identity.current);
        return {
          sid,
          ensembleId: this.idOf(sid)?.id ?? '',
          hasLeader,
          ...(relation && { relation }),
        };
      });
  }

  /** Whether a foreign ensemble has taken over: it has a leader, or its servers form a quorum. */
  get isOutvoted(): boolean {
    const foreign = this.foreign.filter(({ relation }) => relation !== 'predecessor');
    return foreign.some(({ ensembleId, hasLeader }) => {
      const sids = foreign.filter((other) => other.ensembleId === ensembleId).map(({ sid }) => sid);
      return hasLeader || this.ctx.config.verifier.containsQuorum(new Set(sids));
    });
  }

  mayElect(sid: number): boolean {
    const { identity, nowMs } = this.ctx;
    if (!identity.knowsItsPeers || !this.lastVotes.has(sid)) return true;
    if (identity.isSharedBy(this.idOf(sid))) return true;
    if (isFreshRestore(identity.current) && this.idOf(sid)?.restore === undefined) return false;
    return (
      !this.isForeign(sid) && !this.hasQuorumWithSameId && nowMs >= this.startedAtMs + PRESENT_MS
    );
  }

  /** Whether the present voters that share this server's id are a quorum. */
  get hasQuorumWithSameId(): boolean {
    const { identity, config, members, nowMs } = this.ctx;
    const present = new Set([config.sid]);
    for (const [sid, { notification, atMs }] of this.lastVotes) {
      const isVoting = notification.zxid !== AMNESIAC_ZXID && !isProbe(notification);
      const isPresent = nowMs < atMs + PRESENT_MS;
      if (isVoting && isPresent && identity.isSharedBy(notification.ensemble)) present.add(sid);
    }
    return identity.knowsItsPeers && members.isQuorum(present);
  }

  /** The next time at which `mayElect` can change without new input. */
  get dueMs(): number {
    const { identity, nowMs } = this.ctx;
    const lastVotes = [...this.lastVotes.values()];
    const isShared = lastVotes.every((vote) => identity.isSharedBy(vote.notification.ensemble));
    if (isShared || !identity.knowsItsPeers) return Number.POSITIVE_INFINITY;
    const expiriesMs = [this.startedAtMs, ...lastVotes.map(({ atMs }) => atMs)].map(
      (ms) => ms + PRESENT_MS,
    );
    return Math.min(...expiriesMs.filter((ms) => ms > nowMs));
  }

  /** The history in the server's last vote. */
  historyOf(sid: number): HistorySummary | undefined {
    const vote = this.lastVotes.get(sid)?.notification;
    return vote === undefined ? undefined : { currentEpoch: vote.peerEpoch, lastZxid: vote.zxid };
  }

  private isForeign(sid: number): boolean {
    return areForeign(this.ctx.identity.current, this.idOf(sid));
  }

  private idOf(sid: number): EnsembleId | undefined {
    return this.lastVotes.get(sid)?.notification.ensemble;
  }
}

function leadsWithoutId(vote: Notification | undefined): boolean {
  return vote?.state === PeerState.leading && vote.ensemble === undefined;
}

/** A server waiting for its board to recover does not vote; it only probes for the leader. */
function isProbe({ state, electionEpoch }: Notification): boolean {
  return state === PeerState.looking && electionEpoch === 0;
}
