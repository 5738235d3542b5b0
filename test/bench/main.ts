/**
 * `npm run bench`: Picket beside Apache ZooKeeper and etcd, where these are installed, on this
 * machine and in one run. Prints a table; keeps the values, draws a chart and fills in
 * docs/benchmarks.md when asked to.
 */
import fs from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { REPO_DIR } from '../helpers/servers/picket.ts';
import { Campaign, RATED, TEST_NAMES } from './campaign.ts';
import { asSvg } from './chart.ts';
import { etcd } from './etcd-kind.ts';
import { parseResults, type Results } from './results.ts';
import { useScratchDirectory } from './scratch.ts';
import type { ServerKind } from './server-kind.ts';
import { filledIn, PAGE } from './speed-page.ts';
import { asMarkdown, asText } from './table.ts';
import { picket, zookeeper } from './zookeeper-kinds.ts';

const KINDS: readonly ServerKind[] = [picket, zookeeper, etcd];
const NAMES = KINDS.map(({ name }) => name.toLowerCase());
const CHART = 'figures.svg';

const HELP = `usage: npm run bench -- [test...] [options]
tests: ${TEST_NAMES.join(' ')}
  (a name also stands for all that begin with it; without any: all)
  --quick         one short round, some three minutes in all
  --rounds N      (default 3)
  --seconds N     measured time of each load (default 5)
  --servers LIST  of ${NAMES.join(',')} (default: all that are installed)
  --json FILE     keep all values there, after each round
  --markdown      print the table as markdown
  --svg FILE      draw a chart
  --docs          put the table into ${PAGE}, and the chart beside it
  --from FILE     measure nothing: take the values that --json has kept`;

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

function say(line: string): void {
  process.stderr.write(`${line}\n`);
}

function count(name: 'rounds' | 'seconds', otherwise: number): number {
  const text = values[name];
  const value = text === undefined ? otherwise : Number(text);
  if (!(value > 0)) throw new Error(`--${name} wants a number above 0, not '${text}'`);
  return value;
}

function chosenTests(): ReadonlySet<string> {
  if (positionals.length === 0) return new Set(TEST_NAMES);
  const chosen = positionals.flatMap((name) => {
    const found = TEST_NAMES.filter((test) => test.startsWith(name));
    if (found.length > 0) return found;
    throw new Error(`there is no test '${name}'; choose among ${TEST_NAMES.join(', ')}`);
  });
  // Latencies are compared at a share of what this one finds.
  return new Set(chosen.includes('latency') ? [...chosen, RATED] : chosen);
}

function chosenKinds(): ServerKind[] {
  const asked = values.servers?.toLowerCase().split(',');
  const unknown = asked?.find((name) => !NAMES.includes(name));
  if (unknown !== undefined) throw new Error(`--servers wants some of ${NAMES}, not '${unknown}'`);
  return KINDS.filter((kind) => {
    if (asked !== undefined && !asked.includes(kind.name.toLowerCase())) return false;
    const missing = kind.missing();
    if (missing !== undefined) say(`without ${kind.name}: ${missing}`);
    return missing === undefined;
  });
}

async function measure(): Promise<Results> {
  useScratchDirectory();
  const campaign = new Campaign({
    kinds: chosenKinds(),
    tests: chosenTests(),
    rounds: count('rounds', values.quick ? 1 : 3),
    seconds: count('seconds', values.quick ? 1.5 : 5),
    say,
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
  print(values.markdown ? asMarkdown(results) : `\n${asText(results)}`);
  if (values.svg !== undefined) fs.writeFileSync(values.svg, asSvg(results));
  if (!values.docs) return;
  const file = path.join(REPO_DIR, PAGE);
  fs.writeFileSync(path.join(path.dirname(file), CHART), asSvg(results));
  fs.writeFileSync(file, filledIn(fs.readFileSync(file, 'utf8'), results, CHART));
}

if (values.help) print(HELP);
else {
  try {
    await main();
  } catch (error) {
    say(error instanceof Error ? error.message : String(error));
    process.exitCode = 1;
  }
}
