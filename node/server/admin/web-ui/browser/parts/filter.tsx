/** A text filter that the server applies. */
import type { VNode } from 'preact';
import { WEB_UI_LIMITS } from '../../limits.ts';
import { VERBATIM } from '../parts/fields.tsx';

interface FilterProps {
  readonly label: string;
  readonly value: string;
  readonly onInput: (text: string) => void;
}

export function Filter({ label, value, onInput }: FilterProps): VNode {
  return (
    <input
      {...VERBATIM}
      class="list-filter"
      type="search"
      maxLength={WEB_UI_LIMITS.searchCharsMax}
      aria-label={label}
      placeholder={label}
      value={value}
      onInput={(event) => onInput(event.currentTarget.value)}
    />
  );
}
