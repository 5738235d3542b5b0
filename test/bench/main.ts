/**
 * `npm run bench`: compares Picket with Apache ZooKeeper and etcd, if installed, in one run on this
 * machine. Prints a table, and optionally saves the values, draws a chart and updates
 * docs/reference/benchmarks.md.
 */

import fs from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { errorMessage } from '../../node/core/system-error.ts';
import { LAST_RELEASE } from '../helpers/apache/released.ts';
import { REPO_DIR } from '../helpers/servers/picket.ts';
import {
  BOARD_NAMES,
  type BoardModel,
  boardModel,
  boardsMissing,
  DEFAULT_MIPS,
} from './board-model.ts';
import { BOARD_TEST_NAMES, Campaign, TEST_NAMES } from './campaign.ts';
import { renderSvg } from './chart.ts';
import { log, parsePositive, parseRounds, print, runMain, select } from './command-line.ts';
import { expectComplete, PAGE, rewritePage, updatePage } from './docs-page.ts';
import { etcd } from './etcd-kind.ts';
import { PicketBuild } from './picket-build.ts';
import { PICKET_KIND, parseResults, RELEASE_KIND, type Results, TLS_KIND } from './results.ts';
import { useScratchDirectory } from './scratch.ts';
import type { ServerKind } from './server-kind.ts';
import { formatMarkdown, formatText } from './table.ts';
import { CARD_TESTS, WAITING_TESTS } from './tests.ts';
import { clusterTlsLines, picketKind, zookeeper } from './zookeeper-kinds.ts';

const KINDS: Readonly<Record<string, (build: PicketBuild) => ServerKind>> = {
  picket: (build) => picketKind(PICKET_KIND, build),
  tls: (build) => picketKind(TLS_KIND, build, clusterTlsLines()),
  [LAST_RELEASE.version]: (build) => picketKind(RELEASE_KIND, build.atCommit(LAST_RELEASE.version)),
  zookeeper: () => zookeeper,
  etcd: () => etcd,
};
const DEFAULT_KINDS = ['picket', 'zookeeper', 'etcd'];
const WAITING = 'waiting';

const HELP = `usage: npm run bench -- [test...] [options]
tests: ${TEST_NAMES.join(' ')}
with --board: ${BOARD_TEST_NAMES.join(' ')}
  (a name selects all tests with that prefix; default: all)
  ${WAITING}         the tests of clients that wait for each answer, including card-*
  --board NAME    limit each server to a model of a board: ${BOARD_NAMES.join(' or ')}; needs root
  --mips N        for --board, the 7-Zip rating of one of these cores (default ${DEFAULT_MIPS})
  --quick         one round with short workloads
  --rounds N      (default 3)
  --seconds N     measurement time per workload (default 3)
  --warmup N      seconds of warm-up (default: what each kind needs); longer while a JVM compiles
  --node FILE     Picket's Node.js (default: the packaged one)
  --servers LIST  any of ${Object.keys(KINDS).join(',')}; tls is Picket with cluster TLS
                  (default: those of ${DEFAULT_KINDS.join(',')} that are installed)
  --json FILE     save all values after each measurement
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
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  return { ...values, testNames: positionals };
}

type Options = ReturnType<typeof parseOptions>;

function selectTests({ board, testNames }: Options): ReadonlySet<string> {
  const names = board === undefined ? TEST_NAMES : BOARD_TEST_NAMES;
  if (testNames.length === 0) return new Set(names);
  const selected = testNames.flatMap((name) => {
    if (name === WAITING && board === undefined)
      return Object.keys({ ...WAITING_TESTS, ...CARD_TESTS });
    const matches = names.filter((test) => name !== '' && test.startsWith(name));
    if (matches.length > 0) return matches;
    const choices = board === undefined ? [WAITING, ...names] : names;
    throw new Error(`unknown test '${name}'; choose from ${choices.join(', ')}`);
  });
  return new Set(selected);
}

function selectKinds(build: PicketBuild, servers: string | undefined): ServerKind[] {
  const requested = servers?.toLowerCase().split(',');
  const kinds = select('kind of server', KINDS, requested ?? DEFAULT_KINDS).map((it) => it(build));
  return kinds.filter((kind) => {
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
    onProgress: (results) => save(values.json, { ...results, isPartial: true }),
  });
  if (values.docs) expectComplete(campaign.results);
  const results = await campaign.run();
  save(values.json, results);
  return results;
}

function save(file: string | undefined, results: Results): void {
  if (file !== undefined) fs.writeFileSync(file, `${JSON.stringify(results, null, 2)}\n`);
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
