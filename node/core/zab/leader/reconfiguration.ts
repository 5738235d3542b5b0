/**
 * The leader's view of a reconfiguration: whether its learners are ready for a new configuration,
 * and who leads afterwards. The safety argument is in membership/configurations.ts.
 */
import type { ReconfigState } from '../../request/prepare-scope.ts';
import type { ZabContext } from '../context.ts';
import { type Configuration, findServer } from '../membership/configuration.ts';
import type { Configurations } from '../membership/configurations.ts';
import type { QuorumVerifier } from '../quorum-verifier.ts';
import type { LeaderHeartbeat } from './leader-heartbeat.ts';
import type { LearnerHandler } from './learner-handler.ts';

export class Reconfiguration implements ReconfigState {
  readonly configurations: Configurations;
  private readonly sid: number;
  private readonly handlers: ReadonlyMap<number, LearnerHandler>;
  private readonly heartbeat: LeaderHeartbeat;

  constructor(
    { config }: ZabContext,
    configurations: Configurations,
    handlers: ReadonlyMap<number, LearnerHandler>,
    heartbeat: LeaderHeartbeat,
  ) {
    this.sid = config.sid;
    this.configurations = configurations;
    this.handlers = handlers;
    this.heartbeat = heartbeat;
  }

  /**
   * A follower that has no vote because it lost its data (see amnesia.ts) does not count: it would
   * never acknowledge the reconfiguration.
   */
  isQuorumSynced(verifier: QuorumVerifier): boolean {
    const synced = new Set([this.sid]);
    for (const handler of this.handlers.values()) {
      const isReady = handler.isUpToDate && handler.getsProposals && handler.hasVote;
      if (isReady && this.heartbeat.isResponsive(handler)) synced.add(handler.sid);
    }
    return verifier.containsQuorum(synced);
  }

  findVoterWithoutReconfig(verifier: QuorumVerifier): number | undefined {
    return [...this.handlers.values()].find(
      ({ sid, isObserver, lacksReconfig }) =>
        lacksReconfig && (!isObserver || verifier.isParticipant(sid)),
    )?.sid;
  }

  /**
   * As in ZooKeeper, a leader keeps leading only if it is still a voter and its quorum address is
   * unchanged.
   */
  mustStepDown(previous: Configuration): boolean {
    const { committed, isReconfigured } = this.configurations;
    // An observer can be elected as a voter of a first reconfiguration that is never committed.
    if (!isReconfigured) return !committed.verifier.isParticipant(this.sid);
    if (committed.verifier.weightOf(this.sid) === 0) return true;
    const [before, after] = [previous, committed].map((it) => findServer(it, this.sid));
    const hasMoved = before?.host !== after?.host || before?.quorumPort !== after?.quorumPort;
    return hasMoved && committed.verifier.participants.size > 1;
  }

  /** The voter that has acknowledged the most, or null if no other peer can lead. */
  chooseDesignatedLeader(): number | null {
    const { verifier } = this.configurations.committed;
    const candidates = [...this.handlers.values()].filter(
      ({ sid, isCounted }) => isCounted && verifier.weightOf(sid) > 0,
    );
    return candidates.sort((a, b) => b.ackedZxid - a.ackedZxid)[0]?.sid ?? null;
  }
}
