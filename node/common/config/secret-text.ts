/**
 * Decodes a file that holds only a secret. The result must never change for any input: a server
 * that derived another cluster key from the same file would be locked out of its ensemble. So,
 * unlike text-file.ts, this also takes Latin-1, binary data and UTF-16 without a byte-order mark.
 */
import { isUtf8 } from 'node:buffer';
import { normalizeLines } from './text-file.ts';

export function decodeSecret(bytes: Buffer): string {
  // The playbooks append a line in UTF-8 to a key file, even to one in UTF-16.
  const end = 2 * Math.ceil((bytes.lastIndexOf(0) + 1) / 2);
  const rest = bytes.subarray(end);
  const isLine = rest.at(-1) === 0x0a && (rest.length % 2 === 1 || rest.includes('='));
  const head = end > 0 && isLine && isUtf8(rest) ? bytes.subarray(0, end) : bytes;
  const order = utf16Order(head);
  if (order === undefined) {
    const latin1 = bytes.toString('latin1').replace(/^\xef\xbb\xbf/, '');
    return normalizeLines(isUtf8(bytes) ? bytes.toString() : latin1);
  }
  const units = order === 'big' ? Buffer.from(head).swap16() : head;
  return normalizeLines(units.toString('utf16le') + bytes.toString('utf8', head.length));
}

function utf16Order(bytes: Buffer): 'little' | 'big' | undefined {
  if (bytes.length % 2 === 1) return undefined;
  const start = bytes.toString('latin1', 0, 8);
  if (/^(\xff\xfe|\xfe\xff)/.test(start)) return bytes[0] === 0xff ? 'little' : 'big';
  // Half of each ASCII character is a zero byte.
  const balance = bytes.reduce((sum, byte, at) => sum + (byte ? 0 : at % 2 || -1), 0);
  if (/^[\s!-~]{8}/.test(start) || Math.abs(balance) <= bytes.length / 4) return undefined;
  return balance > 0 ? 'little' : 'big';
}
