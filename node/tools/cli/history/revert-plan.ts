/** Compares a subtree with an earlier state of it, and decides what `picket revert` changes. */
import { isInSubtree, nameOf, parentOf } from '../../../core/tree/path.ts';
import type { ZnodeRecord } from '../../../core/tree/table/znode.ts';
import {
  type Action,
  ancestorsOfAll,
  type Counter,
  type Plan,
  Planner,
} from '../../../server/changes/planner.ts';
import { estimateBytes, PLACEHOLDER_NAME } from '../../../server/changes/steps.ts';
import {
  type Change,
  isEphemeral,
  isSameAcl,
  isSameData,
  type Subtree,
} from '../../../storage/history/subtree.ts';

export interface PlanOptions {
  readonly deletesNew: boolean;
  readonly requestBytesMax: number;
  /** What the journal has of the changes that led to the present state. */
  readonly changes?: readonly Change[];
}

export interface RevertPlan extends Required<Plan> {
  /** The counters that are too far behind to advance. */
  readonly lowCounters: readonly Counter[];
  /** Created since, and not to be deleted. */
  readonly newer: readonly string[];
  /** Created since, but above an ephemeral znode. */
  readonly inUse: readonly string[];
  /** A new sequential znode has their name, or that of an ancestor. */
  readonly blockedBySequentials: readonly string[];
  /** They differ, but are ephemeral now, or above or below an ephemeral znode. */
  readonly blockedByEphemerals: readonly string[];
  /** Their type differs, but replacing them would delete newer znodes. */
  readonly blockedByNewer: readonly string[];
  /** Their type differs, but replacing them in several transactions could stop after the deletes. */
  readonly blockedBySize: readonly string[];
}

/** Skipping a number costs a create and a delete, which watches and MQTT also see. */
const SKIPPED_NUMBERS_MAX = 20_000;
const RECREATED_ZNODES_MAX = 1000;

export function isRevertible(path: string, root: string): boolean {
  return isInSubtree(path, root) && !isInSubtree(path, '/zookeeper');
}

/** Both states include the ancestors of `root`, which are restored only if they are missing. */
export function planRevert(
  root: string,
  past: Subtree,
  present: Subtree,
  { deletesNew, requestBytesMax, changes = [] }: PlanOptions,
): RevertPlan {
  const lastingIn = (subtree: Subtree): Subtree =>
    new Map([...subtree].filter(([path, it]) => isRevertible(path, root) && !isEphemeral(it)));
  const [olds, nows] = [lastingIn(past), lastingIn(present)];
  for (const path of olds.has(root) ? ancestorsOfAll([root]) : []) {
    const old = past.get(path);
    if (old !== undefined && !present.has(path)) olds.set(path, old);
  }
  const ephemerals = [...present.keys()].filter((it) => isEphemeral(present.get(it)));
  const aboveEphemerals = ancestorsOfAll(ephemerals);
  const taken = deletesNew ? new Set() : findNewSequentials(past, present, changes);
  const isTaken = (path: string): boolean =>
    taken.size > 0 && [path, ...ancestorsOfAll([path])].some((it) => taken.has(it));
  const blockedBySequentials = [...olds.keys()].filter(isTaken);
  for (const path of blockedBySequentials) olds.delete(path);
  const added = parentsFirst([...nows.values()].filter(({ path }) => !olds.has(path)));
  const newer = deletesNew ? [] : added.map(({ path }) => path);
  const aboveNewer = ancestorsOfAll(newer);
  const planner = new Planner((path) => present.get(path));
  const blockedByEphemerals: string[] = [];
  const [blockedByNewer, blockedBySize]: [string[], string[]] = [[], []];
  const recreated = new Set<string>();
  let sizes: Map<string, number> | undefined;
  const isTooLarge = (path: string): boolean => {
    sizes ??= measureSubtrees(
      [...olds.values()].filter((it) => nows.has(it.path)),
      requestBytesMax,
    );
    return (sizes.get(path) ?? 0) > 1;
  };
  for (const old of parentsFirst([...olds.values()])) {
    const { path } = old;
    const now = nows.get(path);
    if (now === undefined) {
      planner.add(old);
      continue;
    }
    const hasOtherType = !old.ephemeralOwner.equals(now.ephemeralOwner);
    if (hasOtherType && aboveEphemerals.has(path)) blockedByEphemerals.push(path);
    else if (hasOtherType && aboveNewer.has(path)) blockedByNewer.push(path);
    else if (hasOtherType && isTooLarge(path)) blockedBySize.push(path);
    else if (hasOtherType || recreated.has(parentOf(path))) recreated.add(path);
    planner.add(old, recreated.has(path));
  }
  const inUse = deletesNew ? planner.delete(added, ephemerals) : [];
  const { actions, privateParents } = planner;
  return {
    actions,
    ...planCounters(actions, olds, past, present),
    privateParents,
    newer,
    inUse,
    blockedBySequentials,
    blockedByEphemerals: [...blockedByEphemerals, ...planner.blocked],
    blockedByNewer,
    blockedBySize,
  };
}

/**
 * A recreated parent hands out the old numbers again. What a revert has restored also has another
 * `czxid`, but holds nothing new until it changes, apart from what an interim ACL appends.
 */
function findNewSequentials(
  past: Subtree,
  present: Subtree,
  changes: readonly Change[],
): Set<string> {
  const found = new Set<string>();
  for (const { path, data, acl } of present.values()) {
    if (isEphemeral(present.get(path))) continue;
    const old = past.get(path);
    const isOld =
      old && isSameData(old.data, data) && isSameAcl(old.acl, acl.slice(0, old.acl.length));
    for (const it of isOld ? [] : [path, ...ancestorsOfAll([path])]) {
      const isRecreated = past.has(it) && past.get(it)?.czxid !== present.get(it)?.czxid;
      if (isRecreated && sequenceNumberOf(it, present) >= 0) found.add(it);
    }
  }
  for (const path of found.size > 0 ? listRestored(past, present, changes) : []) found.delete(path);
  return found;
}

/**
 * The present znodes that a revert has created with their old data. The journal has no create
 * flags, so one that got the next number and came by itself may be new, and is not listed.
 */
function listRestored(past: Subtree, present: Subtree, changes: readonly Change[]): string[] {
  const creates = changes.filter((it) => it.kind === 'create');
  const reverts = new Set(
    creates.filter(({ path }) => nameOf(path) === PLACEHOLDER_NAME).map((it) => `${it.session}`),
  );
  const restored = creates.filter(({ path, zxid, session, data, parentCversion }) => {
    const old = past.get(path);
    if (old === undefined || present.get(path)?.czxid !== zxid) return false;
    const hasNextNumber = Number(path.slice(-10)) === parentCversion - 1;
    const cameWithParent = present.get(parentOf(path))?.czxid === zxid;
    const isFromRevert = !hasNextNumber || cameWithParent || reverts.has(`${session}`);
    return isFromRevert && isSameData(old.data, data);
  });
  return restored.map(({ path }) => path);
}

/** -1 if it has none. Other names end in ten digits too, such as a time. */
function sequenceNumberOf(path: string, state: Subtree): number {
  const number = Number(/\d{10}$/.exec(path)?.[0]);
  return number < (state.get(parentOf(path))?.cversion ?? 0) ? number : -1;
}

/** The share of one multi that it takes to delete and create each subtree. */
function measureSubtrees(znodes: readonly ZnodeRecord[], bytesMax: number): Map<string, number> {
  const shares = new Map<string, number>();
  for (const znode of znodes) {
    const bytes = estimateBytes(znode) + estimateBytes({ ...znode, data: null });
    const share = Math.max(bytes / bytesMax, 1 / RECREATED_ZNODES_MAX);
    for (const path of [znode.path, ...ancestorsOfAll([znode.path])])
      shares.set(path, (shares.get(path) ?? 0) + share);
  }
  return shares;
}

/**
 * A recreated parent counts from 0 again. Its next sequential children would sort before the
 * restored ones, and once one had the same name, every later create would fail.
 */
function planCounters(
  actions: readonly Action[],
  olds: Subtree,
  past: Subtree,
  present: Subtree,
): Pick<RevertPlan, 'counters' | 'lowCounters'> {
  const created = new Set(
    actions.filter(({ kind }) => kind === 'create' || kind === 'recreate').map((it) => it.path),
  );
  const byParent = new Map<string, { creates: number; next: number }>();
  for (const path of olds.keys()) {
    if (!created.has(path) && !present.has(path)) continue;
    const parent = parentOf(path);
    const { creates, next } = byParent.get(parent) ?? { creates: 0, next: 0 };
    byParent.set(parent, {
      creates: creates + Number(created.has(path)),
      next: Math.max(next, sequenceNumberOf(path, past) + 1),
    });
  }
  const [counters, lowCounters]: [Counter[], Counter[]] = [[], []];
  let total = 0;
  for (const [path, { creates, next }] of byParent) {
    const cversion = created.has(path) ? 0 : (present.get(path)?.cversion ?? 0);
    const shortfall = next - cversion - creates;
    if (shortfall <= 0) continue;
    const isAffordable = total + shortfall <= SKIPPED_NUMBERS_MAX;
    if (isAffordable) total += shortfall;
    (isAffordable ? counters : lowCounters).push({ path, shortfall });
  }
  return { counters, lowCounters };
}

/** A parent is never younger than its child, and has the shorter path. */
function parentsFirst(znodes: readonly ZnodeRecord[]): ZnodeRecord[] {
  return znodes.toSorted((a, b) => a.czxid - b.czxid || a.path.length - b.path.length);
}
