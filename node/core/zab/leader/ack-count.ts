/**
 * The only place that counts acknowledgments. An ACK counts if it arrived on the current connection
 * of a participant, unless that peer has lost its vote along with its data (see amnesia.ts). The
 * leader's own ACK counts once the proposal is on its disk. A pending reconfiguration also needs a
 * quorum of its new configuration.
 */
import { invariant } from '../../invariant.ts';
import { counterOf, type Zxid } from '../../zxid.ts';
import type { ZabConfig, ZabContext } from '../context.ts';
import type { Configurations } from '../membership/configurations.ts';
import type { MembershipMemory } from '../membership-memory.ts';
import type { VoterList } from '../voter-list.ts';
import type { LearnerHandler } from './learner-handler.ts';

export class AckCount {
  private readonly config: ZabConfig;
  private readonly configurations: Configurations | null;
  private readonly handlers: ReadonlyMap<number, LearnerHandler>;
  private readonly ackedSids = new Set<number>();
  /** The last proposal that is durable on this peer's disk. */
  ownZxid: Zxid = 0;

  constructor(
    { config, configurations }: ZabContext,
    handlers: ReadonlyMap<number, LearnerHandler>,
  ) {
    this.configurations = configurations;
    this.config = config;
    this.handlers = handlers;
  }

  /**
   * The highest zxid that a quorum holds, but at least `committed`. It never exceeds the zxid of a
   * pending reconfiguration. ACKs of later proposals are counted after the new configuration is in
   * force.
   */
  lastHeldByQuorum(committed: Zxid): Zxid {
    let held =
      this.ownZxid > committed && this.isHeldByQuorum(this.ownZxid) ? this.ownZxid : committed;
    for (const { ackedZxid } of this.handlers.values()) {
      if (ackedZxid > held && this.isHeldByQuorum(ackedZxid)) held = ackedZxid;
    }
    const reconfigZxid = this.configurations?.pending?.configVersion;
    if (reconfigZxid === undefined) return held;
    if (held >= reconfigZxid) return reconfigZxid;
    // Proposals before the reconfiguration need only a quorum of the old configuration.
    const before = reconfigZxid - 1;
    return counterOf(before) > 0 && before > held && this.isHeldByQuorum(before) ? before : held;
  }

  /** Whether enough peers have acknowledged NEWLEADER to establish this epoch. */
  isEstablished(members: MembershipMemory): boolean {
    const lists = new Map<number, readonly VoterList[]>([[this.config.sid, []]]);
    for (const { countsForEpoch, sid, rememberedVoters } of this.handlers.values()) {
      if (!countsForEpoch) continue;
      invariant(!lists.has(sid), 'a server is counted on one connection', { sid });
      lists.set(sid, rememberedVoters);
    }
    return members.isQuorum(new Set(lists.keys()), lists);
  }

  private isHeldByQuorum(zxid: Zxid): boolean {
    this.ackedSids.clear();
    if (this.ownZxid >= zxid) this.ackedSids.add(this.config.sid);
    for (const handler of this.handlers.values()) {
      if (handler.isCounted && handler.ackedZxid >= zxid) this.ackedSids.add(handler.sid);
    }
    const { configurations } = this;
    if (configurations?.pending != null && zxid < configurations.pending.configVersion) {
      return configurations.committed.verifier.containsQuorum(this.ackedSids);
    }
    return this.config.verifier.containsQuorum(this.ackedSids);
  }
}
