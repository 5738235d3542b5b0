/** A list of znode links. A dot marks those whose subtree has changed. */
import type { VNode } from 'preact';
import { printable } from '../../../../core/printable.ts';
import type { Row } from '../../api-types.ts';
import { changedPaths } from '../live.ts';
import { pluralize, sizeText } from '../parts/format.ts';
import { RowList } from '../parts/row-list.tsx';
import { linkTo } from '../route.ts';

interface Props {
  readonly rows: readonly Row[];
  readonly labelOf: (path: string) => string;
}

export function ZnodeRows({ rows, labelOf }: Props): VNode {
  const changed = changedPaths.value.map((path) => `${path}/`);
  const isMarked = (prefix: string): boolean => changed.some((path) => path.startsWith(prefix));
  return (
    <RowList>
      {rows.map(({ path, stat }, index) => (
        <li key={path}>
          <a href={linkTo('tree', path)} tabIndex={index === 0 ? 0 : -1}>
            {isMarked(`${path}/`) && <span class="dot mark" role="img" aria-label="changed" />}
            <span class="name">{printable(labelOf(path))}</span>
            <span class="quiet">{summarize(stat)}</span>
          </a>
        </li>
      ))}
    </RowList>
  );
}

function summarize(stat: Row['stat']): string {
  if (stat === null) return 'no access';
  if (stat.children > 0) return pluralize(stat.children, 'child', 'children');
  const size = stat.bytes === 0 ? 'empty' : sizeText(stat.bytes);
  return stat.isEphemeral ? `ephemeral · ${size}` : size;
}
