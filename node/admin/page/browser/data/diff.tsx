/** A line diff of two data values or two ACLs. */
import { diffLines } from 'diff';
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { printableLines } from '../../../../core/printable.ts';
import type { Values } from '../../api-types.ts';
import { counted } from '../parts/format.ts';
import { aclText } from './acl-format.ts';
import { comparable } from './data-format.ts';
import { useUnpacked } from './unpacked.ts';

const CONTEXT_LINES = 3;
const PART_LINES_MAX = 200;
const EDITS_MAX = 1000;

interface Part {
  readonly value: string;
  readonly added?: boolean;
  readonly removed?: boolean;
}

export function Diff({ before, after }: { before: Values; after: Values }): VNode | null {
  const from = useUnpacked(before.acl ? { text: aclText(before.acl) } : before)?.bytes;
  const to = useUnpacked(after.acl ? { text: aclText(after.acl) } : after)?.bytes;
  const parts = useMemo(() => from && to && partsOf(...comparable(from, to)), [from, to]);
  if (parts === undefined) return null;
  if (!parts.some(({ added, removed }) => added || removed)) {
    return <p class="quiet">{to?.length === 0 ? 'No data.' : 'No changes.'}</p>;
  }
  return <pre class="difference">{parts.map(linesOf)}</pre>;
}

/** If there are too many edits, shows the whole text as replaced. */
function partsOf(before: string, after: string): readonly Part[] {
  const whole = [
    { value: before, removed: true },
    { value: after, added: true },
  ];
  return diffLines(before, after, { maxEditLength: EDITS_MAX }) ?? whole;
}

function linesOf({ value, added, removed }: Part): VNode[] {
  const lines = value.replace(/\n$/, '').split('\n');
  const kept = added || removed ? PART_LINES_MAX : CONTEXT_LINES;
  const hidden = lines.length - 2 * kept;
  if (hidden > 1) lines.splice(kept, hidden, `… ${counted(hidden, 'more line')} …`);
  const Line = added ? 'ins' : removed ? 'del' : 'span';
  return lines.map((line, index) => <Line key={index}>{printableLines(line)}</Line>);
}
