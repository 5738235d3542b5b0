/** API handlers for the change history: list changes, show one, and undo one. */
import { createRequest } from '../../../../client/session/create-request.ts';
import { OpCode } from '../../../../core/request/op-code.ts';
import { CreateMode, type CreateRequest } from '../../../../core/request/requests.ts';
import type { SessionId } from '../../../../core/session-id.ts';
import { maskDigest } from '../../../../core/tree/acl/access.ts';
import { type AclList, Perms } from '../../../../core/tree/acl/acl.ts';
import { ownerKind, ttlOf } from '../../../../core/tree/owner.ts';
import { isInSubtree, parentOf } from '../../../../core/tree/path.ts';
import type { Znode } from '../../../../core/tree/table/znode.ts';
import type { Data } from '../../../../core/tree/txn.ts';
import { formatZxid } from '../../../../core/zxid.ts';
import { HttpError } from '../../../http/http-error.ts';
import type { Change, ChangeDetail, Changes, UndoGaps, Values } from '../api-types.ts';
import type { RecordedChange } from '../history/change-log.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import { ChangeHistory, changeIdOf, withoutSelfRegistrations } from '../queries/history.ts';
import { groupRecursiveDeletes, RECURSIVE_DELETE_GAP_MS } from '../queries/recursive-deletes.ts';
import { writeAll } from './batches.ts';
import type { ApiCall } from './call.ts';
import { encodeAcl, encodeContent } from './values.ts';
import { checkNoLockout, expectedStatOf } from './write.ts';

/** A change with its context. Valid until the next `await`. */
interface ChangeContext {
  readonly change: RecordedChange;
  /** The visible descendants that were deleted together with the znode, parents first. */
  readonly descendants: readonly RecordedChange[];
  readonly gaps: UndoGaps;
  /** Later changes to the same path, oldest first. */
  readonly later: readonly RecordedChange[];
  /** The current znode at that path. */
  readonly node: Znode | undefined;
}

export function getChanges(call: ApiCall): Changes {
  const { tree, ui, access, path } = call;
  const text = call.filterText.toLowerCase();
  const history = new ChangeHistory(tree, ui.changes);
  const visible = [...withoutSelfRegistrations(history.filterVisible(access, path), path)];
  const all = call.flag('group')
    ? groupRecursiveDeletes(visible)
    : visible.map((change) => ({ change, descendants: [] }));
  const matches = (change: RecordedChange): boolean => change.path.toLowerCase().includes(text);
  const groups = all.filter(
    ({ change, descendants }) => matches(change) || descendants.some(matches),
  );
  const changes = groups.slice(0, WEB_UI_LIMITS.rowsMax).map(({ change, descendants }) => ({
    ...summarize(change),
    ...(descendants.length === 0 ? {} : { descendants: descendants.length }),
  }));
  const { droppedUntilMs } = ui.changes;
  return { changes, hasMore: groups.length > changes.length, droppedUntilMs };
}

export function getChange(call: ApiCall): ChangeDetail {
  const context = findChange(call);
  const { change, descendants, gaps, later, node } = context;
  const { kind } = change;
  const supersedingKind = kind === 'acl' ? 'acl' : 'data';
  const next = later.find((each) => each.kind === supersedingKind || each.kind === 'deleted');
  const acls = [change.oldAcl, next?.oldAcl, node?.acl];
  const isAdmin = acls.every((acl) => !acl || call.access.allows(acl, Perms.admin));
  /** The values before the given change, or the current values if none is given. */
  const valuesBefore = (before?: RecordedChange): Values => {
    if (kind !== 'acl') {
      return encodeContent(before ? call.ui.changes.oldData(before) : (node?.dataView ?? null));
    }
    const acl = before?.oldAcl ?? node?.acl ?? [];
    return { acl: encodeAcl(isAdmin ? acl : maskDigest(acl)) };
  };
  const ephemerals = descendants.filter(isEphemeral).map(({ path }) => path);
  const isAfterLost = kind === 'created' && (next ?? node)?.version !== 0;
  return {
    ...summarize(change),
    before: kind === 'created' ? null : valuesBefore(change),
    after: kind === 'deleted' || isAfterLost ? null : valuesBefore(next),
    isAfterLost,
    now: node === undefined ? null : valuesBefore(),
    isSuperseded: isAfterLost || (kind !== 'deleted' && next !== undefined),
    version: (kind === 'acl' ? node?.aversion : node?.version) ?? 0,
    below: descendants.length - ephemerals.length,
    ephemerals,
    ...gaps,
    obstacle: undoBlocker(call, context),
  };
}

export async function undo(call: ApiCall): Promise<UndoGaps> {
  const { version } = call;
  const context = findChange(call);
  const blocker = undoBlocker(call, context);
  if (blocker !== null) throw new HttpError(409, blocker);
  const { change, gaps, node } = context;
  const { path, kind, oldAcl } = change;
  const expected = node && expectedStatOf(node);
  if (kind === 'acl') {
    checkNoLockout(call, oldAcl ?? []);
    await call.client.setAcl(path, oldAcl ?? [], version, expected);
  } else if (kind === 'created') {
    await writeAll(call, [{ type: OpCode.delete, path, version, expected }]);
  } else if (kind === 'data') {
    const data = call.ui.changes.oldData(change);
    await writeAll(call, [{ type: OpCode.setData, path, data, version, expected }]);
  } else {
    const descendants = context.descendants.filter((it) => !isEphemeral(it));
    // `below` is the number of descendants that the preview showed. On a busy tree, some may have
    // been evicted from the history since, and the undo would then be incomplete.
    if (descendants.length < Number(call.query.get('below'))) {
      const detail = `now has only ${descendants.length} of the deleted descendants`;
      throw new HttpError(409, `Nothing was undone: the history ${detail}.`);
    }
    const missing = [change, ...descendants].filter((it) => isMissing(call, it));
    const creates = missing.map((each) =>
      recreateRequest(each.path, call.ui.changes.oldData(each), each.oldAcl ?? [], each.owner),
    );
    await writeAll(call, creates);
  }
  return gaps;
}

/** Creates a deleted znode again, with its type. `owner` must not be a session. */
export function recreateRequest(
  path: string,
  data: Data,
  acl: AclList,
  owner: SessionId,
): CreateRequest {
  const kind = ownerKind(owner);
  const mode =
    kind === 'ttl'
      ? { flags: CreateMode.persistentWithTtl, ttlMs: ttlOf(owner) }
      : { flags: kind === 'container' ? CreateMode.container : CreateMode.persistent };
  return createRequest(OpCode.create, path, data, { ...mode, acl });
}

function summarize(change: RecordedChange): Change {
  const { kind, path, timeMs, zxid, session } = change;
  return {
    id: changeIdOf(change),
    kind,
    path,
    timeMs,
    zxid: formatZxid(zxid),
    session: String(session),
  };
}

/** A change that the caller may not see gets the same response as an evicted one. */
function findChange(call: ApiCall): ChangeContext {
  const { tree, access, path } = call;
  const id = call.requireParam('id');
  const history = new ChangeHistory(tree, call.ui.changes);
  const matches = history.changes.filter((each) => each.path === path && changeIdOf(each) === id);
  const [change] = history.filterVisible(access, path, matches);
  if (change === undefined) {
    throw new HttpError(404, 'That change is no longer in the history, or you may not see it.');
  }
  const later = history.changes.filter((it) => it.serial > change.serial && it.path === path);
  const deleted = change.kind === 'deleted' ? [change, ...findDescendants(change, history)] : [];
  const visible = new Set(history.filterVisible(access, path, deleted));
  const gaps = {
    existing: [...visible]
      .filter((it) => !isEphemeral(it) && tree.get(it.path))
      .map((it) => it.path),
    hidden: deleted.filter((it) => !visible.has(it) && isMissing(call, it)).length,
    isPartial: mayLackDescendants(call, deleted),
  };
  const descendants = [...visible].slice(1);
  return { change, descendants, gaps, later: later.reverse(), node: tree.get(path) };
}

function undoBlocker(call: ApiCall, context: ChangeContext): string | null {
  const { change, descendants, later, node } = context;
  const { kind, path } = change;
  if (kind === 'deleted') {
    if (isEphemeral(change)) return 'The znode was ephemeral: only its client can recreate it.';
    if (node !== undefined && !descendants.some((it) => isMissing(call, it))) {
      return 'The znode has already been recreated.';
    }
    const parent = parentOf(path);
    return call.tree.get(parent)
      ? null
      : `Its parent was also deleted: undo the delete of ${parent} first.`;
  }
  if (node === undefined || later.some((each) => each.kind === 'deleted')) {
    return 'The znode has since been deleted.';
  }
  if (kind !== 'created') return null;
  if (isEphemeral(change)) return 'The znode is ephemeral and is deleted when its session ends.';
  return node.numChildren > 0 ? 'The znode now has children: open it to delete the subtree.' : null;
}

/** The descendants that were deleted together with a znode, parents first. Ignores ACLs. */
function findDescendants(top: RecordedChange, { changes }: ChangeHistory): RecordedChange[] {
  const earlier = changes.filter((it) => it.serial <= top.serial && isInSubtree(it.path, top.path));
  return groupRecursiveDeletes(earlier)[0]?.descendants ?? [];
}

/** Whether deletes that belong to a recursive delete, given newest first, may have been dropped. */
function mayLackDescendants({ ui }: ApiCall, deletes: readonly RecordedChange[]): boolean {
  const sinceMs = (deletes.at(-1)?.timeMs ?? 0) - RECURSIVE_DELETE_GAP_MS;
  return deletes.some((it) => it.hadChildren && ui.changes.lostChildDeleteMs(it.path) >= sinceMs);
}

function isMissing({ tree }: ApiCall, deleted: RecordedChange): boolean {
  return !isEphemeral(deleted) && tree.get(deleted.path) === undefined;
}

function isEphemeral({ owner }: RecordedChange): boolean {
  return ownerKind(owner) === 'session';
}
