/**
 * `npm run bench`: compares Picket with Apache ZooKeeper and etcd, if installed, in one run on this
 * machine. Prints a table, and optionally saves the values, draws a chart and updates
 * docs/reference/benchmarks.md.
 */

import fs from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { errorMessage } from '../../node/core/system-error.ts';
import { REPO_DIR } from '../helpers/servers/picket.ts';
import {
  BOARD_NAMES,
  type BoardModel,
  boardModel,
  boardsMissing,
  DEFAULT_MIPS,
} from './board-model.ts';
import { BOARD_TEST_NAMES, Campaign, RATE_FIGURE, TEST_NAMES } from './campaign.ts';
import { renderSvg } from './chart.ts';
import { log, parsePositive, parseRounds, print, runMain } from './command-line.ts';
import { expectComplete, PAGE, rewritePage, updatePage } from './docs-page.ts';
import { etcd } from './etcd-kind.ts';
import { PicketBuild } from './picket-build.ts';
import { PICKET_KIND, parseResults, type Results } from './results.ts';
import { useScratchDirectory } from './scratch.ts';
import type { ServerKind } from './server-kind.ts';
import { formatMarkdown, formatText } from './table.ts';
import { picketKind, zookeeper } from './zookeeper-kinds.ts';

const NAMES = ['picket', 'zookeeper', 'etcd'];

const HELP = `usage: npm run bench -- [test...] [options]
tests: ${TEST_NAMES.join(' ')}
with --board: ${BOARD_TEST_NAMES.join(' ')}
  (a name selects all tests with that prefix; default: all)
  --board NAME    limit each server to a model of a board: ${BOARD_NAMES.join(' or ')}; needs root
  --mips N        for --board, the 7-Zip rating of one of these cores (default ${DEFAULT_MIPS})
  --quick         one round with short workloads
  --rounds N      (default 3)
  --seconds N     measurement time per workload (default 3)
  --warmup N      seconds of warm-up (default: what each kind of server needs)
  --node FILE     Picket's Node.js (default: the packaged one)
  --servers LIST  any of ${NAMES.join(',')} (default: all installed)
  --json FILE     save all values after each round
  --markdown      print the table as markdown
  --svg FILE      draw a chart
  --docs          update the table in ${PAGE} and its chart; needs a complete run
  --from FILE     load values saved with --json instead of measuring
Exits with code 1 if a test fails or is skipped.`;

function parseOptions() {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      board: { type: 'string' },
      mips: { type: 'string' },
      warmup: { type: 'string' },
      node: { type: 'string' },
      quick: { type: 'boolean', default: false },
      rounds: { type: 'string' },
      seconds: { type: 'string' },
      servers: { type: 'string' },
      json: { type: 'string' },
      markdown: { type: 'boolean', default: false },
      svg: { type: 'string' },
      docs: { type: 'boolean', default: false },
      from: { type: 'string' },
      help: { type: 'boolean', default: false },
    },
  });
  return { ...values, testNames: positionals };
}

type Options = ReturnType<typeof parseOptions>;

function selectTests({ board, testNames }: Options): ReadonlySet<string> {
  const names = board === undefined ? TEST_NAMES : BOARD_TEST_NAMES;
  if (testNames.length === 0) return new Set(names);
  const selected = testNames.flatMap((name) => {
    const matches = names.filter((test) => test.startsWith(name));
    if (matches.length > 0) return matches;
    throw new Error(`unknown test '${name}'; choose from ${names.join(', ')}`);
  });
  // The latency test runs at a fraction of the throughput that `RATE_FIGURE` measures.
  return new Set(selected.includes('latency') ? [...selected, RATE_FIGURE] : selected);
}

function selectKinds(build: PicketBuild, servers: string | undefined): ServerKind[] {
  const requested = servers?.toLowerCase().split(',');
  const unknown = requested?.find((name) => !NAMES.includes(name));
  if (unknown !== undefined)
    throw new Error(`--servers takes a list of ${NAMES}, not '${unknown}'`);
  return [picketKind(PICKET_KIND, build), zookeeper, etcd].filter((kind) => {
    if (requested !== undefined && !requested.includes(kind.name.toLowerCase())) return false;
    const skipReason = kind.skipReason();
    if (skipReason === undefined) return true;
    if (requested !== undefined) throw new Error(`cannot run ${kind.name}: ${skipReason}`);
    log(`without ${kind.name}: ${skipReason}`);
    return false;
  });
}

function selectBoard({ board, mips }: Options): BoardModel | undefined {
  if (board === undefined) {
    if (mips !== undefined) throw new Error('--mips needs --board');
    return undefined;
  }
  const model = boardModel(board, mips === undefined ? DEFAULT_MIPS : parsePositive('mips', mips));
  if (mips === undefined) log(`assuming --mips ${DEFAULT_MIPS}; see ${PAGE} to measure it`);
  return model;
}

async function measure(values: Options): Promise<Results> {
  const tests = selectTests(values);
  const rounds = parseRounds(values.rounds ?? (values.quick ? '1' : '3'));
  const seconds = parsePositive('seconds', values.seconds ?? (values.quick ? '1.5' : '3'));
  const warmup =
    values.warmup === undefined ? {} : { warmupSeconds: parsePositive('warmup', values.warmup) };
  const board = selectBoard(values);
  useScratchDirectory();
  const skipReason = board === undefined ? undefined : boardsMissing(board);
  if (skipReason !== undefined) throw new Error(`--board cannot be used here: ${skipReason}`);
  const build = await PicketBuild.current(values.node);
  const campaign = new Campaign({
    kinds: selectKinds(build, values.servers).map((kind) => ({ ...kind, ...warmup })),
    board,
    nodeVersion: build.nodeVersion,
    tests,
    rounds,
    seconds,
    log,
    onRound: (results) => {
      if (values.json !== undefined) {
        fs.writeFileSync(values.json, `${JSON.stringify(results, null, 2)}\n`);
      }
    },
  });
  if (values.docs) expectComplete({ ...campaign.results, rounds });
  return await campaign.run();
}

function load(file: string): Results {
  try {
    return parseResults(fs.readFileSync(file, 'utf8'));
  } catch (error) {
    throw new Error(`--from cannot load ${file}: ${errorMessage(error)}`);
  }
}

/** Fails now, and not after minutes of measuring. */
function expectWritable(option: string, file: string | undefined): void {
  if (file === undefined) return;
  try {
    if (fs.statSync(file, { throwIfNoEntry: false })?.isDirectory())
      throw new Error('it is a directory');
    fs.accessSync(fs.existsSync(file) ? file : path.dirname(file), fs.constants.W_OK);
  } catch (error) {
    throw new Error(`--${option} cannot write ${file}: ${errorMessage(error)}`);
  }
}

async function main(): Promise<void> {
  const values = parseOptions();
  if (values.help) return print(HELP);
  expectWritable('json', values.json);
  expectWritable('svg', values.svg);
  const results = values.from === undefined ? await measure(values) : load(values.from);
  if (results.problems.length > 0) process.exitCode = 1;
  print(values.markdown ? formatMarkdown(results) : `\n${formatText(results)}`);
  if (values.svg !== undefined) fs.writeFileSync(values.svg, renderSvg(results));
  if (!values.docs) return;
  expectComplete(results);
  const chart = results.board === undefined ? 'figures.svg' : `figures-${results.board.name}.svg`;
  rewritePage((page) => updatePage(page, results, chart));
  fs.writeFileSync(path.join(REPO_DIR, path.dirname(PAGE), chart), renderSvg(results));
}

await runMain(main);
