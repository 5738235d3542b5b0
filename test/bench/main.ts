/**
 * `npm run bench`: compares Picket with Apache ZooKeeper and etcd, if installed, in one run on this
 * machine. Prints a table, and optionally saves the values, draws a chart and updates
 * docs/benchmarks.md.
 */

import fs from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { errorMessage } from '../../node/core/system-error.ts';
import { REPO_DIR } from '../helpers/servers/picket.ts';
import { Campaign, RATE_FIGURE, TEST_NAMES } from './campaign.ts';
import { renderSvg } from './chart.ts';
import { PAGE, updatePage } from './docs-page.ts';
import { etcd } from './etcd-kind.ts';
import { PicketBuild } from './picket-build.ts';
import { PICKET_KIND, parseResults, type Results } from './results.ts';
import { useScratchDirectory } from './scratch.ts';
import type { ServerKind } from './server-kind.ts';
import { formatMarkdown, formatText } from './table.ts';
import { picketKind, zookeeper } from './zookeeper-kinds.ts';

const NAMES = ['picket', 'zookeeper', 'etcd'];
const CHART = 'figures.svg';

const HELP = `usage: npm run bench -- [test...] [options]
tests: ${TEST_NAMES.join(' ')}
  (a name selects all tests with that prefix; default: all)
  --quick         one short round, about three minutes
  --rounds N      (default 3)
  --seconds N     measurement time per workload (default 5)
  --servers LIST  any of ${NAMES.join(',')} (default: all installed)
  --json FILE     save all values after each round
  --markdown      print the table as markdown
  --svg FILE      draw a chart
  --docs          update the table in ${PAGE} and its chart
  --from FILE     load values saved with --json instead of measuring`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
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

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

function log(line: string): void {
  process.stderr.write(`${line}\n`);
}

function parseCount(name: 'rounds' | 'seconds', fallback: number): number {
  const text = values[name];
  const value = text === undefined ? fallback : Number(text);
  if (!(value > 0)) throw new Error(`--${name} must be a number above 0, not '${text}'`);
  return value;
}

function selectTests(): ReadonlySet<string> {
  if (positionals.length === 0) return new Set(TEST_NAMES);
  const selected = positionals.flatMap((name) => {
    const matches = TEST_NAMES.filter((test) => test.startsWith(name));
    if (matches.length > 0) return matches;
    throw new Error(`unknown test '${name}'; choose from ${TEST_NAMES.join(', ')}`);
  });
  // The latency test runs at a fraction of the throughput that `RATE_FIGURE` measures.
  return new Set(selected.includes('latency') ? [...selected, RATE_FIGURE] : selected);
}

function selectKinds(build: PicketBuild): ServerKind[] {
  const requested = values.servers?.toLowerCase().split(',');
  const unknown = requested?.find((name) => !NAMES.includes(name));
  if (unknown !== undefined)
    throw new Error(`--servers takes a list of ${NAMES}, not '${unknown}'`);
  return [picketKind(PICKET_KIND, build), zookeeper, etcd].filter((kind) => {
    if (requested !== undefined && !requested.includes(kind.name.toLowerCase())) return false;
    const skipReason = kind.skipReason();
    if (skipReason !== undefined) log(`without ${kind.name}: ${skipReason}`);
    return skipReason === undefined;
  });
}

async function measure(): Promise<Results> {
  useScratchDirectory();
  const campaign = new Campaign({
    kinds: selectKinds(await PicketBuild.current(process.execPath)),
    tests: selectTests(),
    rounds: parseCount('rounds', values.quick ? 1 : 3),
    seconds: parseCount('seconds', values.quick ? 1.5 : 5),
    log,
    onRound: (results) => {
      if (values.json !== undefined) {
        fs.writeFileSync(values.json, `${JSON.stringify(results, null, 2)}\n`);
      }
    },
  });
  return await campaign.run();
}

async function main(): Promise<void> {
  const results =
    values.from === undefined
      ? await measure()
      : parseResults(fs.readFileSync(values.from, 'utf8'));
  print(values.markdown ? formatMarkdown(results) : `\n${formatText(results)}`);
  if (values.svg !== undefined) fs.writeFileSync(values.svg, renderSvg(results));
  if (!values.docs) return;
  const file = path.join(REPO_DIR, PAGE);
  fs.writeFileSync(path.join(path.dirname(file), CHART), renderSvg(results));
  fs.writeFileSync(file, updatePage(fs.readFileSync(file, 'utf8'), results, CHART));
}

if (values.help) print(HELP);
else {
  try {
    await main();
  } catch (error) {
    log(errorMessage(error));
    process.exitCode = 1;
  }
}
