/** Errors in the values of a scenario file, and "did you mean" suggestions. */
import { suggestSpelling } from '../../config/spelling.ts';

const QUOTED_MAX = 80;

/** The message states the cause and the remedy. The file parser adds the line number. */
export class ScenarioValueError extends Error {}

export function quote(text: string): string {
  return `"${text.length > QUOTED_MAX ? `${text.slice(0, QUOTED_MAX)}…` : text}"`;
}

/** Suggests the choice closest to `text`, or lists all choices. */
export function suggestion(text: string, choices: readonly string[]): string {
  const meant = suggestSpelling(text, choices);
  return meant === undefined ? `write one of ${choices.map(quote).join(', ')}` : didYouMean(meant);
}

export function didYouMean(meant: string): string {
  return `did you mean ${quote(meant)}?`;
}
