/** ZooKeeper's defaults: no request limit. */
import type { ThrottleRules } from '../../../node/common/config/keys/throttle-rules.ts';
export const NO_THROTTLE: ThrottleRules = {
  maxRequests: 0,
  stallTimeMs: 100,
  dropsStale: true,
  checksLatency: false,
  checksConnection: true,
  throttledOpWaitMs: 0,
};
