/** ZooKeeper's throttling keys: defaults, values and errors. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigError } from '../../../../node/common/config/config-error.ts';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { NO_THROTTLE } from '../../../helpers/clients/no-throttle.ts';

function load(lines = '') {
  const text = `dataDir=/d\nclientPort=2181\n${lines}`;
  return loadConfig(text, { file: 'zoo.cfg', readText: () => undefined, hostNames: [] });
}

function problem(line: string): string {
  try {
    load(line);
  } catch (error) {
    if (error instanceof ConfigError) return error.message;
    throw error;
  }
  return '';
}

test("defaults are ZooKeeper's: no throttle, and no request is large", () => {
  const { sessionlessTimeoutMs, connectionThrottle, throttle, largeRequests } = load().config;
  assert.equal(sessionlessTimeoutMs, 10_000);
  assert.deepEqual(throttle, NO_THROTTLE);
  assert.deepEqual(largeRequests, { thresholdBytes: -1, bytesMax: 104_857_600 });
  assert.deepEqual(connectionThrottle, {
    tokens: 0,
    fillTimeMs: 1,
    fillCount: 1,
    freezeTimeMs: -1,
    dropIncrease: 0.02,
    dropDecrease: 0.002,
    decreaseRatio: 0,
    weights: null,
  });
});

test('configured values apply, also under their system property names', () => {
  const { config, warnings } = load(`zookeeper.nio.sessionlessCnxnTimeout=500
zookeeper.connection_throttle_tokens=20
connection_throttle_fill_time=1000
connection_throttle_fill_count=10
connection_throttle_freeze_time=50
connection_throttle_drop_increase=.5
connection_throttle_drop_decrease=0.25
connection_throttle_decrease_ratio=1
connection_throttle_weight_enabled=true
connection_throttle_global_session_weight=9
request_throttle_max_requests=100
request_throttle_stall_time=7
request_throttle_drop_stale=false
request_stale_latency_check=true
request_stale_connection_check=false
throttled_op_wait_time=250
largeRequestThreshold=1000
largeRequestMaxBytes=5000
clientTcpKeepAlive=true
`);
  assert.deepEqual(warnings, []);
  assert.equal(config.sessionlessTimeoutMs, 500);
  assert.deepEqual(config.connectionThrottle, {
    tokens: 20,
    fillTimeMs: 1000,
    fillCount: 10,
    freezeTimeMs: 50,
    dropIncrease: 0.5,
    dropDecrease: 0.25,
    decreaseRatio: 1,
    weights: { global: 9, local: 1, renew: 2 },
  });
  assert.deepEqual(config.throttle, {
    maxRequests: 100,
    stallTimeMs: 7,
    dropsStale: false,
    checksLatency: true,
    checksConnection: false,
    throttledOpWaitMs: 250,
  });
  assert.deepEqual(config.largeRequests, { thresholdBytes: 1000, bytesMax: 5000 });
});

test('disabling keep-alive has no effect and causes a warning', () => {
  assert.match(load('clientTcpKeepAlive=false').warnings.join(), /KeepAlive: has no effect/);
});

for (const [line, expected] of [
  ['connection_throttle_drop_increase=1.5', /must be a number from 0 to 1/],
  ['connection_throttle_decrease_ratio=half', /must be a number from 0 to 1/],
  ['connection_throttle_tokens=2\nconnection_throttle_weight_enabled=true', /largest weight, 3/],
  ['largeRequestThreshold=0', /must be positive, or -1 for no limit/],
  ['largeRequestThreshold=11\nlargeRequestMaxBytes=10', /not be larger than largeRequestMaxBytes/],
] as const) {
  test(`an invalid value is an error: ${line.replace('\n', ', ')}`, () => {
    assert.match(problem(line), expected);
  });
}

for (const [line, expected] of [
  ['connection_throttle_fill_time=0', /must be from 1 to \d+ milliseconds/],
  ['request_throttle_max_requests=-1', /must be from 0 to \d+ requests \(0 for no limit\)/],
  ['request_throttle_stall_time=0', /must be from 1 to \d+ milliseconds/],
  ['nio.sessionlessCnxnTimeout=0', /must be from 1 to \d+ milliseconds/],
] as const) {
  test(`an invalid value that ZooKeeper tolerates is a warning: ${line}`, () => {
    assert.match(load(line).warnings.join(), expected);
  });
}
