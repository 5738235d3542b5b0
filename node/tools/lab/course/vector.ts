/**
 * The `vector` workload: clients move amounts between the cells of a vector, with and without
 * coordination (vector-service.ts). It checks whether the sum of the cells stays constant.
 */
import type { Prng } from '../../../core/prng.ts';
import { formatCount, pluralize } from '../../../core/quantities.ts';
import { createFinding, untestedFinding } from '../guarantees/findings.ts';
import type { Finding } from '../record.ts';
import type { Figure } from '../report/figure.ts';
import { formatRunTime } from '../report/format.ts';
import type { Workload, WorkloadContext } from '../workload.ts';
import { CourseClient } from './course-client.ts';
import { ClientLoops } from './loops.ts';
import {
  type Cell,
  COORDINATED,
  createVector,
  INITIAL_VALUES,
  NAIVE,
  type VectorService,
} from './vector-service.ts';

const SUM = INITIAL_VALUES.reduce((a, b) => a + b);
const SUM_CONSTANT = `with coordination the sum stays ${SUM}`;
const NAIVE_SUM_CONSTANT = `without coordination the sum stays ${SUM}`;
const NONE_LOST = 'with coordination no acknowledged move is lost';

const INTERVAL_MS = 40;
/** The delay between a writer's read and its write, which lets other writers interleave. */
const THINK_MS = 10;
const AMOUNT_MAX = 50;

interface Trial {
  readonly name: string;
  readonly readings: { readonly atMs: number; readonly cells: readonly Cell[] }[];
  /** Acknowledged transfers ("moves"): two cells each, with new values and previous versions. */
  readonly moves: (readonly Cell[])[];
  readFinal(): Promise<readonly Cell[] | null>;
}

export const VECTOR: Workload = {
  name: 'vector',
  guarantees: [SUM_CONSTANT, NONE_LOST, NAIVE_SUM_CONSTANT],
  expectedToBreak: [NAIVE_SUM_CONSTANT],
  async start(context) {
    const loops = new ClientLoops(context);
    const [coordinated, naive] = await Promise.all([
      startTrial(context, loops, COORDINATED),
      startTrial(context, loops, NAIVE),
    ]);
    return {
      async finish() {
        await loops.stop();
        const [last] = await Promise.all([coordinated.readFinal(), naive.readFinal()]);
        const findings = {
          [SUM_CONSTANT]: checkSum(coordinated),
          [NONE_LOST]: { ...checkMoves(coordinated.moves, last), isAboutLoss: true },
          [NAIVE_SUM_CONSTANT]: checkSum(naive),
        };
        return { findings, exhibits: createFigures([coordinated, naive]) };
      },
    };
  },
};

async function startTrial(
  context: WorkloadContext,
  loops: ClientLoops,
  service: VectorService,
): Promise<Trial> {
  const prefix = service === NAIVE ? 'naive ' : '';
  const reader = new CourseClient(context, `${prefix}reader`);
  const readings: Trial['readings'] = [];
  const moves: Trial['moves'] = [];
  const read = async (client: CourseClient): Promise<Cell[] | null> => {
    const cells = await service.read(client);
    if (cells !== null) readings.push({ atMs: context.nowMs(), cells });
    return cells;
  };
  await createVector(service, reader);
  loops.repeat(INTERVAL_MS, () => read(reader));
  for (let number = 1; number <= context.clientCount; number += 1) {
    const writer = new CourseClient(context, `${prefix}writer ${number}`);
    await writer.readLatest(service.root);
    loops.repeat(INTERVAL_MS, async () => {
      const cells = await read(writer);
      if (cells?.length !== INITIAL_VALUES.length) return;
      const move = randomMove(cells, context.prng);
      await context.sleep(THINK_MS);
      if (await service.write(writer, move)) moves.push(move);
    });
  }
  const readFinal = (): Promise<Cell[] | null> =>
    context.until(context.waitTimeoutMs, async () => {
      return (await reader.attempt('read', (zk) => zk.sync('/'))) !== null && read(reader);
    });
  const name = service === NAIVE ? 'without coordination' : 'with coordination';
  return { name, readings, moves, readFinal };
}

function randomMove(cells: readonly Cell[], prng: Prng): Cell[] {
  const from = prng.pick(cells);
  const to = prng.pick(cells.filter((cell) => cell !== from));
  const amount = Math.min(from.value, 1 + prng.below(AMOUNT_MAX));
  return [
    { ...from, value: from.value - amount },
    { ...to, value: to.value + amount },
  ];
}

function checkSum({ readings, moves }: Trial): Finding {
  const badReadings = readings.filter(({ cells }) => sumOf(cells) !== SUM);
  const [first] = badReadings;
  const readsText = pluralize(readings.length, 'read');
  if (first === undefined) {
    const heldEvidence =
      `All ${readsText} added up to ${SUM}, during ` + `${pluralize(moves.length, 'move')}.`;
    return createFinding(moves.length, [], heldEvidence);
  }
  const { atMs, cells } = first;
  const evidence = [
    `At ${formatRunTime(atMs)} a client read ${formatVector(cells)}, which adds up to ` +
      `${sumOf(cells)}.`,
    `${formatCount(badReadings.length)} of ${readsText} had a wrong sum.`,
  ];
  return { verdict: 'broken', evidence, atMs };
}

/** A move creates a new version of two cells. If it is lost, that version is missing or reused. */
export function checkMoves(moves: Trial['moves'], last: readonly Cell[] | null): Finding {
  if (last === null) return untestedFinding('The vector could not be read at the end.');
  const seenVersions = new Set<string>();
  const violations = moves.flat().flatMap(({ path, version }) => {
    const name = `Version ${version + 1} of ${path}`;
    if (seenVersions.has(name))
      return `${name} was acknowledged for two moves, so the first was lost.`;
    seenVersions.add(name);
    const isPresent = last.some((cell) => cell.path === path && cell.version > version);
    return isPresent ? [] : `${name} was acknowledged but is missing at the end.`;
  });
  const allMoves = pluralize(moves.length, 'acknowledged move');
  const heldEvidence = `The coordinated vector holds all ${allMoves}.`;
  return createFinding(moves.length, violations, heldEvidence);
}

function createFigures(trials: readonly Trial[]): Figure[] {
  return [
    {
      type: 'curves',
      title: 'The sum over time',
      caption: 'The sum of the four numbers, as read by the clients.',
      curves: trials.map(({ name, readings }) => {
        return { name, points: readings.map(({ atMs, cells }) => [atMs, sumOf(cells)]) };
      }),
    },
    {
      type: 'table',
      title: 'The vectors at the end',
      caption: `Both started as [${INITIAL_VALUES.join(', ')}], on the same boards.`,
      columns: ['Service', 'Moves', 'Vector', 'Sum'],
      rows: trials.map(({ name, moves, readings }) => {
        const cells = readings.at(-1)?.cells ?? [];
        return [name, formatCount(moves.length), formatVector(cells), String(sumOf(cells))];
      }),
    },
  ];
}

function sumOf(cells: readonly Cell[]): number {
  return cells.reduce((sum, { value }) => sum + value, 0);
}

function formatVector(cells: readonly Cell[]): string {
  return `[${cells.map(({ value }) => value).join(', ')}]`;
}
