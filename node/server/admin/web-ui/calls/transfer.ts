/**
 * Subtree export and import as JSON. An import never deletes a znode or changes an existing ACL.
 */
import { createHash } from 'node:crypto';
import { fixupAcl } from '../../../../core/tree/acl/access.ts';
import { type AclList, OPEN_ACL_UNSAFE, Perms } from '../../../../core/tree/acl/acl.ts';
import { ownerKind } from '../../../../core/tree/owner.ts';
import { childPath, parentOf } from '../../../../core/tree/path.ts';
import { type Action, Planner, type Present } from '../../../changes/planner.ts';
import { listSteps } from '../../../changes/steps.ts';
import { VALID_ACL_RULE } from '../../../http/client-errors.ts';
import { HttpError } from '../../../http/http-error.ts';
import { WorkUnits } from '../../../sessions/sliced-work.ts';
import type { Export, ExportedZnode, ImportPlan } from '../api-types.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import { BYTES_PER_UNIT, type Scan } from '../queries/scan.ts';
import { checkRequestSize, writeSteps } from './batches.ts';
import type { ApiCall } from './call.ts';
import { walkSubtree } from './subtree-walk.ts';
import { encodeAcl, encodeContent, parseExported } from './values.ts';

const { subtreeBytesMax, subtreeZnodesMax } = WEB_UI_LIMITS;
const REMEDY = 'export it in parts, or back up the whole tree';
/** An import writes more than its file size, because of absolute paths and inherited ACLs. */
const WRITTEN_BYTES_MAX = 2 * subtreeBytesMax;

export function exportSubtree(call: ApiCall): Promise<Export> {
  const prefixLength = childPath(call.path, '').length;
  const znodes: ExportedZnode[] = [];
  const skipped: string[] = [];
  // Count the bytes of the equivalent import request, so that every export can be imported.
  let bytes = JSON.stringify({ znodes }).length;
  return call.runLimited('subtrees', async () => {
    await walkSubtree(call, REMEDY, (node, isReadable) => {
      const { path, acl } = node;
      const owner = ownerKind(node.ephemeralOwner);
      if (!isReadable || owner === 'session' || owner === 'ttl' || path === '/zookeeper') {
        skipped.push(path);
        return false;
      }
      const hasDefaultAcl =
        acl === OPEN_ACL_UNSAFE && (znodes.length === 0 || node.parent.acl === acl);
      const znode: ExportedZnode = {
        path: path.slice(prefixLength),
        ...encodeContent(node.dataView),
        ...(owner === 'container' ? { isContainer: true } : {}),
        ...(hasDefaultAcl ? {} : { acl: encodeAcl(exportedAcl(call, acl)) }),
      };
      znodes.push(znode);
      bytes += Buffer.byteLength(JSON.stringify(znode)) + 1;
      if (bytes <= subtreeBytesMax) return true;
      throw new HttpError(413, `This subtree exceeds ${subtreeBytesMax} bytes; ${REMEDY}.`);
    });
    return { znodes, skipped };
  });
}

/**
 * Password hashes are exported only if the caller has the ADMIN permission. Otherwise each digest
 * id is replaced with `auth`, which stands for the user who later imports the file.
 */
function exportedAcl({ access }: ApiCall, acl: AclList, current = acl): AclList {
  if (access.allows(current, Perms.admin)) return acl;
  return acl.map((it) =>
    it.id.scheme === 'digest' ? { ...it, id: { scheme: 'auth', id: '' } } : it,
  );
}

/** Compares the exported forms, so that the result cannot confirm a guessed password hash. */
function isSameAcl(call: ApiCall, imported: AclList, current: AclList): boolean {
  const textOf = (acl: AclList): string => {
    const entries = encodeAcl(exportedAcl(call, acl, current)).map((it) => JSON.stringify(it));
    return [...new Set(entries)].sort().join();
  };
  return textOf(imported) === textOf(current);
}

/**
 * Without the `plan` parameter, this is a dry run. It returns a hash of the affected znodes as
 * `plan`, and the real import writes only if that hash still matches.
 */
export async function importSubtree(call: ApiCall): Promise<ImportPlan> {
  const { znodes } = await call.body('znodes', 'skipped');
  if (!Array.isArray(znodes) || znodes.length > subtreeZnodesMax) {
    throw new HttpError(400, `The field znodes must list at most ${subtreeZnodesMax} znodes.`);
  }
  return await call.runLimited('subtrees', async () => {
    const size = znodes.length * WorkUnits.znode;
    const { actions, ignoredAcls, plan } = await call.scan(size, () => planImport(call, znodes));
    const approvedPlan = call.query.get('plan');
    if (approvedPlan === plan) {
      // The plan has checked the permissions and sizes, so each znode takes one operation.
      const caller = { isSuper: false, requestBytesMax: Infinity, grantedBy: () => Perms.all };
      await writeSteps(call, listSteps({ actions }, caller).writes.flat());
    } else if (approvedPlan !== null) {
      throw new HttpError(409, 'Nothing was imported: the tree has changed since the review.');
    }
    const changed = actions.filter(({ kind }) => kind === 'change').map(({ path }) => path);
    const created = actions.filter(({ kind }) => kind === 'create').map(({ path }) => path);
    return { created, changed, equal: znodes.length - actions.length, ignoredAcls, plan };
  });
}

type Plan = Pick<ImportPlan, 'ignoredAcls' | 'plan'> & { readonly actions: readonly Action[] };

function* planImport(call: ApiCall, znodes: unknown[]): Scan<Plan> {
  const planner = new Planner((path) => findPresent(call, path));
  const ignoredAcls: string[] = [];
  const hash = createHash('sha256');
  const acls = new Map<string, AclList>();
  let writtenBytes = 0;
  for (const [index, value] of znodes.entries()) {
    const field = `znodes[${index}]`;
    const { path, data, ephemeralOwner, acl: entries } = parseExported(value, field, call.path);
    const importedAcl = entries && resolveAcl(call, entries, field);
    if (acls.has(path)) throw new HttpError(400, `${field} repeats the path ${path}.`);
    const node = call.tree.get(path) && call.requireReadable(path);
    const parentAcl = acls.get(parentOf(path)) ?? call.requireZnode(parentOf(path)).acl;
    const acl = node?.acl ?? importedAcl ?? parentAcl;
    acls.set(path, acl);
    if (node && importedAcl && !isSameAcl(call, importedAcl, acl)) ignoredAcls.push(path);
    // An entry without data also matches an empty znode.
    const change = data?.length || node?.dataLength ? { path, data } : { path };
    const action = planner.add(node ? change : { path, data, acl, ephemeralOwner });
    if (planner.blocked.size > 0) {
      throw new HttpError(409, `Nothing was imported: ${path} or its parent is ephemeral.`);
    }
    const isAllowed = () =>
      call.access.allows(node ? acl : parentAcl, node ? Perms.write : Perms.create);
    if (action !== undefined && !isAllowed()) {
      throw new HttpError(
        403,
        `Nothing was imported: you lack permission to ${action.kind} ${path}.`,
      );
    }
    hash.update(`${path}\n${node?.mzxid}\n`);
    const bytes = checkRequestSize(call, { path, data, acl });
    writtenBytes += bytes;
    if (writtenBytes > WRITTEN_BYTES_MAX) {
      throw new HttpError(413, `The import exceeds ${WRITTEN_BYTES_MAX} bytes; split it.`);
    }
    yield 4 * WorkUnits.znode + bytes / BYTES_PER_UNIT;
  }
  return { actions: planner.actions, ignoredAcls, plan: hash.digest('hex') };
}

/** Its data is not copied, so the bytes are valid only within this time slice. */
function findPresent({ tree }: ApiCall, path: string): Present | undefined {
  const node = tree.get(path);
  if (node === undefined) return undefined;
  const { dataView: data, acl, ephemeralOwner, czxid, version, aversion } = node;
  return { path, data, acl, ephemeralOwner, czxid, version, aversion };
}

function resolveAcl({ caller, ui }: ApiCall, entries: AclList, field: string): AclList {
  const acl = fixupAcl(entries, caller.ids, undefined, ui.runtime.clients.access.aclSchemes);
  if (typeof acl !== 'number') return acl;
  throw new HttpError(400, `${field}.acl ${VALID_ACL_RULE}.`);
}
