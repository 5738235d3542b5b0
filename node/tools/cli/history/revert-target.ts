/** Finds the state to which `picket revert` goes back, and says which one it really is. */
import { picket } from '../../../common/formats/command-text.ts';
import { parentOf } from '../../../core/tree/path.ts';
import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import type { Moment } from '../../../storage/history/stored-states.ts';
import { type Change, isEphemeral, isSameZnode } from '../../../storage/history/subtree.ts';
import type { State, Timeline } from '../../../storage/history/timeline.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { describeBeginning, describeCopy, formatMoment } from './history-text.ts';
import { isRevertible } from './revert-plan.ts';
import { formatLocalTime, type When } from './when.ts';

export interface RevertTarget {
  readonly state: State;
  /** Completes "Revert PATH to". */
  readonly description: string;
  readonly notes: readonly string[];
}

const CANDIDATES_SHOWN_MAX = 5;
const SKEW_MS_MAX = 60_000;

/** Rejects with a CommandError. */
export async function findTarget(
  timeline: Timeline,
  root: string,
  when: When | undefined,
): Promise<RevertTarget> {
  if (when === undefined) return await findBeforeLastChange(timeline, root);
  if ('timeMs' in when) {
    const asked = formatLocalTime(when.timeMs);
    const zxid = findZxidAt(timeline, when.timeMs);
    const state = await loadState(timeline, zxid, asked);
    if (zxid < timeline.base.zxid) return describeNearest(timeline, state, asked);
    return { state, description: `its state at ${asked} (zxid ${formatZxid(zxid)})`, notes: [] };
  }
  const asked = `zxid ${formatZxid(when.zxid)}`;
  if (when.zxid > timeline.end) {
    const remedy = `choose one from ${picket('history')}`;
    throw new CommandError(`--to: the last zxid is ${formatZxid(timeline.end)}; ${remedy}`);
  }
  const state = await loadState(timeline, when.zxid, asked);
  if (state.zxid < when.zxid) return describeNearest(timeline, state, asked);
  if (state.stored !== null) return describeStored(state);
  const suffix = Number.isFinite(state.timeMs) ? ` (${formatLocalTime(state.timeMs)})` : '';
  return { state, description: `its state at ${asked}${suffix}`, notes: [] };
}

export function describeStored(state: State, notes: readonly string[] = []): RevertTarget {
  const source = state.stored?.source === 'backup' ? state.stored.file : 'a snapshot';
  return { state, description: `its state at ${formatMoment(state)}, from ${source}`, notes };
}

async function findBeforeLastChange(timeline: Timeline, root: string): Promise<RevertTarget> {
  const { changes, ephemeralChanges, base } = timeline;
  const first = findLastChange(
    changes.filter((it) => isRevertible(it.path, root) && !ephemeralChanges.has(it)),
  );
  if (first !== undefined) {
    const asked = `just before the change at ${formatMoment(first)}`;
    const state = await loadState(timeline, first.zxid - 1, `the moment ${asked}`);
    if (state.zxid < first.zxid - 1) return describeNearest(timeline, state, `the moment ${asked}`);
    return { state, description: `its state ${asked}`, notes: [] };
  }
  let newer: Moment = base;
  for await (const state of timeline.loadOlder()) {
    const note =
      `The journal has no change to ${root}. This is the newest state that differs; what was ` +
      `written between it and ${formatMoment(newer)} is missing.`;
    if (differs(state, base, root)) return describeStored(state, [note]);
    newer = state;
  }
  const remedy = newer.zxid === 0 ? 'Check the path' : describeBeginning(timeline, newer);
  throw timeline.current.znodes.has(root)
    ? new CommandError(`this board has no change to ${root} to undo`, ExitCode.rejected, remedy)
    : new CommandError(`this board has no record of ${root}`, ExitCode.noZnode, remedy);
}

/** Returns its first part: one session's consecutive deletes count as one change. */
function findLastChange(changes: readonly Change[]): Change | undefined {
  let index = changes.length - 1;
  // The leader deletes a container soon after its last child, as a part of the same mistake.
  const followsChild = (change?: Change, previous?: Change): boolean =>
    change?.kind === 'expire' &&
    (previous?.kind === 'delete' || previous?.kind === 'expire') &&
    parentOf(previous.path) === change.path;
  while (followsChild(changes[index], changes[index - 1])) index -= 1;
  const last = changes[index];
  if (last?.kind !== 'delete') return last;
  const isPart = (it: Change): boolean =>
    it.kind === 'expire' || (it.kind === 'delete' && it.session.equals(last.session));
  const otherZxid = changes.findLast((it) => !isPart(it))?.zxid ?? 0;
  // A multi that also did something else stands alone.
  return changes.find((it) => it.zxid > otherZxid && it.kind === 'delete') ?? last;
}

function differs(a: State, b: State, root: string): boolean {
  const lasting = ({ znodes }: State, path: string) =>
    isEphemeral(znodes.get(path)) ? undefined : znodes.get(path);
  return [...a.znodes.keys(), ...b.znodes.keys()].some(
    (it) => isRevertible(it, root) && !isSameZnode(lasting(a, it), lasting(b, it)),
  );
}

/** The last known moment at or before `timeMs`, or -1. */
function findZxidAt({ older, base, changes }: Timeline, timeMs: number): Zxid {
  const moments = [...older.toReversed(), base, ...changes.filter((it) => it.zxid > base.zxid)]
    .filter((it) => !Number.isNaN(it.timeMs))
    .filter((it, index, all) => it.zxid !== all[index - 1]?.zxid);
  // A leader's clock may be ahead of this board's.
  if (timeMs > Date.now() + 1000 && moments.every((it) => it.timeMs + 1000 < timeMs)) {
    const remedy = `this board's time is ${formatLocalTime(Date.now())}`;
    throw new CommandError(`--to: ${formatLocalTime(timeMs)} is in the future; ${remedy}`);
  }
  const candidates = moments.filter(
    (it, index) => it.timeMs <= timeMs && (moments[index + 1]?.timeMs ?? Infinity) > timeMs,
  );
  if (candidates.length > 1) {
    const shown = candidates.slice(-CANDIDATES_SHOWN_MAX).map(formatMoment).join(' or ');
    const problem = `a clock has stepped back, so ${formatLocalTime(timeMs)} could mean ${shown}`;
    throw new CommandError(`--to: ${problem}; give a zxid`);
  }
  const zxid = candidates[0]?.zxid ?? -1;
  const next = moments.find((it) => it.zxid > zxid);
  // "10m" would otherwise mean the moment at which the leader's clock jumped, however long ago.
  if (next === undefined || timeMs > Date.now() || next.timeMs < Date.now() + SKEW_MS_MAX)
    return zxid;
  const problem = `${formatMoment(next)} is in the future, so a clock is wrong`;
  throw new CommandError(`--to: ${problem}; give a zxid`);
}

async function loadState(timeline: Timeline, zxid: Zxid, asked: string): Promise<State> {
  const state = await timeline.stateAt(zxid);
  if (state !== null) return state;
  const oldest = timeline.older.findLast((it) => it.zxid > zxid) ?? timeline.base;
  const remedy = describeBeginning(timeline, oldest);
  throw new CommandError(`there is no state as old as ${asked}`, ExitCode.rejected, remedy);
}

function describeNearest(timeline: Timeline, state: State, asked: string): RevertTarget {
  const next = timeline.older.findLast((it) => it.zxid > state.zxid) ?? timeline.base;
  const isCopy = state.zxid < timeline.copiedAt && timeline.copiedAt <= next.zxid;
  return describeStored(state, [
    `No state was kept for ${asked}, so this is the nearest earlier one. The next is ` +
      `that of ${formatMoment(next)}.`,
    ...(isCopy ? [describeCopy(timeline)] : []),
  ]);
}
