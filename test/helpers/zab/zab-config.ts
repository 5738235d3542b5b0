/** The configuration of a peer in tests: small round times, majority unless a rule replaces it. */
import type { ZabConfig } from '../../../node/core/zab/context.ts';
import { WINDOW } from '../../../node/core/zab/history.ts';
import {
  createQuorumVerifier,
  type QuorumVerifier,
} from '../../../node/core/zab/quorum-verifier.ts';

export interface ZabConfigOptions {
  readonly sid: number;
  /** Participants have the sids from 1 on, observers those behind. */
  readonly participants: number;
  /** Replaces these participants, and comes with a text as peers tell each other. */
  readonly voters?: readonly number[];
  readonly observers?: number;
  /** Replaces the majority rule: to show what goes wrong with another. */
  readonly containsQuorum?: (sids: ReadonlySet<number>) => boolean;
}

/** tickTime 200 ms, initLimit 2000 ms, syncLimit 1000 ms, finalizeWait 200 ms. */
export function zabConfig(options: ZabConfigOptions): ZabConfig {
  const { sid, participants, observers = 0, containsQuorum } = options;
  const voters = options.voters ?? range(1, participants);
  const learners = range(1, participants + observers).filter((other) => !voters.includes(other));
  const verifier = createQuorumVerifier({
    version: 0,
    participants: voters,
    observers: learners,
    groups: new Map(),
    weights: new Map(),
  });
  return {
    sid,
    isObserver: !voters.includes(sid),
    verifier: containsQuorum === undefined ? verifier : withRule(verifier, containsQuorum),
    configText: [...(options.voters ?? []).map((other) => `server.${other}=`), 'version=0'].join(
      '\n',
    ),
    tickTimeMs: 200,
    initLimitTicks: 10,
    syncLimitTicks: 5,
    connectLimitTicks: 10,
    notificationMinMs: 200,
    notificationMaxMs: 2000,
    finalizeWaitMs: 200,
    heartbeatMs: 0,
    heartbeatLimitMs: 600,
    stallLimitMs: 0,
    boot: '',
    historyWindow: WINDOW,
    mayStartEmpty: true,
    // A peer that remembered a majority would not keep to the other rule.
    isStandalone: containsQuorum !== undefined,
  };
}

function withRule(
  verifier: QuorumVerifier,
  containsQuorum: (sids: ReadonlySet<number>) => boolean,
): QuorumVerifier {
  return {
    version: verifier.version,
    participants: verifier.participants,
    observers: verifier.observers,
    groups: verifier.groups,
    containsQuorum,
    weightOf: (sid) => verifier.weightOf(sid),
    isParticipant: (sid) => verifier.isParticipant(sid),
  };
}

function range(from: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => from + i);
}
