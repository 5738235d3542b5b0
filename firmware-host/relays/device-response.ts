/** Makes untrusted text from devices safe for error messages. */

import { textOf } from '../../node/common/formats/json.ts';
import { errorMessage } from '../../node/core/system-error.ts';

const LENGTH_MAX = 120;

/** Truncates the text and replaces control characters. */
export function sanitize(text: string): string {
  return textOf(text, LENGTH_MAX);
}

export function describeError(error: unknown): string {
  return sanitize(errorMessage(error).replace(/^Error:? /, ''));
}
