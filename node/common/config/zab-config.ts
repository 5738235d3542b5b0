/** Derives the Zab core's configuration from the server configuration. */
import type { ZabConfig } from '../../core/zab/context.ts';
import { DEFAULT_WINDOW_LIMITS } from '../../core/zab/history.ts';
import { ENSEMBLE_ID_DIGITS } from '../../core/zab/identity.ts';
import { buildQuorumVerifier, configText, isReconfigurable } from './config-text.ts';
import type { PeerConfig } from './peer-config.ts';

/** As in ZooKeeper, how long an election waits for a better vote after a quorum agrees. */
const FINALIZE_WAIT_MS = 200;

/** `boot` is a random hexadecimal id of this run of the server process (its incarnation). */
export function buildZabConfig(
  config: PeerConfig,
  boot: string,
  historyWindow = DEFAULT_WINDOW_LIMITS,
): ZabConfig {
  return {
    sid: config.sid,
    isObserver: config.isObserver,
    mayBePromoted: config.voters.max > 0 && config.voters.isEligible,
    verifier: buildQuorumVerifier(config),
    configText: configText(config),
    tickTimeMs: config.tickTimeMs,
    initLimitTicks: config.initLimitTicks,
    syncLimitTicks: config.syncLimitTicks,
    connectLimitTicks: config.connectToLearnerMasterLimitTicks,
    notificationMinMs: config.minNotificationIntervalMs,
    notificationMaxMs: config.maxNotificationIntervalMs,
    finalizeWaitMs: FINALIZE_WAIT_MS,
    heartbeatMs: config.heartbeats.intervalMs,
    heartbeatLimitMs: config.heartbeats.limitMs,
    isTimeoutAdaptive: config.heartbeats.isAdaptive,
    stallLimitMs: config.heartbeats.stallLimitMs,
    boot,
    historyWindow,
    mayStartEmpty: config.mayStartEmpty,
    isStandalone: config.mode === 'standalone',
    newEnsembleId: boot.slice(0, ENSEMBLE_ID_DIGITS),
    ...(isReconfigurable(config) && { reconfigurable: config }),
  };
}
