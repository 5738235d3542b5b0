/** What devices and the system said, as it may stand in a message to people. */
import { errorMessage } from '../../node/core/system-error.ts';

const LENGTH_MAX = 120;

/** Without characters that would control a terminal, and not too long. */
export function said(text: string): string {
  return text.slice(0, LENGTH_MAX).replace(/\p{C}/gu, '?');
}

export function reasonOf(error: unknown): string {
  return said(errorMessage(error).replace(/^Error:? /, ''));
}
