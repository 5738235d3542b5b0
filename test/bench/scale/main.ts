/**
 * `npm run suite -- bench-scale [PART...]`: Picket beside ZooKeeper with many members and distant
 * sites. Prints the tables of docs/reference/benchmarks.md, also if it is interrupted.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { wrapInNewNetwork } from '../../../node/tools/lab/boards/virtual/network.ts';
import {
  deviceUnavailableReason,
  virtualUnavailableReason,
} from '../../../node/tools/lab/boards/virtual/requirements.ts';
import { apacheUnavailableReason } from '../../helpers/apache/apache.ts';
import { ZOOKEEPER_LINE } from '../../helpers/apache/versions.ts';
import { log, parsePositive, parseRounds, print, runMain, select } from '../command-line.ts';
import { PicketBuild } from '../picket-build.ts';
import { describeMachine } from '../results.ts';
import { useScratchDirectory } from '../scratch.ts';
import { describeRounds, formatNumber, formatRounds, toMarkdown } from '../table.ts';
import { DISTANT_MEMBERS, type Kind, PARTS, type Part, type Plan, type Sample } from './plan.ts';

const USAGE = `bench-scale [${Object.keys(PARTS).join(' ')}]
  --sizes LIST      for the part "members"; default: 3,10,30
  --servers LIST    of picket,zookeeper; default: both
  --against COMMIT  also measure this commit or release
  --standbys        Picket chooses its voters, as after picket init; by default, roles are fixed
  --rounds N        default: 3
  --seconds N       per measurement, and up to nine times that when idle; default: 10
  --node FILE       Picket's Node.js; default: the packaged one`;

/** Three kinds of this size fit into the subnet of the virtual boards. */
const MEMBERS_MAX = 80;

await runMain(async () => {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      sizes: { type: 'string', default: '3,10,30' },
      servers: { type: 'string' },
      against: { type: 'string' },
      standbys: { type: 'boolean', default: false },
      rounds: { type: 'string', default: '3' },
      seconds: { type: 'string', default: '10' },
      node: { type: 'string' },
      help: { type: 'boolean' },
    },
  });
  if (values.help) return print(USAGE);
  const choices = { members: 'members', sites: 'sites', observer: 'observer' } as const;
  const parts = select<Part>('part', choices, positionals);
  const names = { picket: 'picket', zookeeper: 'zookeeper' };
  const servers = select('server', names, values.servers?.split(',') ?? []);
  const sizes = values.sizes.split(',').map(parseSize);
  const rounds = parseRounds(values.rounds);
  const windowMs = 1000 * parsePositive('seconds', values.seconds);
  const missing =
    virtualUnavailableReason() ??
    (parts.some((it) => it !== 'members') ? deviceUnavailableReason('tun') : undefined) ??
    (servers.includes('zookeeper') ? apacheUnavailableReason() : undefined);
  if (missing !== undefined) throw new Error(missing);

  // The worker removes its own files, after it has killed the servers.
  const env = { ...process.env };
  useScratchDirectory();
  // This may download, which the worker cannot.
  const build = await PicketBuild.current(values.node);
  const kinds: Kind[] = [];
  if (servers.includes('picket')) kinds.push({ title: 'Picket', picket: build.command() });
  const { against, standbys: hasStandbys } = values;
  if (against !== undefined)
    kinds.push({ title: `Picket ${against}`, picket: build.atCommit(against).command() });
  if (servers.includes('zookeeper')) kinds.push({ title: `ZooKeeper ${ZOOKEEPER_LINE}` });
  const boardsPerKind = Math.max(DISTANT_MEMBERS, ...(parts.includes('members') ? sizes : []));
  const plan = { parts, kinds, sizes, rounds, windowMs, hasStandbys, boardsPerKind };

  const samples: Sample[] = [];
  const machine = describeMachine(build.nodeVersion);
  process.once('exit', () => {
    if (samples.length === 0) return;
    for (const part of new Set(samples.map((it) => it.part)))
      print(`\n${formatTable(plan, part, samples)}`);
    const roles = hasStandbys ? 'automatic voters' : 'fixed roles';
    print(`\n${describeRounds(rounds)}, with ${roles}, on one machine: ${machine}.`);
  });
  process.exitCode = await runWorker(plan, env, samples);
});

function parseSize(text: string): number {
  const size = Number(text);
  if (Number.isInteger(size) && size >= 3 && size <= MEMBERS_MAX) return size;
  throw new Error(`--sizes must list whole numbers from 3 to ${MEMBERS_MAX}, not '${text}'`);
}

/** Resolves to the exit code. The worker cleans up and exits when this process does. */
async function runWorker(plan: Plan, env: NodeJS.ProcessEnv, samples: Sample[]): Promise<number> {
  const [program, ...args] = wrapInNewNetwork(plan.boardsPerKind * plan.kinds.length, [
    process.execPath,
    path.join(import.meta.dirname, 'worker.js'),
    JSON.stringify(plan),
  ]);
  const worker = spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'], env });
  worker.on('message', (sample: Sample) => {
    samples.push(sample);
    const { section, kind, figures } = sample;
    const text = Object.entries(figures).map(([label, it]) => `${label}: ${formatNumber(it)}`);
    log(`[${Math.round(process.uptime())} s] ${section}, ${kind}: ${text.join('; ')}`);
  });
  const [code] = await once(worker, 'close');
  return code ?? 1;
}

function formatTable({ kinds }: Plan, part: Part, samples: readonly Sample[]): string {
  const titles = kinds.map(({ title }) => title);
  const rows = [[PARTS[part], ...titles]];
  for (const section of new Set(samples.flatMap((it) => (it.part === part ? it.section : [])))) {
    const own = samples.filter((it) => it.section === section);
    rows.push([`**${section}**`, ...titles.map(() => '')]);
    for (const label of new Set(own.flatMap(({ figures }) => Object.keys(figures)))) {
      const valuesOf = (kind: string): number[] =>
        own.filter((it) => it.kind === kind).flatMap(({ figures }) => figures[label] ?? []);
      const rounds = own.find(({ figures }) => label in figures)?.rounds ?? 0;
      rows.push([label, ...titles.map((kind) => formatRounds(valuesOf(kind), rounds))]);
    }
  }
  return toMarkdown(rows);
}
