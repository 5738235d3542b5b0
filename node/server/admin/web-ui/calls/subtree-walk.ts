/** Time-sliced walk over the part of a subtree that the caller may list, parents first. */
import { isAccessPath } from '../../../../core/tree/access-znodes.ts';
import type { DataTree } from '../../../../core/tree/data-tree.ts';
import { childPath } from '../../../../core/tree/path.ts';
import type { Znode } from '../../../../core/tree/table/znode.ts';
import { HttpError } from '../../../http/http-error.ts';
import { WorkUnits } from '../../../sessions/sliced-work.ts';
import { WEB_UI_LIMITS } from '../limits.ts';
import { BYTES_PER_UNIT, type Scan } from '../queries/scan.ts';
import type { ApiCall } from './call.ts';

const { subtreeZnodesMax, subtreeBytesMax } = WEB_UI_LIMITS;

/** `visit` returns whether to descend. `remedy` is the advice if the subtree is too large. */
export function walkSubtree(
  call: ApiCall,
  remedy: string,
  visit: (node: Znode, isReadable: boolean) => boolean,
): Promise<void> {
  const paths = [call.path];
  const count = 1 + call.requireReadable(call.path).descendants;
  const tooLargeError = (detail: string): HttpError => {
    return new HttpError(413, `This subtree is too large for the web UI (${detail}); ${remedy}.`);
  };
  if (count > subtreeZnodesMax) throw tooLargeError(`${count} znodes, limit ${subtreeZnodesMax}`);

  function* walk(tree: DataTree): Scan<void> {
    let chars = 0;
    for (const path of paths) {
      const node = tree.get(path);
      if (node === undefined || isAccessPath(path)) continue;
      const isReadable = call.access.canRead(node.acl);
      if (visit(node, isReadable) && isReadable) {
        for (const { name } of node.children()) {
          chars += path.length + name.length;
          if (chars > subtreeBytesMax)
            throw tooLargeError(`over ${subtreeBytesMax} bytes of paths`);
          if (paths.push(childPath(path, name)) > subtreeZnodesMax)
            throw tooLargeError('it grew during the scan');
        }
      }
      const bytes = path.length + node.dataLength;
      yield 2 * WorkUnits.znode + node.numChildren * WorkUnits.path + bytes / BYTES_PER_UNIT;
    }
  }
  return call.scan(count * WorkUnits.znode, walk);
}
