/**
 * ZooKeeper's keys for limiting client load: the connection throttle, the request throttler, large
 * requests and sessionless connections. The defaults are ZooKeeper's.
 */
import type { PeerConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';

const INT_MAX = 2 ** 31 - 1;

type Throttles = Pick<
  PeerConfig,
  'sessionlessTimeoutMs' | 'connectionThrottle' | 'throttle' | 'largeRequests'
>;

export function readThrottles(settings: Settings): Throttles {
  const key = 'nio.sessionlessCnxnTimeout';
  const sessionless = { fallback: 10_000, min: 1, max: INT_MAX };
  return {
    sessionlessTimeoutMs: settings.lenientInteger(key, sessionless, 'milliseconds'),
    connectionThrottle: readConnectionThrottle(settings),
    throttle: readRequestThrottle(settings),
    largeRequests: readLargeRequests(settings),
  };
}

function readConnectionThrottle(settings: Settings): PeerConfig['connectionThrottle'] {
  const name = (key: string): string => `connection_throttle_${key}`;
  const integer = (key: string, fallback: number, min: number, unit?: string): number =>
    settings.lenientInteger(name(key), { fallback, min, max: INT_MAX }, unit);
  const readFraction = (key: string, fallback: number): number =>
    settings.decimal(name(key), { fallback, min: 0, max: 1 });
  const tokens = integer('tokens', 0, 0, 'tokens (0 for no throttle)');
  const weights = {
    global: integer('global_session_weight', 3, 1),
    local: integer('local_session_weight', 1, 1),
    renew: integer('renew_session_weight', 2, 1),
  };
  const isWeighted = settings.flag(name('weight_enabled'), false);
  const maxWeight = Math.max(weights.global, weights.local, weights.renew);
  if (isWeighted && tokens > 0 && tokens < maxWeight) {
    settings.problem(name('tokens'), `must not be less than the largest weight, ${maxWeight}`);
  }
  return {
    tokens,
    fillTimeMs: integer('fill_time', 1, 1, 'milliseconds'),
    fillCount: integer('fill_count', 1, 1),
    freezeTimeMs: integer('freeze_time', -1, -1, 'milliseconds (-1 to disable random drops)'),
    dropIncrease: readFraction('drop_increase', 0.02),
    dropDecrease: readFraction('drop_decrease', 0.002),
    decreaseRatio: readFraction('decrease_ratio', 0),
    weights: isWeighted ? weights : null,
  };
}

function readRequestThrottle(settings: Settings): PeerConfig['throttle'] {
  const integer = (key: string, fallback: number, min: number, unit: string): number =>
    settings.lenientInteger(key, { fallback, min, max: INT_MAX }, unit);
  return {
    maxRequests: integer('request_throttle_max_requests', 0, 0, 'requests (0 for no limit)'),
    stallTimeMs: integer('request_throttle_stall_time', 100, 1, 'milliseconds'),
    dropsStale: settings.flag('request_throttle_drop_stale', true),
    checksLatency: settings.flag('request_stale_latency_check', false),
    checksConnection: settings.flag('request_stale_connection_check', true),
    throttledOpWaitMs: integer('throttled_op_wait_time', 0, 0, 'milliseconds (0 for no limit)'),
  };
}

function readLargeRequests(settings: Settings): PeerConfig['largeRequests'] {
  const max = { fallback: 100 * 1024 * 1024, min: 1, max: INT_MAX };
  const threshold = { fallback: -1, min: -1, max: INT_MAX };
  const bytesMax = settings.lenientInteger('largeRequestMaxBytes', max, 'bytes');
  const unit = 'bytes (-1 for no limit)';
  const thresholdBytes = settings.lenientInteger('largeRequestThreshold', threshold, unit);
  if (thresholdBytes === 0) {
    settings.problem('largeRequestThreshold', 'must be positive, or -1 for no limit');
  }
  if (thresholdBytes > bytesMax) {
    const limit = `largeRequestMaxBytes, ${bytesMax}`;
    settings.problem('largeRequestThreshold', `must not be larger than ${limit}`);
  }
  return { thresholdBytes, bytesMax };
}
