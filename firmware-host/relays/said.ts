/** Sanitizes text from devices and the operating system for use in error messages. */
import { errorMessage } from '../../node/core/system-error.ts';

const LENGTH_MAX = 120;

/** Truncates the text and replaces control characters. */
export function said(text: string): string {
  return text.slice(0, LENGTH_MAX).replace(/\p{C}/gu, '?');
}

export function reasonOf(error: unknown): string {
  return said(errorMessage(error).replace(/^Error:? /, ''));
}
