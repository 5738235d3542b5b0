/** Encodes a text in each of the forms in which editors and shells save files. */

/** The forms for a file that is not a secret. */
export function encodeAsText(text: string): Map<string, Buffer> {
  return new Map([...encodeInAllForms(text)].filter(([it]) => !/without a mark|Latin-1/.test(it)));
}

/** Maps the name of each form to its bytes. The lines of `text` must end in \n. */
export function encodeInAllForms(text: string): Map<string, Buffer> {
  const crlfText = text.replaceAll('\n', '\r\n');
  return new Map([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a mark', Buffer.from(`\ufeff${crlfText}`)],
    ['UTF-16', Buffer.from(`\ufeff${crlfText}`, 'utf16le')],
    ['UTF-16, big-endian', Buffer.from(`\ufeff${crlfText}`, 'utf16le').swap16()],
    ['UTF-16 without a mark', Buffer.from(text, 'utf16le')],
    ['UTF-16, big-endian, without a mark', Buffer.from(text, 'utf16le').swap16()],
    ['Latin-1', Buffer.from(crlfText, 'latin1')],
    ['CR', Buffer.from(text.replaceAll('\n', '\r'))],
    ['blanks', Buffer.from(`\n\t${text.replaceAll('\n', ' \t\n ')}`)],
    ['no last line end', Buffer.from(text.trimEnd())],
  ]);
}
