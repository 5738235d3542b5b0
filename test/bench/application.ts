/**
 * `npm run suite -- bench-application [--rounds N] [--apache-rounds N]`: what an unplugged board
 * costs an application, with the library on Picket and with Curator on ZooKeeper. The board has the
 * writer's server and two lock holders. Prints a Markdown table.
 */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Client } from '../../node/client/library/index.ts';
import { ApacheEnsemble } from '../helpers/apache/apache.ts';
import { ClientLink } from '../helpers/clients/client-link.ts';
import { importLibrary } from '../helpers/clients/package-exports.ts';
import { SteeringProxy } from '../helpers/clients/steering-proxy.ts';
import { softwareMissing } from '../helpers/interop/software.ts';
import { awaitLeader, type Ensemble } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { until } from '../helpers/system/processes.ts';
import { startCurator } from '../interop/clients/curator.ts';
import { medianOf } from './results.ts';
import { useScratchDirectory } from './scratch.ts';
import { formatNumber, formatRange, toMarkdown } from './table.ts';

const SESSION_TIMEOUTS_MS = [4000, 10_000];
const TIMING = { tickTimeMs: 2000, initLimit: 10, syncLimit: 5 };
const WRITE_INTERVAL_MS = 10;
const WAIT_MS = 120_000;

type Arguments = readonly [path: string, writer: string, holders: string, rivals: string];

interface Application {
  /** Lines of an event's name and its time. */
  readonly output: string;
  stop(): Promise<unknown>;
}

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '20' },
    'apache-rounds': { type: 'string', default: '10' },
  },
});
for (const [name, value] of Object.entries(values))
  if (!(Number(value) >= 2)) throw new Error(`--${name} must be at least 2`);
const missing = softwareMissing(['curator']);
if (missing !== undefined) throw new Error(missing);
useScratchDirectory();
const { connect } = await importLibrary();

const picket = await PicketEnsemble.start(3, { ...TIMING, nodeFlags: [] });
const ours = await measure(picket, Number(values.rounds), startLibrary);
const apache = await ApacheEnsemble.start(3, TIMING);
const theirs = await measure(apache, Number(values['apache-rounds']), (args) =>
  startCurator('UnpluggedBoard', args),
);
const rows = [...ours].map(([title, figures]) => {
  const both = [figures, theirs.get(title) ?? []];
  const [a = 0, b = 0] = both.map((it) => medianOf(it) ?? 0);
  const cells = both.map((it) => `${formatNumber(medianOf(it) ?? 0)} ms${formatRange(it)}`);
  return [title, ...cells, formatNumber(a / b)];
});
const header = ['Unplugged board', '`picket-zk` on Picket', 'Curator on ZooKeeper', 'Ratio'];
process.stdout.write(`${toMarkdown([header, ...rows])}\n`);

/** The times in milliseconds, by the title of their row. */
async function measure(
  ensemble: Ensemble,
  rounds: number,
  start: (args: Arguments) => Promise<Application>,
): Promise<Map<string, number[]>> {
  const results = new Map<string, number[]>();
  try {
    for (let round = 0; round < rounds; round += 1) {
      const leader = await awaitLeader(ensemble);
      const victim = round % 2 === 0 ? leader : (leader % 3) + 1;
      const record = (what: string, ms: number): void => {
        const title = `${victim === leader ? 'Leader' : 'Follower'}: ${what}`;
        results.set(title, [...(results.get(title) ?? []), ms]);
      };
      const proxy = await SteeringProxy.listen(ensemble);
      const holders = await ClientLink.open([ensemble.server(victim).clientPort]);
      const application = await start([
        `/${round}`,
        proxy.connectString,
        holders.connectString,
        ensemble.connectString,
      ]);
      const timesOf = (event: string): number[] =>
        Array.from(application.output.matchAll(new RegExp(`^${event} (\\d+)\n`, 'gm')), (it) =>
          Number(it[1]),
        );
      await until('the writer', WAIT_MS, () => timesOf('wrote').length > 0);
      await proxy.steer(proxy.sessionIds, victim);
      // The rounds cover the phases of the pings and of the ticks.
      await delay(1000 + (TIMING.tickTimeMs * round) / rounds);
      await ensemble.kill(victim, 'SIGSTOP');
      holders.silence();
      const startMs = Date.now();
      const writesSince = () => timesOf('wrote').filter((atMs) => atMs > startMs);
      await until('the next writes', WAIT_MS, () => writesSince().length > 2);
      const gapsMs = writesSince().map((atMs, index, all) => atMs - (all[index - 1] ?? startMs));
      record('pause of its writer', Math.max(...gapsMs));
      for (const timeoutMs of SESSION_TIMEOUTS_MS) {
        const atMs = await until('the lock', WAIT_MS, () => timesOf(`locked-${timeoutMs}`)[0]);
        record(`lock takeover, ${timeoutMs / 1000} s session`, atMs - startMs);
      }
      await ensemble.kill(victim);
      holders.close();
      await Promise.all([application.stop(), ensemble.restart(victim)]);
      proxy.close();
    }
    return results;
  } finally {
    await ensemble.stop();
  }
}

/** A call that fails, or does not take effect exactly once, fails the benchmark. */
async function startLibrary([path, writers, holders, rivals]: Arguments): Promise<Application> {
  const writer = await connect(writers + path);
  const clients: Client[] = [writer];
  let isStopping = false;
  const application = {
    output: '',
    async stop() {
      isStopping = true;
      const count = await writing;
      assert.equal((await writer.get('/counter'))?.text(), `${count}`);
      assert.equal(await writer.countDescendants('/items'), count);
      await Promise.all(clients.map((it) => it.close()));
    },
  };
  const note = (event: string): void => {
    application.output += `${event} ${Date.now()}\n`;
  };
  await writer.create('/items', '', { parents: true });
  for (const sessionTimeoutMs of SESSION_TIMEOUTS_MS) {
    const holder = await connect(holders + path, { sessionTimeoutMs });
    const rival = await connect(rivals + path, { sessionTimeoutMs });
    clients.push(holder, rival);
    await holder.lock(`/lock-${sessionTimeoutMs}`);
    void rival.lock(`/lock-${sessionTimeoutMs}`).then(() => note(`locked-${sessionTimeoutMs}`));
  }
  const write = async (): Promise<number> => {
    let count = 0;
    for (; !isStopping; count += 1) {
      // Together, so that a write is always in flight when the server turns out to be silent.
      await Promise.all([
        writer.create('/items/item-', '', { sequential: true, protected: false }),
        writer.node('/counter').update((old) => `${Number(old ?? 0) + 1}`),
      ]);
      note('wrote');
      await delay(WRITE_INTERVAL_MS);
    }
    return count;
  };
  const writing = write();
  return application;
}
