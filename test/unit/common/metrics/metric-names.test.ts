/**
 * Compares Picket's metric names with those captured from Apache ZooKeeper 3.8 (standalone and a
 * three-server ensemble) and those used by public dashboards and alert rules.
 * docs/reference/metrics.md lists each metric with its kind, and the missing ones.
 */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { describe, it } from 'node:test';
import { MetricsRegistry } from '../../../../node/common/metrics/metrics.ts';
import { DEFAULT_FAULT_RULES } from '../../../../node/common/signals/fault-rules.ts';
import { FlashMonitor } from '../../../../node/common/signals/flash-monitor.ts';
import { parseQuota } from '../../../../node/core/tree/quota.ts';
import { PrometheusPort } from '../../../../node/server/admin/prometheus.ts';
import { metricsView } from '../../../../node/server/admin/view/server-metrics.ts';
import type { ServerView } from '../../../../node/server/admin/view/view-types.ts';
import { mntrText } from '../../../../node/server/admin/words/mntr.ts';
import { PortStats } from '../../../../node/server/net/client/connection-stats.ts';
import { BoardMonitor } from '../../../../node/server/runtime/board/board-monitor.ts';
import { REJOIN_TIMEOUTS } from '../../../../node/server/runtime/board/rejoin-backoff.ts';
import { parseMntr } from '../../../helpers/admin/four-letter.ts';
import { LEADER } from '../../../helpers/admin/server-view.ts';
import { board, boardsView, ensemble } from '../../../helpers/boards/board-views.ts';
import { FakeBoardSource } from '../../../helpers/boards/fake-board.ts';
import { codesIn, rowsOf } from '../../../helpers/repository/pages.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { VirtualClock } from '../../../helpers/sim/virtual-time.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

const ROOT = new URL('../../../../../', import.meta.url);

function fixture<T>(name: string): Readonly<Record<string, T>> {
  return JSON.parse(fs.readFileSync(new URL(`test/fixtures/${name}`, ROOT), 'utf8'));
}

/** Kinds: `value`, `summary` (count, sum, min, avg, max) and `detailed` (adds percentiles). */
const apache = {
  ...fixture<string>('four-letter/apache-3.8-metrics.json'),
  // Added in 3.9.
  snapshot_error_count: 'value',
  snapshot_rate_limited_count: 'value',
  restore_time: 'summary',
  restore_error_count: 'value',
  restore_rate_limited_count: 'value',
};
const queries = fixture<readonly string[]>('dashboard-queries.json');

const page = fs.readFileSync(new URL('docs/reference/metrics.md', ROOT), 'utf8');

/** Each metric in the manual with its kind. A row with several metrics may list several kinds. */
function readManualKinds(): Map<string, string> {
  const kinds = new Map<string, string>();
  for (const [names, kind = ''] of rowsOf(page, 'metric')) {
    const each = kind.split(', ');
    for (const [index, name] of codesIn(names).entries()) {
      assert.equal(kinds.has(name), false, `${name} is listed twice`);
      kinds.set(name, each[index] ?? each[0] ?? '');
    }
  }
  return kinds;
}

/** A leader whose registry has a value for one key of each set. */
function view(): ServerView {
  const metrics = new MetricsRegistry();
  for (const set of Object.values(metrics.namespaces)) set.record('app', 1);
  for (const set of Object.values(metrics.peers)) set.record('2', 1);
  metrics.recordQuotaError('/app');
  function* entries() {
    yield { path: '/app', limits: parseQuota(null), usage: parseQuota(null) };
  }
  const source = { metrics, clientPort: { stats: new PortStats() } };
  return { ...LEADER, metrics: metricsView(source, { entries }) };
}

/** The gauges of an SD card that reports full wear data, and of a board with sensors. */
async function boardGauges(): Promise<Pick<ServerView, 'flash' | 'board'>> {
  const timers = new ManualTimers();
  const log = new RecordingLog();
  const flash = new FlashMonitor({
    config: { ratedTerabytes: undefined, dailyBudgetMb: undefined },
    timers,
    log,
    readDevice: () => CARD,
    uptimeSeconds: () => 86_400,
    processBytes: () => 0,
  });
  const source = new FakeBoardSource();
  source.setReading('heat', 50);
  const board = new BoardMonitor({
    source,
    boards: { setLocalState: () => undefined, hasHealthyCandidate: () => false, rejoinWait: null },
    clock: new VirtualClock(),
    log,
    config: {
      file: 'zoo.cfg',
      installation: 'manual',
      isObserver: false,
      faults: DEFAULT_FAULT_RULES,
    },
    rejoinTimeouts: REJOIN_TIMEOUTS,
    server: {
      role: 'following',
      peer: { othersHaveLeader: true },
      step: () => undefined,
      transferLeadership: () => undefined,
      failStop: () => undefined,
    },
  });
  await board.start();
  board.stop();
  const { journal } = new MetricsRegistry();
  return { flash: [...flash.gauges(journal)], board: [...board.gauges()] };
}

const CARD = {
  name: 'mmcblk0',
  isCard: true,
  sizeBytes: 32e9,
  writtenBytes: 1e9,
  lifetimeBytes: 1e9,
  usedPercent: 10,
};

/** The kind of each metric in mntr output. */
function parseKinds(text: string): Map<string, string> {
  const names = [...parseMntr(text).keys()].map((key) => key.slice('zk_'.length));
  const all = new Set(names);
  const kinds = new Map<string, string>();
  for (const name of names) {
    const [, prefix = '', rest = ''] =
      /^(avg|min|max|cnt|sum|p50|p95|p99|p999)_(.*)$/.exec(name) ?? [];
    const isPart = all.has(`cnt_${rest}`);
    const family = (isPart ? rest : name).replace(/^(?:app|2)_/, '');
    if (!isPart) kinds.set(family, 'value');
    else if (prefix.startsWith('p')) kinds.set(family, 'detailed');
    else if (!kinds.has(family)) kinds.set(family, 'summary');
  }
  return kinds;
}

async function scrape(): Promise<string> {
  const port = new PrometheusPort({
    host: '127.0.0.1',
    port: 0,
    hasProcessMetrics: true,
    view,
    log: new RecordingLog(),
  });
  await port.start();
  try {
    return await (await fetch(`http://127.0.0.1:${port.port}/metrics`)).text();
  } finally {
    await port.close();
  }
}

function parseSampleNames(text: string): Set<string> {
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return new Set(lines.map((line) => /^\w+/.exec(line)?.[0] ?? ''));
}

describe('the metrics', () => {
  const missing = new Set(rowsOf(page, 'ZooKeeper metric').flatMap(([names]) => codesIn(names)));

  it("match ZooKeeper's in mntr, except for those that the manual lists as missing", () => {
    const actual = parseKinds(mntrText(view()));
    const expected = Object.entries(apache).filter(([name]) => !missing.has(name));
    assert.ok(expected.length > 130);
    const exported = expected.map(([name]) => [name, actual.get(name) ?? 'missing']);
    assert.deepEqual(exported, expected);
  });

  it('match the tables in the manual exactly, including their kinds', async () => {
    const counts = { received: 0, refused: 0, throttled: 0, superseded: 0, droppedReplies: 0 };
    const requests = { isListening: true, ...counts };
    const retained = { state: 'verified', reason: '', wrong: 0, repairs: 0 } as const;
    const mqtt = {
      state: 'publishing',
      reason: '',
      lag: 0,
      resyncs: 1,
      requests,
      retained,
    } as const;
    const certificates = [{ key: 'ssl.keyStore.location', subject: 'CN=pi2', expiresAtMs: 1000 }];
    const own = board(2, { certificates });
    const data = { state: 'intact', reason: '', repairs: 0, scrubs: 0 } as const;
    const automaticVoters = { max: 3, standbys: [], waitsFor: '', lastChange: null };
    const boards = {
      ...boardsView(ensemble({ askedSid: 2 })),
      mqtt,
      data,
      automaticVoters,
      heartbeat: { timeoutMs: 600, reason: '' },
      boards: [own],
    };
    const backups = { lastBackupSeconds: 1, lastExternalBackupSeconds: 1 };
    const optional = { ...(await boardGauges()), boards, ...backups };
    const actualKinds = parseKinds(mntrText({ ...view(), ...optional }));
    // These values are not numeric.
    for (const name of ['version', 'server_state', 'peer_state']) actualKinds.delete(name);
    assert.deepEqual([...readManualKinds()].sort(), [...actualKinds].sort());
  });

  it('listed as missing are not exported, and exist in ZooKeeper or a dashboard', async () => {
    const exported = new Set([
      ...parseKinds(mntrText(view())).keys(),
      ...parseSampleNames(await scrape()),
    ]);
    const queried = new Set(Object.values(queries).flat());
    for (const name of missing) {
      assert.equal(exported.has(name), false, `${name} is exported`);
      assert.ok(name in apache || queried.has(name), `${name} is not a ZooKeeper metric`);
    }
  });

  for (const [dashboard, names] of Object.entries(queries)) {
    it(`used by ${dashboard} are exported to Prometheus`, async () => {
      const samples = parseSampleNames(await scrape());
      const absent = names.filter((name) => !samples.has(name) && !missing.has(familyOf(name)));
      // GC metrics appear only after the first collection.
      assert.deepEqual(
        absent.filter((name) => name !== 'jvm_gc_collection_seconds_sum'),
        [],
      );
    });
  }
});

/** The manual's name for the summary that a sample belongs to. */
function familyOf(sample: string): string {
  return sample.replace(/_(?:sum|count)$/, '');
}
