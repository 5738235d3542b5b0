/** Shows every changed line of a text, because one line of a preview has room only for the first. */
import { diffLines } from 'diff';
import { decodeText } from '../../../server/admin/web-ui/content.ts';
import type { Action } from '../../../server/changes/planner.ts';

/** The time of a comparison grows with the square of this. */
const CHANGED_LINES_MAX = 200;
const LINE_LENGTH_MAX = 200;

export function describeLines(action: Action): string[] {
  if (action.kind !== 'change' || !action.hasOtherData) return [];
  const [from, to] = [action.now, action.wanted].map(({ data }) => data && decodeText(data));
  if (!from || !to || ![from, to].some((it) => it.trimEnd().includes('\n'))) return [];
  const parts = diffLines(from, to, { maxEditLength: CHANGED_LINES_MAX });
  if (parts === undefined) return [`    Over ${CHANGED_LINES_MAX} lines differ.`];
  return parts.flatMap(({ added, removed, value }) => {
    const lines = added || removed ? value.replace(/\n$/, '').split('\n') : [];
    return lines.map((line) => {
      const rest = line.length > LINE_LENGTH_MAX ? '…' : '';
      return `    ${added ? '+' : '-'} ${line.slice(0, LINE_LENGTH_MAX)}${rest}`;
    });
  });
}
