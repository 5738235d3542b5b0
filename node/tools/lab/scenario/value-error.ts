/** Errors in the values of a scenario file, and "did you mean" suggestions. */
import { suggestSpelling } from '../../../common/config/spelling.ts';

const QUOTED_MAX = 80;

/** The message states the cause and the remedy. The file parser adds the line number. */
export class ScenarioValueError extends Error {}

export function quote(text: string): string {
  return `"${text.length > QUOTED_MAX ? `${text.slice(0, QUOTED_MAX)}…` : text}"`;
}

/** Suggests the choice closest to `text`, or lists all choices. */
export function formatSuggestion(text: string, choices: readonly string[]): string {
  const closest = suggestSpelling(text, choices);
  return closest === undefined
    ? `write one of ${choices.map(quote).join(', ')}`
    : didYouMean(closest);
}

export function didYouMean(closest: string): string {
  return `did you mean ${quote(closest)}?`;
}
