/** A truncated list of the paths that a change affects. */
import type { VNode } from 'preact';
import { printable } from '../../../../../core/printable.ts';

const SHOWN_MAX = 50;

export function PathList({ paths }: { readonly paths: readonly string[] }): VNode | null {
  if (paths.length === 0) return null;
  const more = paths.length > SHOWN_MAX ? [`… and ${paths.length - SHOWN_MAX} more`] : [];
  return (
    <pre class="short">{[...paths.slice(0, SHOWN_MAX).map(printable), ...more].join('\n')}</pre>
  );
}
