/** A mistake in one value of a scenario file, and the search for what its author meant. */
import { editDistance } from '../../config/known-keys.ts';

const QUOTED_MAX = 80;

/** The message names cause and remedy. The reader of the file adds the line. */
export class Mistake extends Error {}

export function quote(text: string): string {
  return `"${text.length > QUOTED_MAX ? `${text.slice(0, QUOTED_MAX)}…` : text}"`;
}

/** Suggests the choice that is nearest to `text`, or lists all if none is near. */
export function suggestion(text: string, choices: readonly string[]): string {
  const distances = choices.map((choice) => editDistance(text.slice(0, QUOTED_MAX), choice));
  const least = Math.min(...distances);
  const nearest = choices[distances.indexOf(least)] ?? '';
  if (least <= Math.max(2, nearest.length / 2)) return `did you mean ${quote(nearest)}?`;
  return `write one of ${choices.map(quote).join(', ')}`;
}
