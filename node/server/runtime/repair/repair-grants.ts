/**
 * Responds to a server that asks whether it may set its damaged data aside.
 *
 * Only a leader agrees, and only after a sync (core/zab/leader/pending-syncs.ts): a quorum of
 * servers with a vote has then confirmed it after the request arrived. Open links prove nothing. A
 * deposed leader still has them, and so has one whose followers have just lost power together.
 */
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import type { EnsembleReport, RepairResponse } from '../../../common/jute/ensemble-report.ts';
import type { Input } from '../../../core/zab/inputs.ts';
import type { ZabPeer } from '../../../core/zab/peer.ts';

const PENDING_MAX = 64;

export class RepairGrants {
  private readonly config: PeerConfig;
  private readonly zab: ZabPeer;
  private readonly step: (input: Input) => void;
  /** By sync token. The tokens are negative, to keep them apart from those of clients. */
  private readonly pending = new Map<number, (isConfirmed: boolean) => void>();
  private lastToken = 0;

  constructor(config: PeerConfig, zab: ZabPeer, step: (input: Input) => void) {
    this.config = config;
    this.zab = zab;
    this.step = step;
  }

  request({ from, ensemble }: EnsembleReport, done: (response: RepairResponse) => void): void {
    const { zab } = this;
    const respond = (isConfirmed: boolean): void =>
      done({
        leader: zab.isServing ? zab.leaderSid : -1,
        isGranted: isConfirmed && this.hasQuorumWithout(from),
        voters: zab.members.own,
        members: zab.configurations?.isReconfigured ? zab.configurations.committed.text : null,
      });
    const isPossible = ensemble.id === zab.ensembleId?.id && this.hasQuorumWithout(from);
    if (!isPossible || this.pending.size >= PENDING_MAX) return respond(false);
    this.lastToken -= 1;
    this.pending.set(this.lastToken, respond);
    this.step({ type: 'sync', token: this.lastToken });
  }

  syncDone(token: number): void {
    this.pending.get(token)?.(true);
    this.pending.delete(token);
  }

  leaveRole(): void {
    for (const respond of this.pending.values()) respond(false);
    this.pending.clear();
  }

  private hasQuorumWithout(sid: number): boolean {
    const { leading, verifier } = this.zab;
    if (leading?.isServing !== true) return false;
    const voters = new Set([this.config.sid]);
    for (const learner of leading.learners) if (learner.isCounted) voters.add(learner.sid);
    voters.delete(sid);
    return verifier.containsQuorum(voters);
  }
}
