/**
 * `npm run suite -- bench-field [CONDITION...]`: Picket beside ZooKeeper on slow cards and weak
 * links. Prints a Markdown table. Each round has a new ensemble.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { errorMessage } from '../../../node/core/system-error.ts';
import type { Boards } from '../../../node/tools/lab/boards/boards.ts';
import type { Program } from '../../../node/tools/lab/boards/faults.ts';
import { virtualUnavailableReason } from '../../../node/tools/lab/boards/virtual/requirements.ts';
import { LAST_RELEASE } from '../../helpers/apache/released.ts';
import { ZOOKEEPER_LINE } from '../../helpers/apache/versions.ts';
import { softwareMissing } from '../../helpers/interop/software.ts';
import { awaitLeader } from '../../helpers/lab/lab-boards.ts';
import { log, parsePositive, parseRounds, print, runMain, select } from '../command-line.ts';
import { formatNumber, formatRounds, toMarkdown } from '../table.ts';
import type { FieldClient } from './client.ts';
import { type Condition, defineConditions, type Figures } from './conditions.ts';
import { openEnsemble } from './ensemble.ts';

const USAGE = `bench-field [${Object.keys(defineConditions(1)).join(' ')}]
  --rounds N       default: 3
  --servers LIST   of picket,zookeeper,release; by default, the release only fails over
  --parallel N     ensembles side by side for jitter and copies; default: 6
  --scale FACTOR   for the tree sizes and the duration of the jitter; default: 1`;

const SERVERS: Readonly<Record<string, { program: Program; title: string }>> = {
  picket: { program: 'this', title: 'Picket' },
  zookeeper: { program: 'apache', title: `ZooKeeper ${ZOOKEEPER_LINE}` },
  release: { program: 'other', title: `Picket ${LAST_RELEASE.version}` },
};
/** Between rounds that run side by side, so that their servers do not start at the same time. */
const STAGGER_MS = 2500;

interface Result {
  readonly program: Program;
  readonly figures: Figures;
}

await runMain(async () => {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      rounds: { type: 'string', default: '3' },
      servers: { type: 'string' },
      parallel: { type: 'string', default: '6' },
      scale: { type: 'string', default: '1' },
      help: { type: 'boolean' },
    },
  });
  if (values.help) return print(USAGE);
  const rounds = parseRounds(values.rounds);
  const parallel = Math.ceil(parsePositive('parallel', values.parallel));
  const conditions = select(
    'condition',
    defineConditions(parsePositive('scale', values.scale)),
    positionals,
  );
  const servers = select('server', SERVERS, values.servers?.split(',') ?? []);
  const columns = servers.map(({ program }) => program);
  const missing =
    virtualUnavailableReason() ?? softwareMissing(columns.includes('apache') ? ['zookeeper'] : []);
  if (missing !== undefined) throw new Error(missing);

  const rows = [['Condition', ...servers.map(({ title }) => title)]];
  for (const condition of conditions) {
    const hasRelease = condition.isFailover || values.servers !== undefined;
    const programs = columns.filter((program) => hasRelease || program !== 'other');
    const pending = Array.from({ length: rounds }, () => programs).flat();
    const results: Result[] = [];
    while (pending.length > 0)
      results.push(
        ...(await runRounds(condition, pending.splice(0, condition.mostlyWaits ? parallel : 1))),
      );
    rows.push(...toRows(condition, columns, results, rounds));
  }
  print(toMarkdown(rows));
});

/** Prepares the rounds in turn, and measures them side by side. A failed round has no figures. */
async function runRounds(condition: Condition, programs: readonly Program[]): Promise<Result[]> {
  const ensembles: Boards[] = [];
  const clients: FieldClient[] = [];
  const prepare = async (program: Program): Promise<() => Promise<Figures>> => {
    const boards = await openEnsemble(program, !condition.isFailover);
    ensembles.push(boards);
    await boards.start();
    return condition.prepare({ boards, program, clients, leader: await awaitLeader(boards) });
  };
  const prepared = [];
  for (const program of programs)
    prepared.push({ program, measure: await prepare(program).catch(reportFailure) });
  const results = await Promise.all(
    prepared.map(async ({ program, measure }, index) => {
      await delay(index * STAGGER_MS);
      const figures = (await measure?.().catch(reportFailure)) ?? {};
      const text = Object.entries(figures).map(([label, it]) => `${label}: ${formatNumber(it)}`);
      log(`[${Math.round(process.uptime())} s] ${condition.title}, ${program}: ${text.join('; ')}`);
      return { program, figures };
    }),
  );
  for (const client of clients) client.close();
  await Promise.all(ensembles.map((boards) => boards.close()));
  return results;
}

function reportFailure(error: unknown): undefined {
  log(`a round failed: ${errorMessage(error)}`);
  process.exitCode = 1;
}

function toRows(
  { title }: Condition,
  columns: readonly Program[],
  results: readonly Result[],
  rounds: number,
): string[][] {
  const labels = new Set(results.flatMap(({ figures }) => Object.keys(figures)));
  const cell = (label: string, program: Program): string => {
    const all = results
      .filter((it) => it.program === program)
      .flatMap((it) => it.figures[label] ?? []);
    return formatRounds(all, rounds);
  };
  return [
    [`**${title}**`, ...columns.map(() => '')],
    ...[...labels].map((label) => [label, ...columns.map((program) => cell(label, program))]),
  ];
}
