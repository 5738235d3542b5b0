/**
 * `npm run suite -- bench-failover`: the write outage when the leader fails. Alternates between
 * three Picket servers and, if installed, three ZooKeeper servers, with default settings.
 */
import fs from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { ApacheEnsemble, apacheUnavailableReason } from '../helpers/apache/apache.ts';
import { startHosts } from '../helpers/boards/board-host.ts';
import type { Ensemble } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { killAll } from '../helpers/system/processes.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';
import type { Gap } from './failover-gap.ts';
import { FAILURE_SIGNALS, type LeaderFailure, runRound } from './failover-round.ts';
import { formatTable, type Series } from './failover-table.ts';

const HELP = `usage: npm run suite -- bench-failover [options]
  --rounds N     rounds per failure type (default 10)
  --ends LIST    failure types: kill, stop, hang, gasp (default: all)
  --writers N    writers per surviving server (default 4), one write at a time each
  --bytes N      data size of a write (default 100)
  --picket       skip ZooKeeper
  --hosts        run a host agent for each Picket server, which kills it if it hangs
  --json FILE    also save every round
Times are milliseconds without an acknowledged write. "one writer" is the median of the longest wait
of a single writer; "before" is the median of the longest earlier gap (background noise).`;

const PICKET = 'Picket';
const APACHE = 'ZooKeeper';
/** ZooKeeper's defaults, which override the test helpers' shorter timeouts. */
const DEFAULTS = { tickTimeMs: 2000, initLimit: 10, syncLimit: 5 };

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '10' },
    ends: { type: 'string', default: Object.keys(FAILURE_SIGNALS).join(',') },
    writers: { type: 'string', default: '4' },
    bytes: { type: 'string', default: '100' },
    picket: { type: 'boolean', default: false },
    hosts: { type: 'boolean', default: false },
    json: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

function parseCount(name: 'rounds' | 'writers' | 'bytes'): number {
  const value = Number(values[name]);
  if (!Number.isInteger(value) || value < 1) throw new Error(`--${name} must be at least 1`);
  return value;
}

function parseFailures(): LeaderFailure[] {
  const known = Object.keys(FAILURE_SIGNALS);
  return values.ends.split(',').map((name) => {
    if (!isLeaderFailure(name))
      throw new Error(`--ends takes a list of ${known.join(', ')}, not "${name}"`);
    return name;
  });
}

function isLeaderFailure(name: string): name is LeaderFailure {
  return Object.hasOwn(FAILURE_SIGNALS, name);
}

async function startPicket(dir: string): Promise<Ensemble> {
  const keyFile = path.join(dir, 'key');
  fs.writeFileSync(keyFile, 'a key that all peers of this bench share\n', { mode: 0o600 });
  const ensemble = await PicketEnsemble.start(3, {
    ...DEFAULTS,
    config: [`picket.cluster.keyFile=${keyFile}`, ...(values.hosts ? ['picket.trial=true'] : [])],
    nodeFlags: [],
  });
  if (values.hosts) await startHosts(ensemble);
  return ensemble;
}

async function startAll(dir: string): Promise<Map<string, Ensemble>> {
  const ensembles = new Map<string, Ensemble>([[PICKET, await startPicket(dir)]]);
  const skipReason = values.picket ? 'disabled by --picket' : apacheUnavailableReason();
  if (skipReason === undefined) ensembles.set(APACHE, await ApacheEnsemble.start(3, DEFAULTS));
  else print(`without ${APACHE}: ${skipReason}`);
  return ensembles;
}

async function measure(ensembles: ReadonlyMap<string, Ensemble>): Promise<Series[]> {
  const ends = parseFailures();
  const options = { writersPerServer: parseCount('writers'), dataBytes: parseCount('bytes') };
  const rounds = parseCount('rounds');
  const allSeries: (Series & { readonly gaps: Gap[] })[] = ends.flatMap((end) =>
    [...ensembles.keys()]
      // Only Picket sends a dying gasp.
      .filter((server) => end !== 'gasp' || server === PICKET)
      .map((server) => ({ server, end, gaps: [] })),
  );
  for (let round = 1; round <= rounds; round += 1) {
    for (const { server, end, gaps } of allSeries) {
      const ensemble = ensembles.get(server);
      if (ensemble === undefined) continue;
      const gap = await runRound(ensemble, { end, ...options });
      gaps.push(gap);
      print(`${round}/${rounds} ${end} ${server}: ${gap.anyMs.toFixed(1)} ms`);
    }
  }
  return allSeries;
}

async function main(): Promise<void> {
  const dir = tempDir();
  const ensembles = await startAll(dir);
  try {
    const allSeries = await measure(ensembles);
    print(`\n${formatTable(allSeries, APACHE)}`);
    if (values.json !== undefined) fs.writeFileSync(values.json, `${JSON.stringify(allSeries)}\n`);
  } finally {
    await Promise.all([...ensembles.values()].map((ensemble) => ensemble.stop()));
    killAll();
  }
}

if (values.help) print(HELP);
else await main();
