/** Finds the state to which `picket revert` goes back, and says which one it really is. */
import { formatLocalTime } from '../../../common/formats/local-time.ts';
import { nameOf, parentOf } from '../../../core/tree/path.ts';
import { counterOf, epochOf, formatZxid, type Zxid } from '../../../core/zxid.ts';
import { PLACEHOLDER_NAME } from '../../../server/changes/steps.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import type { Moment } from '../../../storage/history/stored-states.ts';
import { type Change, isEphemeral, isSameZnode } from '../../../storage/history/subtree.ts';
import type { State, Timeline } from '../../../storage/history/timeline.ts';
import { CommandError } from '../../management/command/command-error.ts';
import type { When } from '../common/when.ts';
import { describeBeginning, describeCopy, formatMoment } from './history-text.ts';
import { isRevertible } from './revert-plan.ts';

export interface RevertTarget {
  readonly state: State;
  /** Completes "Revert PATH to". */
  readonly description: string;
  /** The time in the description. */
  readonly timeMs: number;
  readonly notes: readonly string[];
  /** The board lacks the state that was asked for. */
  readonly isSubstitute?: boolean;
}

const CANDIDATES_SHOWN_MAX = 5;
export const SKEW_MS_MAX = 60_000;
/** A step of the clock is ignored up to this share of a duration. */
const STEP_SHARE_MAX = 0.01;
const DELETE_PAUSE_MS_MAX = 10_000;

/** Rejects with a CommandError. */
export async function findTarget(
  timeline: Timeline,
  root: string,
  when: When | undefined,
): Promise<RevertTarget> {
  if (when === undefined) return await findBeforeLastChange(timeline, root);
  const { end, endMs, base, outline } = timeline;
  if ('timeAt' in when) {
    const timeMs = when.timeAt(endMs);
    const asked = formatLocalTime(timeMs);
    const isAgo = when.timeAt(endMs + 1) === timeMs + 1;
    if (isAgo) expectSteadyClock(timeline, timeMs);
    const zxid = findZxidAt(timeline, timeMs, isAgo);
    const state = await loadState(timeline, zxid, asked);
    if (zxid < base.zxid) {
      const isListedTime = formatLocalTime(state.timeMs) === asked;
      return isListedTime ? describeStored(state) : describeNearest(timeline, state, asked);
    }
    const notes = zxid === 0 ? [`That is before anything was written to ${root}.`] : [];
    const description = `its state at ${asked} (zxid ${formatZxid(zxid)})`;
    return { state, description, timeMs, notes };
  }
  const asked = `zxid ${formatZxid(when.zxid)}`;
  // After a rollback, backups and logs still name the zxids of the abandoned writes.
  const epochEnd = outline.epochEnds.get(epochOf(when.zxid))?.zxid ?? 0;
  if (when.zxid > end || (when.zxid > Math.max(base.zxid, epochEnd) && counterOf(when.zxid) > 0)) {
    const problem =
      when.zxid > end ? `the last zxid is ${formatZxid(end)}` : `no write has ${asked}`;
    throw new CommandError(`--to: ${problem}; choose one from the history`);
  }
  const state = await loadState(timeline, when.zxid, asked);
  if (state.zxid < when.zxid) return describeNearest(timeline, state, asked);
  if (state.stored !== null) return describeStored(state);
  const suffix = Number.isFinite(state.timeMs) ? ` (${formatLocalTime(state.timeMs)})` : '';
  return { state, description: `its state at ${asked}${suffix}`, timeMs: state.timeMs, notes: [] };
}

export function describeStored(state: State, notes: readonly string[] = []): RevertTarget {
  const source = state.stored?.source === 'backup' ? state.stored.file : 'a snapshot';
  const description = `its state at ${formatMoment(state)}, from ${source}`;
  return { state, description, timeMs: state.timeMs, notes };
}

async function findBeforeLastChange(timeline: Timeline, root: string): Promise<RevertTarget> {
  const { changes, ephemeralChanges, base, outline } = timeline;
  const lasting = changes.filter(
    (it) =>
      isRevertible(it.path, root) &&
      !ephemeralChanges.has(it) &&
      nameOf(it.path) !== PLACEHOLDER_NAME,
  );
  const { first, isOpen } = findLastChange(lasting);
  const mayBeCut =
    isOpen && !outline.sessions.has(`${first?.session}`) && endsWithDelete(base, root);
  if (first !== undefined && first.zxid > base.zxid && !mayBeCut) {
    const asked = `just before the change at ${formatMoment(first)}`;
    const state = await loadState(timeline, first.zxid - 1, asked);
    const notes = describeEarlierDelete(lasting);
    return { state, description: `its state ${asked}`, timeMs: first.timeMs, notes };
  }
  const { current } = timeline;
  let found = differs(base, current, root) ? base : undefined;
  let newer: Moment = base;
  for await (const state of timeline.loadOlder()) {
    // A state that was stored in the middle of a delete gives way to one that has more.
    if (found && !(endsWithDelete(found, root) && hasMore(state, found, root))) break;
    if (found || differs(state, current, root)) [found, newer] = [state, found ?? newer];
    else newer = state;
    if (found && !endsWithDelete(found, root)) break;
  }
  if (found !== undefined) {
    const notes = ['The journal may not reach back before the last change.'];
    if (found !== base)
      notes.push(`What was written between this state and ${formatMoment(newer)} is missing.`);
    if (endsWithDelete(found, root))
      notes.push('This state may be partial, because znodes had already been deleted.');
    if (first !== undefined && first.zxid > base.zxid && found !== base)
      notes.push(`To undo only the deletes in the journal, add --to ${formatZxid(first.zxid - 1)}`);
    return { ...describeStored(found, notes), isSubstitute: true };
  }
  const gaps = newer === base ? '' : `Changes before ${formatMoment(base)} may be missing. `;
  const remedy = base.zxid === 0 ? 'Check the path' : gaps + describeBeginning(timeline, newer);
  throw current.znodes.has(root) || first !== undefined
    ? new CommandError(`this board has no earlier state of ${root}`, ExitCode.rejected, remedy)
    : new CommandError(`this board has no record of ${root}`, ExitCode.noZnode, remedy);
}

/**
 * Returns its first part: one session's consecutive deletes count as one change. It is open if
 * they may have begun before `changes`.
 */
function findLastChange(changes: readonly Change[]): {
  first: Change | undefined;
  isOpen: boolean;
} {
  const removals = changes.slice(changes.findLastIndex((it) => !isRemoval(it)) + 1);
  // The leader deletes a container soon after its last child, as a part of the same mistake.
  const emptied = new Set(removals.map(({ path }) => parentOf(path)));
  const last = changes.findLast(({ kind, path }) => kind !== 'expire' || !emptied.has(path));
  const mixed = new Set(changes.filter((it) => !isRemoval(it)).map(({ zxid }) => zxid));
  // A multi that also did something else stands alone.
  if (last?.kind !== 'delete' || mixed.has(last.zxid)) return { first: last, isOpen: false };
  const deleted = new Set<string>();
  let [first, isInterrupted]: [Change, boolean] = [last, false];
  for (const change of changes.slice(0, changes.indexOf(last) + 1).reverse()) {
    if (change.kind === 'expire') continue;
    if (!change.session.equals(last.session)) {
      // A recursive delete takes a while, and others go on using the znodes that it will reach.
      if (!deleted.has(change.path) && !deleted.has(parentOf(change.path)))
        return { first, isOpen: false };
      isInterrupted = true;
      continue;
    }
    const isLongBefore = isInterrupted && first.timeMs - change.timeMs > DELETE_PAUSE_MS_MAX;
    if (mixed.has(change.zxid) || isLongBefore) return { first, isOpen: false };
    [first, isInterrupted] = [change, false];
    deleted.add(change.path);
  }
  return { first, isOpen: true };
}

/** Whether the last change to some znode's children was a delete. Only a stored state shows it. */
function endsWithDelete({ znodes }: State, root: string): boolean {
  const creates = new Set([...znodes.values()].map(({ czxid }) => czxid));
  return [...znodes.values()].some(
    ({ path, pzxid }) => isRevertible(path, root) && !creates.has(pzxid),
  );
}

function hasMore(a: State, b: State, root: string): boolean {
  const lastingIn = ({ znodes }: State): string[] =>
    [...znodes.keys()].filter((it) => isRevertible(it, root) && !isEphemeral(znodes.get(it)));
  const paths = lastingIn(b);
  return lastingIn(a).length > paths.length && paths.every((it) => a.znodes.has(it));
}

function isRemoval({ kind }: Change): boolean {
  return kind === 'delete' || kind === 'expire';
}

/** An application, or an interrupted revert, may have created znodes since the real mistake. */
function describeEarlierDelete(changes: readonly Change[]): string[] {
  const end = changes.findLastIndex(({ kind }) => kind !== 'create') + 1;
  const first = end < changes.length ? findLastChange(changes.slice(0, end)).first : undefined;
  if (first?.kind !== 'delete') return [];
  const remedy = `To bring them back, add --to ${formatZxid(first.zxid - 1)}`;
  return [`Before the latest creates, znodes were deleted at ${formatMoment(first)}. ${remedy}`];
}

function differs(a: State, b: State, root: string): boolean {
  const lasting = ({ znodes }: State, path: string) =>
    isEphemeral(znodes.get(path)) ? undefined : znodes.get(path);
  return [...a.znodes.keys(), ...b.znodes.keys()].some(
    (it) => isRevertible(it, root) && !isSameZnode(lasting(a, it), lasting(b, it)),
  );
}

/** A duration that spans a step of the clock would select another state. */
function expectSteadyClock({ endMs, outline }: Timeline, timeMs: number): void {
  const aheadMs = endMs - Date.now();
  for (const [from, to] of outline.jumps.toReversed()) {
    if (to.timeMs <= timeMs) return;
    const stepMs = to.timeMs - from.timeMs;
    // A step forward looks like a pause, unless this board's clock has not made it.
    const mayBeForward = aheadMs > SKEW_MS_MAX && stepMs > aheadMs - SKEW_MS_MAX;
    if (!mayBeForward && -stepMs < (endMs - timeMs) * STEP_SHARE_MAX) continue;
    const span = `between ${formatMoment(from)} and ${formatMoment(to)}`;
    const problem = `the leader's clock ${stepMs < 0 ? 'has' : 'may have'} stepped ${span}`;
    throw new CommandError(`--to: ${problem}; give a zxid`);
  }
}

/** The last known moment at or before `timeMs`, or -1. A duration means the clock's last pass. */
function findZxidAt(timeline: Timeline, timeMs: number, isAgo: boolean): Zxid {
  const { older, base, changes, outline, endMs } = timeline;
  const known = [...older.toReversed(), base, ...changes.filter((it) => it.zxid > base.zxid)]
    .filter((it) => !Number.isNaN(it.timeMs))
    .filter((it, index, all) => it.zxid !== all[index - 1]?.zxid);
  // The clock may have stepped while the subtree did not change.
  const jumps = outline.jumps.flat().filter((it) => it.zxid > base.zxid);
  const moments = [...known, ...jumps].sort((a, b) => a.zxid - b.zxid);
  if (timeMs > endMs + 1000 && moments.every((it) => it.timeMs + 1000 < timeMs)) {
    const remedy = `the leader's time is ${formatLocalTime(endMs)}`;
    throw new CommandError(`--to: ${formatLocalTime(timeMs)} is in the future; ${remedy}`);
  }
  const passes = moments.filter(
    (it, index) => it.timeMs <= timeMs && (moments[index + 1]?.timeMs ?? Infinity) > timeMs,
  );
  const candidates = [
    ...new Set(passes.flatMap(({ zxid }) => known.findLast((it) => it.zxid <= zxid) ?? [])),
  ];
  if (isAgo || candidates.length <= 1) return candidates.at(-1)?.zxid ?? -1;
  const shown = candidates.slice(-CANDIDATES_SHOWN_MAX).map(formatMoment).join(' or ');
  const problem = `a clock has stepped back, so ${formatLocalTime(timeMs)} could mean ${shown}`;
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
  const notes = [
    `No state was kept for ${asked}, so this is the nearest earlier one. The next is ` +
      `that of ${formatMoment(next)}.`,
    ...(isCopy ? [describeCopy(timeline)] : []),
  ];
  return { ...describeStored(state, notes), isSubstitute: true };
}
