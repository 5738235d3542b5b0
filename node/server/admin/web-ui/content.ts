/** Treats znode data as text. Shared by the server and the browser. */

const DECODER = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Null unless the bytes are UTF-8 with no control characters except tabs and line breaks. */
export function decodeText(bytes: Uint8Array): string | null {
  try {
    const text = DECODER.decode(bytes);
    return /[^\P{Cc}\t\n\r]/u.test(text) ? null : text;
  } catch {
    return null;
  }
}

/** The index of `pattern` in `text`, ignoring case; -1 if it does not occur. */
export function findText(text: string, pattern: string): number {
  // U+0130 is the only character whose lower case is longer, which would shift the index.
  const fold = (it: string): string => it.replaceAll('\u0130', 'i').toLowerCase();
  return fold(text).indexOf(fold(pattern));
}
