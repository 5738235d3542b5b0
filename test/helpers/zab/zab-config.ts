/** Peer configuration for tests: short timeouts, and majority quorums by default. */
import type { ZabConfig } from '../../../node/core/zab/context.ts';
import { DEFAULT_WINDOW_LIMITS } from '../../../node/core/zab/history.ts';
import {
  createQuorumVerifier,
  type QuorumVerifier,
} from '../../../node/core/zab/quorum-verifier.ts';

export interface ZabConfigOptions {
  readonly sid: number;
  /** Participant sids start at 1, and observer sids follow. */
  readonly participants: number;
  /** Overrides the participants, and adds their server lines to the configuration text. */
  readonly voters?: readonly number[];
  readonly observers?: number;
  /** Replaces the majority rule, to demonstrate how other rules fail. */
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
    isTimeoutAdaptive: false,
    stallLimitMs: 0,
    boot: '',
    historyWindow: DEFAULT_WINDOW_LIMITS,
    mayStartEmpty: true,
    // With a custom rule, disable stored voter lists: their majorities would override the rule.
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
