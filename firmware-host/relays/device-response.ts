/** Handles untrusted responses from devices: JSON of any shape, and text for error messages. */
import { errorMessage } from '../../node/core/system-error.ts';

/** Returns undefined if the field does not exist. */
export function fieldOf(value: unknown, name: string): unknown {
  if (typeof value !== 'object' || value === null) return undefined;
  return Object.entries(value).find(([key]) => key === name)?.[1];
}

/** Returns undefined for invalid JSON. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

const LENGTH_MAX = 120;

/** Truncates the text and replaces control characters. */
export function sanitize(text: string): string {
  return text.slice(0, LENGTH_MAX).replace(/\p{C}/gu, '?');
}

export function describeError(error: unknown): string {
  return sanitize(errorMessage(error).replace(/^Error:? /, ''));
}
