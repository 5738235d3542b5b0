/**
 * Agrees on the ensemble id using single-decree Paxos, with epochs as ballots.
 * A voter reports its id in FOLLOWERINFO, and its ACKEPOCH promises to accept no id from an earlier
 * leader. Once a quorum has reported, the leader proposes the reported id with the latest epoch, or
 * a new id if there is none. The id is settled (final) once a quorum has stored it. Any two quorums
 * overlap, so every later leader proposes the same id.
 * These quorums exclude voters that have lost their data (amnesia.ts). They also exclude ZooKeeper
 * servers, because one that has replaced a Picket server may have an id that it cannot report. An
 * ensemble serves without an id until a quorum of eligible voters is online. A learner receives the
 * id before its synchronization and stores it before it joins the epoch. The id therefore stays
 * with the history through disk replacements and membership changes.
 */
import type { ZabContext } from '../context.ts';
import { areForeign, type EnsembleId, isFreshRestore, withPreviousIds } from '../identity.ts';
import type { LearnerHandler } from './learner-handler.ts';

export class IdAgreement {
  private readonly ctx: ZabContext;
  private readonly handlers: ReadonlyMap<number, LearnerHandler>;
  /** By sid, the voters that sent ACKEPOCH (the Paxos promise). Kept after they disconnect. */
  private readonly promised = new Map<number, LearnerHandler>();
  private readonly storedBy = new Set<number>();
  private readonly sent = new WeakMap<LearnerHandler, EnsembleId>();
  private hasProposed = false;

  constructor(ctx: ZabContext, handlers: ReadonlyMap<number, LearnerHandler>) {
    this.ctx = ctx;
    this.handlers = handlers;
  }

  /** Whether a learner's id conflicts with this leader's id or with that of a voter. */
  conflictsWith(ensemble: EnsembleId | null | undefined): boolean {
    const { identity, affiliations } = this.ctx;
    if (areForeign(identity.current, ensemble)) return true;
    if (ensemble?.isSettled !== true) return false;
    if (this.offer !== null) return this.offer.id !== ensemble.id;
    // No id has been settled since a quorum was restored, so this one is from before the restore.
    if (isFreshRestore(identity.current) && affiliations.hasQuorumWithSameId) return true;
    const voters = [...this.handlers.values()].filter(({ isObserver }) => !isObserver);
    return voters.some((voter) => areForeign(voter.ensemble, ensemble));
  }

  promisedBy(handler: LearnerHandler): void {
    const isVoter = !handler.isObserver || handler.wasVoter;
    if (isVoter && handler.ensemble !== undefined) this.promised.set(handler.sid, handler);
  }

  acknowledged(handler: LearnerHandler, { id }: EnsembleId): void {
    if (this.promised.get(handler.sid) === handler && id === this.offer?.id)
      this.stored(handler.sid);
  }

  /** Call it only after discovery, which ensures that no other leader has this epoch. */
  advance(epoch: number): void {
    const { identity, config } = this.ctx;
    if (config.newEnsembleId === undefined || identity.current?.isSettled === true) return;
    const reports = [...this.promised.values()].flatMap(({ ensemble }) => ensemble ?? []);
    const settled = reports.find((report) => report.isSettled && !this.conflictsWith(report));
    if (settled !== undefined) return this.publish(settled);
    if (this.hasProposed) return this.trySettle();
    if (!this.isQuorum([config.sid, ...this.promised.keys()])) return;
    if (identity.current !== null) reports.push(identity.current);
    const [latest] = reports.filter((it) => !isFreshRestore(it)).sort((a, b) => b.epoch - a.epoch);
    const restore = identity.current?.restore;
    this.hasProposed = true;
    const previousIds = new Set(reports.flatMap((it) => it.previousIds ?? []));
    const proposal = {
      id: latest?.id ?? config.newEnsembleId,
      isSettled: false,
      epoch,
      ...(restore && { restore }),
    };
    this.publish(withPreviousIds(proposal, [...previousIds]));
    identity.whenStored(() => this.stored(config.sid));
  }

  /** Sends the id to a learner that supports ids and does not have it yet. */
  send(handler: LearnerHandler): void {
    const { offer } = this;
    if (offer === null || handler.ensemble === undefined || this.sent.get(handler) === offer)
      return;
    if (handler.ensemble?.isSettled === true && handler.ensemble.id === offer.id) return;
    this.sent.set(handler, offer);
    this.ctx.send(handler.link, { type: 'ensemble', ensemble: offer });
  }

  /** The id to send to learners. Null for an earlier epoch's provisional id, which may be stale. */
  private get offer(): EnsembleId | null {
    const { current } = this.ctx.identity;
    return this.hasProposed || current?.isSettled === true ? current : null;
  }

  private stored(sid: number): void {
    this.storedBy.add(sid);
    this.trySettle();
  }

  private trySettle(): void {
    const { offer } = this;
    if (offer === null || offer.isSettled || !this.isQuorum(this.storedBy)) return;
    this.publish({ ...offer, isSettled: true });
  }

  private publish(ensemble: EnsembleId): void {
    this.ctx.identity.adopt(ensemble);
    if (ensemble.isSettled) this.ctx.log('info', `the ensemble id is ${ensemble.id}`);
    for (const handler of this.handlers.values()) if (handler.isForwarding) this.send(handler);
  }

  private isQuorum(sids: Iterable<number>): boolean {
    const { sid: ownSid, verifier } = this.ctx.config;
    const counted = [...sids].filter((sid) => sid === ownSid || this.promised.get(sid)?.hasVote);
    return verifier.containsQuorum(new Set(counted));
  }
}
