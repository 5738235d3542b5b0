/** A list of znode links with their values. A dot marks those whose subtree has changed. */
import type { ComponentChildren, VNode } from 'preact';
import { useRef } from 'preact/hooks';
import { printable } from '../../../../../core/printable.ts';
import { formatBytes, pluralize } from '../../../../../core/quantities.ts';
import type { Row } from '../../api-types.ts';
import { findText } from '../../content.ts';
import { changedPaths } from '../live.ts';
import { shortenName } from '../parts/format.ts';
import { RowList } from '../parts/row-list.tsx';
import { linkTo } from '../route.ts';

interface Props {
  readonly rows: readonly Row[];
  readonly labelOf: (path: string) => string;
  /** The rows are kept up to date, so they need no dots. */
  readonly isLive?: boolean;
  /** The search text to highlight. */
  readonly match?: string;
}

export function ZnodeRows({ rows, labelOf, isLive = false, match = '' }: Props): VNode {
  const changed = isLive ? [] : changedPaths.value.map((path) => `${path}/`);
  const isMarked = (prefix: string): boolean => changed.some((path) => path.startsWith(prefix));
  return (
    <RowList>
      {rows.map(({ path, stat, preview }, index) => (
        <li key={path}>
          <a class="znode" href={linkTo('tree', path)} tabIndex={index === 0 ? 0 : -1}>
            {isMarked(`${path}/`) && (
              <span class="dot mark" role="img" aria-label="changed" title="Changed" />
            )}
            <span class="name" title={printable(path)}>
              {highlightName(labelOf(path), match)}
            </span>
            <Value text={preview} isBinary={stat !== null && preview === undefined} match={match} />
            <span class="quiet">{summarize(stat)}</span>
          </a>
        </li>
      ))}
    </RowList>
  );
}

interface ValueProps {
  readonly text: string | undefined;
  readonly isBinary: boolean;
  readonly match: string;
}

function Value({ text = '', isBinary, match }: ValueProps): VNode {
  const first = useRef(text);
  const oneLine = (part: string): string => printable(part.replace(/[ \t\r\n]+/g, ' '));
  // The key restarts the animation on each change.
  return (
    <span key={text} class={text === first.current ? 'value' : 'value updated'}>
      {isBinary ? <i>binary</i> : highlight(text, match, oneLine)}
    </span>
  );
}

/** Marks the first match at or after `from`. `format` makes each part printable. */
function highlight(
  text: string,
  match: string,
  format: (part: string) => string,
  from = 0,
): ComponentChildren {
  const found = match === '' ? -1 : findText(text.slice(from), match);
  if (found < 0) return format(text);
  const [start, end] = [from + found, from + found + match.length];
  return (
    <>
      {format(text.slice(0, start))}
      <mark>{format(text.slice(start, end))}</mark>
      {format(text.slice(end))}
    </>
  );
}

/** A search matches only the last segment of a path. */
function highlightName(label: string, match: string): ComponentChildren {
  const short = shortenName(label);
  const hidesMatch = findText(label, match) >= 0 && findText(short, match) < 0;
  const shown = hidesMatch ? label : short;
  return highlight(shown, match, printable, shown.lastIndexOf('/') + 1);
}

function summarize(stat: Row['stat']): string {
  if (stat === null) return 'no access';
  if (stat.children > 0) return pluralize(stat.children, 'child', 'children');
  if (stat.isEphemeral) return 'ephemeral';
  return stat.bytes === 0 ? 'empty' : formatBytes(stat.bytes);
}
