/** A mistake in one value of a scenario file, and the search for what its author meant. */
import { likelyMeant } from '../../config/spelling.ts';

const QUOTED_MAX = 80;

/** The message names cause and remedy. The reader of the file adds the line. */
export class Mistake extends Error {}

export function quote(text: string): string {
  return `"${text.length > QUOTED_MAX ? `${text.slice(0, QUOTED_MAX)}…` : text}"`;
}

/** Suggests the choice that `text` misspells, or lists all of them. */
export function suggestion(text: string, choices: readonly string[]): string {
  const meant = likelyMeant(text, choices);
  return meant === undefined ? `write one of ${choices.map(quote).join(', ')}` : didYouMean(meant);
}

export function didYouMean(meant: string): string {
  return `did you mean ${quote(meant)}?`;
}
