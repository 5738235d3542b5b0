/** The quorum rule during a reconfiguration: a quorum of the old and of the new configuration. */
import type { QuorumGroup, QuorumVerifier } from '../quorum-verifier.ts';

/** Updated in place, so that all code that holds a reference sees the current quorum rule. */
export class JointVerifier implements QuorumVerifier {
  participants: ReadonlySet<number>;
  observers: ReadonlySet<number>;
  private committed: QuorumVerifier;
  private pending: QuorumVerifier | null = null;

  constructor(committed: QuorumVerifier) {
    this.committed = committed;
    this.participants = committed.participants;
    this.observers = committed.observers;
  }

  get version(): number {
    return this.committed.version;
  }

  /** The committed configuration's groups. Used only to estimate the fault tolerance. */
  get groups(): readonly QuorumGroup[] {
    return this.committed.groups;
  }

  update(committed: QuorumVerifier, pending: QuorumVerifier | null): void {
    this.committed = committed;
    this.pending = pending;
    this.participants = new Set([...committed.participants, ...(pending?.participants ?? [])]);
    const observers = [...committed.observers, ...(pending?.observers ?? [])];
    this.observers = new Set(observers.filter((sid) => !this.participants.has(sid)));
  }

  containsQuorum(sids: ReadonlySet<number>): boolean {
    return this.committed.containsQuorum(sids) && (this.pending?.containsQuorum(sids) ?? true);
  }

  weightOf(sid: number): number {
    return Math.max(this.committed.weightOf(sid), this.pending?.weightOf(sid) ?? 0);
  }

  isParticipant(sid: number): boolean {
    return this.participants.has(sid);
  }
}

/** Lets the voters of `other` vote and be elected, without changing what counts as a quorum. */
export function withCandidates(verifier: QuorumVerifier, other: QuorumVerifier): QuorumVerifier {
  const participants = new Set([...verifier.participants, ...other.participants]);
  return {
    version: verifier.version,
    participants,
    observers: new Set([...verifier.observers].filter((sid) => !participants.has(sid))),
    groups: verifier.groups,
    containsQuorum: (sids) => verifier.containsQuorum(sids),
    weightOf: (sid) => Math.max(verifier.weightOf(sid), other.weightOf(sid)),
    isParticipant: (sid) => participants.has(sid),
  };
}
