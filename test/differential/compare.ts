/**
 * Runs steps on both servers and reports the first difference: in a step's result, in the remaining
 * events, in the tree as the superuser reads it, or in the `mntr` counts.
 */
import { errorMessage } from '../../node/core/system-error.ts';
import { until } from '../helpers/system/processes.ts';
import type { Field, Request } from './fields.ts';
import { SLOTS } from './generate.ts';
import { KNOWN_DIFFERENCES } from './known-differences.ts';
import { Op } from './operations.ts';
import type { Pair } from './pair.ts';
import type { Step } from './steps.ts';
import type { Target } from './target.ts';
import { CONFIG_PATH, TOP, text } from './vocabulary.ts';

const ADMIN = SLOTS;
const COUNTS = ['znode_count', 'watch_count', 'ephemerals_count'];
const COUNTS_TIMEOUT_MS = 1000;

export interface Difference {
  /** Index of the step, or the number of steps if the difference appears only at the end. */
  readonly at: number;
  readonly what: string;
  readonly apache: readonly string[];
  readonly picket: readonly string[];
}

export class Comparison {
  /** Occurrences of each known difference, by name. */
  readonly known = new Map<string, number>();
  /** Counts of responses by error code, and of events. */
  readonly outcomeCounts = new Map<string, number>();
  private readonly pair: Pair;
  /**
   * Slots (client sessions) whose next events may be in any order, because a session was closed.
   */
  private readonly unordered = new Set<number>();

  constructor(pair: Pair) {
    this.pair = pair;
  }

  /** Starts from an empty tree. Returns null if both sides behave the same. */
  async run(steps: readonly Step[]): Promise<Difference | null> {
    await this.runOnBoth((target) => resetTarget(target));
    for (let slot = 0; slot < SLOTS; slot += 1) {
      const difference = await this.compareResults(-1, 'a new session', null, (it) =>
        it.open(slot),
      );
      if (difference !== null) return difference;
    }
    for (const [at, step] of steps.entries()) {
      if (isClose(step)) for (let slot = 0; slot < SLOTS; slot += 1) this.unordered.add(slot);
      const difference = await this.compareResults(at, 'a step', step, (it) => it.perform(step));
      if (difference !== null) return difference;
    }
    return await this.end(steps.length);
  }

  private async end(at: number): Promise<Difference | null> {
    for (let slot = 0; slot < SLOTS; slot += 1) {
      const ping: Request = { op: Op.ping, fields: [] };
      const step: Step = { kind: 'requests', slot, requests: [ping] };
      const difference = await this.compareResults(at, 'events left over', step, (it) =>
        it.perform(step),
      );
      if (difference !== null) return difference;
    }
    const tree = await this.compareResults(at, 'the tree', null, dumpTree);
    return tree ?? (await this.counts(at));
  }

  private async compareResults(
    at: number,
    what: string,
    step: Step | null,
    action: (target: Target) => Promise<string[]>,
  ): Promise<Difference | null> {
    const [apache, picket] = await this.runOnBoth(action);
    if (step !== null) for (const line of apache) this.countOutcome(line);
    const isUnordered = step !== null && this.unordered.delete(step.slot);
    if (this.areEquivalent(apache, picket)) return null;
    if (isUnordered && this.areEquivalent(withSortedEvents(apache), withSortedEvents(picket))) {
      return null;
    }
    return { at, what, apache, picket };
  }

  private countOutcome(line: string): void {
    const kind = line.startsWith('event ') ? 'event' : (/ (err=\S+)/.exec(line)?.[1] ?? 'other');
    this.outcomeCounts.set(kind, (this.outcomeCounts.get(kind) ?? 0) + 1);
  }

  private areEquivalent(apache: string[], picket: string[]): boolean {
    return (
      apache.length === picket.length &&
      apache.every((line, i) => this.isEquivalent(line, picket[i] ?? ''))
    );
  }

  private isEquivalent(apache: string, picket: string): boolean {
    if (apache === picket) return true;
    const known = KNOWN_DIFFERENCES.find((it) => it.explains(apache, picket));
    if (known === undefined) return false;
    this.known.set(known.name, (this.known.get(known.name) ?? 0) + 1);
    return true;
  }

  private runOnBoth<T>(action: (target: Target) => Promise<T>): Promise<[apache: T, picket: T]> {
    return Promise.all([
      labelErrors('Apache', action(this.pair.apache)),
      labelErrors('Picket', action(this.pair.picket)),
    ]);
  }

  /** Retries, because the watches of a closed connection are removed asynchronously. */
  private async counts(at: number): Promise<Difference | null> {
    let last: Difference | null = null;
    const pollCounts = async (): Promise<boolean> => {
      const [apache = [], picket = []] = (await this.pair.sendFourLetterWord('mntr')).map(
        parseCounts,
      );
      if (apache.every((line, i) => this.isEquivalent(line, picket[i] ?? ''))) return true;
      last = { at, what: 'counts', apache, picket };
      return false;
    };
    try {
      await until('equal counts', COUNTS_TIMEOUT_MS, pollCounts);
      return null;
    } catch {
      return last;
    }
  }
}

/** Prefixes errors with the side on which they occurred. */
async function labelErrors<T>(side: string, action: Promise<T>): Promise<T> {
  try {
    return await action;
  } catch (error) {
    throw new Error(`${side}: ${errorMessage(error)}`);
  }
}

function isClose(step: Step): boolean {
  return step.kind === 'requests' && step.requests.some(({ op }) => op === Op.closeSession);
}

/**
 * A session's ephemerals are deleted in hash-table order, so sort adjacent events, ignoring their
 * zxids.
 */
function withSortedEvents(lines: readonly string[]): string[] {
  const sorted: string[] = [];
  let run: string[] = [];
  for (const line of lines) {
    if (line.startsWith('event ')) {
      run.push(line);
      continue;
    }
    sorted.push(...run.sort(compareIgnoringZxid), line);
    run = [];
  }
  return [...sorted, ...run.sort(compareIgnoringZxid)];
}

function compareIgnoringZxid(a: string, b: string): number {
  const [left, right] = [a, b].map((line) => line.replace(/ zxid=\S+/, ''));
  return (left ?? '') < (right ?? '') ? -1 : 1;
}

function parseCounts(mntr: string): string[] {
  return COUNTS.map((name) => new RegExp(`^zk_${name}\\t\\S*`, 'm').exec(mntr)?.[0] ?? name);
}

/** Opens a superuser session, empties the tree and resets the numbering. */
async function resetTarget(target: Target): Promise<void> {
  for (let slot = 0; slot < SLOTS; slot += 1) await target.close(slot);
  await target.close(ADMIN);
  await target.open(ADMIN);
  const auth: Request = {
    op: Op.auth,
    fields: [['int', 0], ['text', 'digest'], text('super:secret')],
  };
  await target.call(ADMIN, [auth]);
  const paths = [...(await readAllZnodes(target, [Op.getChildren])).keys()].reverse();
  const deletes = paths.filter((path) => !SYSTEM_PATHS.has(path)).map(buildDelete);
  await target.call(ADMIN, deletes);
  const resets = ['/', '/zookeeper', '/zookeeper/quota'].flatMap((path): Request[] => [
    { op: Op.setData, fields: [['text', path], text(''), ['int', -1]] },
    { op: Op.setAcl, fields: [['text', path], OPEN, ['int', -1]] },
  ]);
  await target.call(ADMIN, resets);
  target.rebase();
  const fields: Request['fields'] = [['text', TOP], text(''), OPEN, ['int', 0]];
  await target.call(ADMIN, [{ op: Op.create, fields }]);
}

const OPEN: Field = ['acl', [[31, 'world', 'anyone']]];
const SYSTEM_PATHS = new Set(['/', '/zookeeper', '/zookeeper/quota', CONFIG_PATH]);

function buildDelete(path: string): Request {
  return {
    op: Op.delete,
    fields: [
      ['text', path],
      ['int', -1],
    ],
  };
}

/** The responses to `ops` for every znode, parents first. The first op must list the children. */
async function readAllZnodes(
  target: Target,
  ops: readonly number[],
): Promise<Map<string, readonly string[]>> {
  const responses = new Map<string, readonly string[]>();
  for (let level = ['/']; level.length > 0; ) {
    const requests = level.flatMap((path) => ops.map((op) => buildRead(path, op)));
    const lines = await target.call(ADMIN, requests);
    const next: string[] = [];
    for (const [i, path] of level.entries()) {
      const nodeLines = lines.slice(i * ops.length, (i + 1) * ops.length);
      responses.set(path, nodeLines);
      const names = /\{(.*?)\}(?: \(cmp .*\))?$/s.exec(nodeLines[0] ?? '')?.[1] ?? '';
      const children: string[] = names === '' ? [] : JSON.parse(`[${names}]`);
      next.push(...children.map((name) => `${path === '/' ? '' : path}/${name}`));
    }
    level = next;
  }
  return responses;
}

function buildRead(path: string, op: number): Request {
  const flag: Request['fields'] = op === Op.getAcl ? [] : [['bool', 0]];
  return { op, fields: [['text', path], ...flag] };
}

/** Data, ACL, Stat and children of every znode. */
async function dumpTree(target: Target): Promise<string[]> {
  const responses = await readAllZnodes(target, [Op.getChildren2, Op.getData, Op.getAcl]);
  return [...responses].flatMap(([path, lines]) => {
    if (path === CONFIG_PATH && target.isEnsemble) return [];
    return lines.map((line) => `${JSON.stringify(path)} ${line}`);
  });
}
