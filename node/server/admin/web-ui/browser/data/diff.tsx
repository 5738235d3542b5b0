/** A line diff of two data values or two ACLs. */
import { diffLines } from 'diff';
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { printableLines } from '../../../../../core/printable.ts';
import { pluralize } from '../../../../../core/quantities.ts';
import type { Values } from '../../api-types.ts';
import { aclText } from './acl-format.ts';
import { formatForDiff } from './data-format.ts';
import { useDecompressed } from './decompress.ts';

const CONTEXT_LINES = 3;
const PART_LINES_MAX = 200;
const EDITS_MAX = 1000;

interface Part {
  readonly value: string;
  readonly added?: boolean;
  readonly removed?: boolean;
}

export function Diff({ before, after }: { before: Values; after: Values }): VNode | null {
  const from = useDecompressed(before.acl ? { text: aclText(before.acl) } : before)?.bytes;
  const to = useDecompressed(after.acl ? { text: aclText(after.acl) } : after)?.bytes;
  const parts = useMemo(() => from && to && computeDiff(...formatForDiff(from, to)), [from, to]);
  if (parts === undefined) return null;
  if (!parts.some(({ added, removed }) => added || removed)) {
    return <p class="quiet">{to?.length === 0 ? 'No data.' : 'No changes.'}</p>;
  }
  return <pre class="difference">{parts.map(renderLines)}</pre>;
}

/** If there are too many edits, shows the whole text as replaced. */
function computeDiff(before: string, after: string): readonly Part[] {
  const fullReplacement = [
    { value: before, removed: true },
    { value: after, added: true },
  ];
  return diffLines(before, after, { maxEditLength: EDITS_MAX }) ?? fullReplacement;
}

function renderLines({ value, added, removed }: Part): VNode[] {
  const lines = value.replace(/\n$/, '').split('\n');
  const visibleLines = added || removed ? PART_LINES_MAX : CONTEXT_LINES;
  const hiddenLines = lines.length - 2 * visibleLines;
  if (hiddenLines > 1)
    lines.splice(visibleLines, hiddenLines, `… ${pluralize(hiddenLines, 'more line')} …`);
  const Line = added ? 'ins' : removed ? 'del' : 'span';
  return lines.map((line, index) => <Line key={index}>{printableLines(line)}</Line>);
}
