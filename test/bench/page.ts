/**
 * `npm run suite -- bench-page`: the web UI's load time on a slow board, the effect of 100 open
 * pages on writers, the cost of the charts' history, and the cost of browsing a million znodes.
 * Uses one standalone server.
 */
import fs from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import v8 from 'node:v8';
import vm from 'node:vm';
import type { Page } from 'playwright-core';
import type { ZooKeeperClient } from '../../node/client/session/zookeeper-client.ts';
import { systemClock } from '../../node/common/system/system-clock.ts';
import { SampleLog } from '../../node/server/admin/web-ui/history/sample-log.ts';
import { WEB_UI_LIMITS } from '../../node/server/admin/web-ui/limits.ts';
import { awaitAdminPort } from '../helpers/admin/admin-port.ts';
import { openBrowser } from '../helpers/admin/browser.ts';
import { connectAsAna, WEB_UI_CONFIG, WebUiClient } from '../helpers/admin/web-ui.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { bytes, create } from '../helpers/tree/tree-driver.ts';
import { Bystander } from './bystander.ts';
import { cgroupsMissing, withCpuLimit } from './cgroup.ts';
import { PicketBuild } from './picket-build.ts';
import { cpuSeconds } from './process-usage.ts';
import { medianOf } from './results.ts';
import { useScratchDirectory } from './scratch.ts';

interface BenchServer {
  readonly pid: number;
  readonly clientPort: number;
  readonly adminPort: number;
  readonly client: ZooKeeperClient;
}

interface Times {
  readonly usableMs: number;
  readonly chartsMs: number;
}

const PARTS = new Map(
  Object.entries({
    start: measureStartup,
    writers: measureWriters,
    history: measureHistory,
    million: measureLargeTree,
  }),
);
const HELP = `usage: npm run suite -- bench-page [PART...] [--rounds N] [--node FILE]
parts: ${[...PARTS.keys()].join(', ')}`;
const DATA = bytes('a reading of some sensor '.repeat(4));

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '5' },
    node: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});
const rounds = Number(values.rounds);

/** Time from the request until the boards and the charts are displayed, with an empty cache. */
async function measureStartup({ pid, adminPort }: BenchServer): Promise<void> {
  const obstacle = cgroupsMissing();
  if (obstacle !== undefined) return print(`load time not measured: ${obstacle}`);
  const build = await PicketBuild.current(values.node);
  const browser = await openBrowser();
  const load = async (server: number, port: number, last: string, tab: Page): Promise<Times> => {
    await tab.addInitScript(`new MutationObserver(() => {
      if (document.querySelector('article')) window.usableMs ??= performance.now();
      if (document.querySelector('canvas')) window.chartsMs ??= performance.now();
    }).observe(document, { childList: true, subtree: true })`);
    await withCpuLimit([server], 1 / 4, async () => {
      await tab.goto(`http://127.0.0.1:${port}/`);
      await tab.locator(last).first().waitFor();
    });
    const times = await tab.evaluate<Times>('({ usableMs, chartsMs: window.chartsMs })');
    await tab.close();
    return times;
  };
  const loadFirst = async (): Promise<number> => {
    // Open the tab first, because starting its process keeps the machine busy for a while.
    const tab = await browser.newPage();
    const options = { config: WEB_UI_CONFIG, commandOf: () => build.command() };
    const fresh = await PicketEnsemble.start(1, options);
    try {
      const port = await awaitAdminPort(fresh, 1);
      return (await load(Number(fresh.pid(1)), port, 'article', tab)).usableMs;
    } finally {
      await fresh.stop();
    }
  };
  const loadLater = async (): Promise<Times> =>
    load(pid, adminPort, 'canvas', await browser.newPage());
  try {
    // A browser's first page is slow whatever the server does.
    await loadLater();
    const later: Times[] = [];
    while (later.length < rounds) later.push(await loadLater());
    print(`usable with a quarter of a core: ${median(later.map((it) => it.usableMs))} ms`);
    print(`  with the charts: ${median(later.map((it) => it.chartsMs))} ms`);
    const first: number[] = [];
    while (first.length < rounds) first.push(await loadFirst());
    const times = `${median(first)} ms, at most ${Math.max(...first).toFixed(1)} ms`;
    print(`  at the first request after startup, on Node.js ${build.nodeVersion}: ${times}`);
  } finally {
    await browser.close();
  }
}

/** An idle page only holds its event stream open. Every write affects every stream. */
async function measureWriters({ pid, adminPort, client }: BenchServer): Promise<void> {
  await client.multi(Array.from({ length: 1000 }, (_, i) => create(`/n${i}`)));
  const measure = async (pages: number): Promise<{ rate: number; cpuUs: number }> => {
    const streams = await Promise.all(
      Array.from({ length: pages }, () => new WebUiClient(adminPort).live('/')),
    );
    const [sinceMs, cpu] = [performance.now(), cpuSeconds([pid])];
    let count = 0;
    const write = async (): Promise<void> => {
      while (performance.now() - sinceMs < 3000) await client.setData(`/n${count++ % 1000}`, DATA);
    };
    await Promise.all(Array.from({ length: 200 }, write));
    const rate = (1000 * count) / (performance.now() - sinceMs);
    const cpuUs = (1e6 * (cpuSeconds([pid]) - cpu)) / count;
    for (const stream of streams) stream.close();
    return { rate, cpuUs };
  };
  await measure(100);
  const pairs = [];
  while (pairs.length < rounds) pairs.push({ none: await measure(0), hundred: await measure(100) });
  for (const pages of ['none', 'hundred'] as const) {
    const rate = median(pairs.map((pair) => pair[pages].rate));
    const cpuUs = median(pairs.map((pair) => pair[pages].cpuUs));
    print(`open pages, ${pages}: ${rate} writes/s, ${cpuUs} µs of CPU time each`);
  }
  print(
    `  writers lose ${median(pairs.map((it) => 100 - (100 * it.hundred.rate) / it.none.rate))} %`,
  );
}

/** Nobody opens the page. The server's resident memory varies by more than the history's size. */
async function measureHistory({ pid }: BenchServer): Promise<void> {
  const writtenBytes = (): number =>
    Number(/^write_bytes: (\d+)/m.exec(fs.readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);
  await delay(WEB_UI_LIMITS.sampleIntervalMs);
  const [written, cpu] = [writtenBytes(), cpuSeconds([pid])];
  const seconds = (rounds * WEB_UI_LIMITS.sampleIntervalMs) / 1000;
  await delay(1000 * seconds);
  const percent = ((100 * (cpuSeconds([pid]) - cpu)) / seconds).toFixed(2);
  print(`idle for ${seconds} s: ${writtenBytes() - written} bytes to disk, ${percent} % of a core`);
  for (const servers of [3, WEB_UI_LIMITS.sampledServersMax]) {
    print(`  a full history of ${servers} servers: ${Math.round(historyBytes(servers) / 1000)} kB`);
  }
}

/** The mean of many histories, because the heap of this process varies too. */
function historyBytes(servers: number): number {
  v8.setFlagsFromString('--expose-gc');
  const collectGarbage: () => void = vm.runInNewContext('gc');
  const usedBytes = (): number => {
    // The second collection waits until the first has freed its array buffers.
    collectGarbage();
    collectGarbage();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  };
  const sample = new Map(Array.from({ length: servers }, (_, sid) => [sid, { clients: 1 }]));
  const before = usedBytes();
  const logs = Array.from({ length: 50 }, () => new SampleLog(systemClock));
  for (const log of logs) while (log.serial < 2 * WEB_UI_LIMITS.samplesMax) log.record(1, sample);
  return (usedBytes() - before) / logs.length;
}

async function measureLargeTree({
  pid,
  clientPort,
  adminPort,
  client,
}: BenchServer): Promise<void> {
  await client.multi([create('/big'), create('/bystander')]);
  for (let done = 0; done < 1_000_000; done += 2000) {
    await client.multi(
      Array.from({ length: 2000 }, (_, i) => ({
        ...create(`/big/sensor-${done + i}`),
        data: DATA,
      })),
    );
  }
  const webClient = new WebUiClient(adminPort);
  await webClient.get('me');
  const bystander = await Bystander.start(clientPort, '/bystander');
  const operations = {
    idle: () => delay(1000, {}),
    'a page of a million children': () => webClient.get('children?path=/big&after=sensor-5'),
    'the same in natural order': () =>
      webClient.get('children?path=/big&after=sensor-5&order=natural&values=true'),
    'a search through them, 100 bytes each': () =>
      webClient.get('search?path=/&text=sensor-999999'),
  };
  for (const [title, work] of Object.entries(operations)) {
    const [times, waits]: [number[], number[]] = [[], []];
    const cpu = cpuSeconds([pid]);
    while (times.length < rounds) {
      await bystander.waits();
      const sinceMs = performance.now();
      const { error } = await work();
      if (error !== undefined) throw new Error(error);
      times.push(performance.now() - sinceMs);
      waits.push(Math.max(...Object.values(await bystander.waits())));
    }
    const cpuMs = Math.round((1000 * (cpuSeconds([pid]) - cpu)) / rounds);
    print(`${title}: ${median(times)} ms, ${cpuMs} ms of CPU time`);
    print(`  longest wait of another client: ${median(waits)} ms`);
  }
  await bystander.stop();
}

function median(figures: number[]): string {
  return (medianOf(figures) ?? Number.NaN).toFixed(1);
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

async function main(): Promise<void> {
  useScratchDirectory();
  for (const [name, part] of PARTS) {
    if (positionals.length > 0 && !positionals.includes(name)) continue;
    const ensemble = await PicketEnsemble.start(1, {
      config: WEB_UI_CONFIG,
      tickTimeMs: 2000,
      nodeFlags: [],
    });
    const client = await connectAsAna(ensemble);
    try {
      const { clientPort } = ensemble.server(1);
      await part({
        pid: Number(ensemble.pid(1)),
        clientPort,
        adminPort: await awaitAdminPort(ensemble, 1),
        client,
      });
    } finally {
      await client.close();
      await ensemble.stop();
    }
  }
}

if (!values.help && rounds >= 1 && positionals.every((name) => PARTS.has(name))) await main();
else {
  print(HELP);
  process.exitCode = values.help ? 0 : 2;
}
