/**
 * `npm run suite -- bench-regression`: compares the CPU time and memory of this checkout with the
 * last release. Each round starts both builds afresh. They idle at the same time, and then take
 * turns under load.
 */
import { parseArgs } from 'node:util';
import { errorMessage } from '../../node/core/system-error.ts';
import { RELEASES } from '../helpers/apache/released.ts';
import { log, parsePositive, parseRounds, print, runMain } from './command-line.ts';
import { compareCosts, TOLERANCE } from './comparison.ts';
import { FIGURES, type FigureId } from './figures.ts';
import { type IdleTimes, measureIdle } from './idle.ts';
import { PicketBuild } from './picket-build.ts';
import { describeMachine, medianOf } from './results.ts';
import { useScratchDirectory } from './scratch.ts';
import { type RunningServers, type ServerKind, withServers } from './server-kind.ts';
import { alignColumns, withUnit } from './table.ts';
import { type BenchContext, TESTS, warmUp } from './tests.ts';
import { picketKind } from './zookeeper-kinds.ts';

/** Until then, V8 compiles in bursts, whose timing differs between builds. */
const SETTLE_SECONDS = 45;

const HELP = `usage: npm run suite -- bench-regression [idle] [load] [options]
  idle              CPU time and PSS of an idle server with its host agent
  load              CPU time per write, read and single write, and memory afterwards
  --against COMMIT  or a released version (default: the last release)
  --rounds N        at least 2 (default 5)
  --seconds N       length of a turn under load; each workload has two (default 1)
  --idle N          measurement time while idle (default 10)
  --settle N        seconds from the start to that measurement (default ${SETTLE_SECONDS})
  --node FILE       the Node.js of both builds (default: the packaged one)
Exits with code 1 after a regression, and with code 2 if it cannot measure.`;

const PARTS = ['idle', 'load'];
const WORKLOADS = ['write-64x16', 'read', 'write-1x1'] as const;
/** Throughput and latency are left out, because they depend on what else the machine does. */
const COSTS: readonly FigureId[] = [
  'write-cpu',
  'read-cpu',
  'write-1x1-cpu',
  'memory',
  'idle-agent-cpu',
  'idle-agent-pss',
];
const WARMUP_TURNS = 3;
/** On a busy machine, an election can interrupt a round. */
const RETRIES = 2;

/** The values that one build recorded in one round. */
type Samples = Map<FigureId, number[]>;

interface RoundOptions {
  readonly parts: readonly string[];
  readonly idleTimes: IdleTimes;
  readonly durationMs: number;
}

interface Contender {
  readonly servers: RunningServers;
  readonly record: BenchContext['record'];
}

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      against: { type: 'string' },
      rounds: { type: 'string', default: '5' },
      seconds: { type: 'string', default: '1' },
      idle: { type: 'string', default: '10' },
      settle: { type: 'string', default: String(SETTLE_SECONDS) },
      node: { type: 'string' },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return print(HELP);
  const unknown = positionals.find((name) => !PARTS.includes(name));
  if (unknown !== undefined) throw new Error(`unknown part '${unknown}'; choose idle or load`);
  const parts = positionals.length === 0 ? PARTS : positionals;
  const rounds = parseRounds(values.rounds, 2);
  const durationMs = parsePositive('seconds', values.seconds) * 1000;
  const idleTimes: IdleTimes = {
    settleSeconds: parsePositive('settle', values.settle),
    seconds: parsePositive('idle', values.idle),
  };
  if (idleTimes.seconds < 1) throw new Error('--idle must be at least 1 second');
  if (values.against === '0.1.0' && parts.includes('idle'))
    throw new Error('0.1.0 has no host agent, so only the part `load` can run');

  useScratchDirectory();
  const current = await PicketBuild.current(values.node);
  const olderName = values.against ?? RELEASES.at(-1)?.version ?? '';
  const older = current.atCommit(olderName);
  const kinds = [picketKind(olderName, older), picketKind('this checkout', current)];
  const [before, after]: [Samples[], Samples[]] = [[], []];
  for (let failures = 0; after.length < rounds; ) {
    log(`round ${after.length + 1} of ${rounds}`);
    const [old, now]: [Samples, Samples] = [new Map(), new Map()];
    const entries = kinds.map((kind, index) => ({ kind, samples: index === 0 ? old : now }));
    if (after.length % 2 === 1) entries.reverse();
    try {
      await measureRound(entries, { parts, idleTimes, durationMs });
      before.push(old);
      after.push(now);
    } catch (error) {
      failures += 1;
      if (failures > RETRIES) throw error;
      log(`repeating the round: ${errorMessage(error)}`);
    }
  }
  const hasRegressed = printComparison(olderName, before, after);
  print(`\n${rounds} rounds on ${describeMachine(current.nodeVersion)}.`);
  print(`A change counts if its whole interval lies beyond ${100 * TOLERANCE} %.`);
  if (hasRegressed) process.exitCode = 1;
}

async function measureRound(
  entries: readonly { readonly kind: ServerKind; readonly samples: Samples }[],
  { parts, idleTimes, durationMs }: RoundOptions,
): Promise<void> {
  const hasAgents = parts.includes('idle');
  const launches = entries.map(
    ({ kind }) =>
      () =>
        kind.launch({ hasAgents }),
  );
  await withServers(launches, async (running) => {
    const contenders = running.map((servers, index): Contender => {
      const samples = entries[index]?.samples;
      return {
        servers,
        record: (id, value) => samples?.set(id, [...(samples.get(id) ?? []), value]),
      };
    });
    if (hasAgents)
      await Promise.all(contenders.map((it) => measureIdle(it.servers, idleTimes, it.record)));
    if (parts.includes('load')) await measureLoad(contenders, durationMs);
  });
}

async function measureLoad(contenders: readonly Contender[], durationMs: number): Promise<void> {
  const rate = (): number => 0;
  const contexts = contenders.map((it): BenchContext => ({ ...it, durationMs, warmupMs: 0, rate }));
  for (const context of contexts) await warmUp(context, WARMUP_TURNS * durationMs);
  // The order A, B, B, A cancels out a steady drift.
  const turns = [...contexts, ...[...contexts].reverse()];
  for (const name of WORKLOADS) for (const context of turns) await TESTS[name](context);
  for (const context of contexts) await TESTS.memory(context);
}

/** Returns whether any cost has regressed. */
function printComparison(olderName: string, before: Samples[], after: Samples[]): boolean {
  const rows = [['', olderName, 'this checkout', 'ratio', '95 % interval', '']];
  let hasRegressed = false;
  for (const id of COSTS) {
    const [old, now] = [costsOf(before, id), costsOf(after, id)];
    if (now.length === 0) continue;
    const { ratio, low, high, verdict } = compareCosts(old, now);
    hasRegressed ||= verdict === 'regression';
    const medians = [old, now].map((costs) => withUnit(medianOf(costs) ?? Number.NaN, id));
    const interval = `${low.toFixed(2)} to ${high.toFixed(2)}`;
    rows.push([FIGURES[id].title, ...medians, ratio.toFixed(2), interval, verdict]);
  }
  print(['', ...alignColumns(rows)].join('\n'));
  return hasRegressed;
}

function costsOf(rounds: readonly Samples[], id: FigureId): number[] {
  return rounds.flatMap((samples) => medianOf(samples.get(id) ?? []) ?? []);
}

await runMain(main, 2);
