/** Lists Curator-style services, whose instances are the znodes BASE/SERVICE/INSTANCE. */

import { parseFields } from '../../../../common/formats/json.ts';
import type { DataTree } from '../../../../core/tree/data-tree.ts';
import { nameOf } from '../../../../core/tree/path.ts';
import type { Znode } from '../../../../core/tree/table/znode.ts';
import type { Instance, RegistryElement } from '../../../isos/api-types.ts';
import { decodeInstance } from '../../../isos/service-instance.ts';
import { WorkUnits } from '../../../sessions/sliced-work.ts';
import type { Services } from '../api-types.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import { listChildrenPage } from '../queries/children-page.ts';
import { type Scan, STEP_UNITS } from '../queries/scan.ts';
import type { ApiCall } from './call.ts';

const { rowsMax, serviceZnodesMax, instanceBytesMax } = WEB_UI_LIMITS;
/** A larger znode is listed without its endpoint. */
const PARSED_BYTES_MAX = 64 * 1024;

export function getServices(call: ApiCall): Promise<Services> {
  const { path } = call;
  const text = call.filterText.toLowerCase();
  const size = (call.tree.get(path)?.numChildren ?? 0) * STEP_UNITS;
  return call.scan(size, (tree) => listServices(call, tree, path, text));
}

function* listServices(call: ApiCall, tree: DataTree, base: string, text: string): Scan<Services> {
  const { access } = call;
  const baseAcl = tree.get(base)?.acl;
  const isHidden = baseAcl !== undefined && !access.canRead(baseAcl);
  const matches = (path: string, endpoint: string | null = null): boolean =>
    `${path.slice(base.length)} ${endpoint ?? ''}`.toLowerCase().includes(text);
  const services: RegistryElement[] = [];
  let [znodesLeft, rowsLeft]: [number, number] = [serviceZnodesMax, rowsMax];
  const names = yield* listChildrenPage(tree, access, base, '', znodesLeft);
  let { hasMore } = names;
  for (const { path, stat } of names.rows) {
    if (znodesLeft <= 0 || rowsLeft <= 0) return { services, hasMore: true, isHidden };
    const children = yield* listChildrenPage(tree, access, path, '', znodesLeft);
    znodesLeft -= 1 + children.rows.length;
    hasMore ||= children.hasMore;
    const instances: Instance[] = [];
    for (const child of children.rows) {
      const node = tree.get(child.path);
      if (node === undefined) continue;
      const units = WorkUnits.znode + Math.min(node.dataLength, PARSED_BYTES_MAX);
      const instance = readInstance(call, node);
      if (matches(child.path, instance.endpoint) && instances.push(instance) > rowsLeft) break;
      yield units;
    }
    hasMore ||= instances.length > rowsLeft;
    if (instances.length === 0 && !matches(path)) continue;
    const shown = instances.slice(0, rowsLeft);
    services.push(stat === null ? { path, hidden: true } : { path, instances: shown });
    rowsLeft -= Math.max(1, shown.length);
  }
  return { services, hasMore, isHidden };
}

function readInstance({ access, ui }: ApiCall, node: Znode): Instance {
  const id = nameOf(node.path);
  if (!access.canRead(node.acl)) return { id, endpoint: null, hidden: true };
  const bytes = node.dataLength > PARSED_BYTES_MAX ? null : node.data;
  const value = parseFields(Buffer.from(bytes ?? []).toString());
  const { data, ...instance } = decodeInstance(id, value);
  const details = ui.registry.readDetails(node, value);
  return { ...instance, ...(node.dataLength <= instanceBytesMax && { data }), details };
}
