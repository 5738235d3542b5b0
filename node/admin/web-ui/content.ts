/** Detects whether znode data is text. Shared by the server and the browser. */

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
