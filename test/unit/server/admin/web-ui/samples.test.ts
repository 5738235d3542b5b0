/** The charts' data, from the request summaries to the figures that the browser shows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoadMeter } from '../../../../../node/common/metrics/load-meter.ts';
import { MetricsRegistry } from '../../../../../node/common/metrics/metrics.ts';
import { parseServerStats } from '../../../../../node/core/boards/server-stats.ts';
import {
  appendSample,
  compare,
  latencyTrend,
  linesOf,
  METRICS,
  type Metric,
  summarize,
} from '../../../../../node/server/admin/web-ui/browser/charts/metrics.ts';
import {
  SampleLog,
  type ServerSample,
} from '../../../../../node/server/admin/web-ui/history/sample-log.ts';
import { WEB_UI_LIMITS } from '../../../../../node/server/admin/web-ui/limits.ts';

const { samplesMax, sampleIntervalMs, sampledServersMax } = WEB_UI_LIMITS;

function newLog() {
  const time = { nowMs: 0, dateMs: 1_000_000 };
  const log = new SampleLog({
    monotonicMs: () => time.nowMs,
    wallMs: () => time.dateMs + time.nowMs,
  });
  const record = (count: number, servers: Record<number, ServerSample>): void => {
    for (let i = 0; i < count; i += 1) {
      time.nowMs += sampleIntervalMs;
      log.record(
        log.serial,
        new Map(Object.entries(servers).map(([sid, it]) => [Number(sid), it])),
      );
    }
  };
  return { time, log, record };
}

function metric(name: Metric['name']): Metric {
  return METRICS.find((it) => it.name === name) ?? assert.fail(name);
}

test('rates and latency cover the last interval, also after srst', () => {
  const metrics = new MetricsRegistry();
  const meter = new LoadMeter(metrics, 0);
  const { write_commitproc_time_ms, read_final_proc_time_ms, propagation_latency } =
    metrics.detailed;
  write_commitproc_time_ms.record(9, 100);
  meter.measure(5000);
  write_commitproc_time_ms.record(0.5, 10);
  read_final_proc_time_ms.record(0, 40);
  propagation_latency.record(1, 30);
  const load = {
    commitsPerSecond: 15,
    readsPerSecond: 20,
    writesPerSecond: 5,
    writeLatencyMs: 0.5,
  };
  assert.deepEqual(meter.measure(7000), load);
  assert.equal(meter.measure(8000).writeLatencyMs, null);
  metrics.reset();
  write_commitproc_time_ms.record(3, 2);
  const afterReset = {
    commitsPerSecond: 0,
    readsPerSecond: 0,
    writesPerSecond: 2,
    writeLatencyMs: 3,
  };
  assert.deepEqual(meter.measure(9000), afterReset);
});

test("another server's statistics cannot smuggle in a link or a value that is no amount", () => {
  const parse = (fields: object) => parseServerStats({ version: '9.0', ...fields });
  assert.equal(parse({ webUiUrl: 'https://[fd00::1]:8080/' })?.webUiUrl, 'https://[fd00::1]:8080/');
  for (const webUiUrl of ['javascript://a:1/', 'http://a@b:1/', 'http://a:1/x', 7]) {
    assert.equal(parse({ webUiUrl })?.webUiUrl, null);
  }
  const odd = parse({ clients: -1, writeLatencyMs: Number.NaN, mqtt: { state: 'new' } });
  assert.deepEqual([odd?.clients, odd?.writeLatencyMs, odd?.mqtt], [0, null, null]);
  assert.equal(parseServerStats(undefined), null);
});

test('the history keeps an hour, and follows a step of the date', () => {
  const { time, log, record } = newLog();
  record(samplesMax + 5, { 1: { clients: 2 } });
  time.dateMs = 9_000_000;
  const { timesMs, commitsPerSecond } = log.newest();
  assert.deepEqual([commitsPerSecond[0], commitsPerSecond.at(-1)], [5, samplesMax + 4]);
  const nowMs = time.dateMs + time.nowMs;
  assert.deepEqual([timesMs[0], timesMs.at(-1)], [nowMs - 3_600_000 + sampleIntervalMs, nowMs]);
});

test('an absent server leaves a gap, and frees its place after an hour', () => {
  const { log, record } = newLog();
  const many = Array.from({ length: sampledServersMax + 1 }, (_, sid) => [sid, { clients: 1 }]);
  record(1, Object.fromEntries(many));
  assert.equal(log.newest().servers.length, sampledServersMax);
  record(1, { 99: { clients: 3 } });
  assert.deepEqual(log.newest().servers[0]?.clients, [1, null]);
  record(samplesMax, { 99: { clients: 3 } });
  assert.deepEqual(
    log.newest(1).servers.map(({ sid, clients, celsius }) => [sid, clients, celsius]),
    [[99, [3], [null]]],
  );
});

test('the browser extends its copy sample by sample, and notices a gap or a new server', () => {
  const { log, record } = newLog();
  record(samplesMax, { 1: { clients: 1 } });
  const copy = log.newest();
  record(1, { 1: { clients: 2 } });
  assert.deepEqual(appendSample(copy, log.newest(1)), log.newest());
  record(1, { 1: { clients: 2 } });
  assert.equal(appendSample(copy, log.newest(1)), null);
  const current = log.newest();
  record(1, { 1: { clients: 2 }, 2: { clients: 0 } });
  assert.equal(appendSample(current, log.newest(1)), null);
});

test('figures are totals or maxima, and a board without a sensor has no line', () => {
  const { log, record } = newLog();
  record(1, {
    1: { clients: 2, memoryBytes: 8e7 },
    2: { clients: 3, memoryBytes: 6e7, celsius: 0 },
  });
  const samples = log.newest();
  assert.equal(summarize(metric('clients'), samples, 0), 5);
  assert.equal(summarize(metric('memoryBytes'), samples, 0), 80);
  assert.deepEqual(linesOf(metric('celsius'), samples), [{ sid: 2, values: [0] }]);
});

test('latency is weighted by writes, and compared with ten minutes ago or the oldest minute', () => {
  const { log, record } = newLog();
  const writes = (writesPerSecond: number, writeLatencyMs: number) => ({
    writesPerSecond,
    writeLatencyMs,
  });
  const comparison = () => compare(metric('writeLatencyMs'), log.newest());
  record(12, { 1: writes(1, 50) });
  assert.deepEqual(comparison(), { minutes: 0, before: null, now: 50 });
  record(12, { 1: writes(9, 1), 2: writes(1, 11) });
  assert.deepEqual(comparison(), { minutes: 1, before: 50, now: 2 });
  record(120, { 1: writes(5, 8) });
  assert.deepEqual(comparison(), { minutes: 10, before: 2, now: 8 });
  const trends = [
    latencyTrend(2, 8),
    latencyTrend(8, 2),
    latencyTrend(8, 9),
    latencyTrend(0.2, 0.6),
  ];
  assert.deepEqual(
    trends.map(([text]) => text),
    ['Slower', 'Faster', 'Steady', 'Steady'],
  );
});
