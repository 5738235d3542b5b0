/**
 * Reads all hand-written files: zoo.cfg, myid, passwords, keys and scenarios. UTF-8, UTF-16 and
 * Latin-1 all decode to the same text, with or without a byte-order mark and with any line endings.
 * A file that is not plain text is rejected with the reason.
 */
import { isUtf8 } from 'node:buffer';
import fs from 'node:fs';
import { errorCode } from '../../core/system-error.ts';

const FILE_BYTES_MAX = 4 * 1024 * 1024;

/** The file may be a secret, so this does not suggest changing its permissions. */
export const DENIED_REASON =
  'cannot be read (EACCES); run commands with sudo, and a server as a user with access';

export interface DecodedText {
  /** Line endings are normalized to \n, preserving line numbers. Byte-order marks are removed. */
  readonly text: string;
  readonly encoding: 'UTF-8' | 'UTF-16' | 'Latin-1';
}

export class TextFileError extends Error {
  override readonly name = 'TextFileError';
  /** The system error code, such as ENOENT; undefined if the content is the problem. */
  readonly code: string | undefined;
  /** The cause and the remedy: the message without the file name. */
  readonly reason: string;

  constructor(file: string, reason: string, code?: string) {
    super(`${file} ${reason}`);
    this.reason = reason;
    this.code = code;
  }
}

/** Throws TextFileError. */
export function readTextFile(file: string, bytesMax = FILE_BYTES_MAX): DecodedText {
  const decoded = decodeText(readFileBytes(file, bytesMax));
  const format = detectNonTextFormat(decoded.text);
  if (format === undefined) return decoded;
  throw new TextFileError(file, `is ${format}; save it as plain text (UTF-8)`);
}

/** Returns undefined if the file does not exist. Throws TextFileError. */
export function readTextIfExists(file: string): string | undefined {
  return fs.existsSync(file) ? readTextFile(file).text : undefined;
}

/** Stops at the size limit, so an endless device file is rejected too. */
export function readFileBytes(file: string, bytesMax = FILE_BYTES_MAX): Buffer {
  const chunks: Buffer[] = [];
  let fd: number | undefined;
  try {
    fd = fs.openSync(file, 'r');
    for (let total = 0; total <= bytesMax; ) {
      const chunk = Buffer.allocUnsafe(16_384);
      const length = fs.readSync(fd, chunk);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(chunk.subarray(0, length));
      total += length;
    }
  } catch (error) {
    const code = errorCode(error) || 'unknown error';
    throw new TextFileError(file, describeReadError(file, code), code);
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
  throw new TextFileError(file, `is larger than ${bytesMax} bytes; is it the right file?`);
}

function describeReadError(file: string, code: string): string {
  if (code === 'EISDIR') return 'is a directory; specify a file';
  if (code === 'EACCES') return DENIED_REASON;
  if (code !== 'ENOENT') return `cannot be read (${code})`;
  const misnamedFile = findWithExtension(file);
  return misnamedFile === undefined
    ? 'does not exist'
    : `does not exist, but ${misnamedFile} does; rename it`;
}

/** Looks for `file` plus an extension such as .txt, which Notepad and TextEdit add and hide. */
export function findWithExtension(file: string): string | undefined {
  return ['.txt', '.TXT', '.rtf']
    .map((extension) => file + extension)
    .find((it) => fs.existsSync(it));
}

/** Never fails: as in Java, bytes that are neither UTF-16 nor valid UTF-8 are read as Latin-1. */
export function decodeText(bytes: Uint8Array): DecodedText {
  const [decoded, encoding] = decode(Buffer.from(bytes));
  // Files that were joined with `cat` also have byte-order marks at the start of later lines.
  const text = decoded.replace(/\r\n?/g, '\n').replace(/^\ufeff+/gm, '');
  return { text, encoding };
}

function decode(bytes: Buffer): [string, DecodedText['encoding']] {
  const original = stripAppendedLines(bytes);
  const order = detectUtf16Order(original);
  if (order !== undefined) {
    const text = (order === 'big' ? original.swap16() : original).toString('utf16le');
    return [text + bytes.toString('utf8', original.length), 'UTF-16'];
  }
  if (isUtf8(bytes)) return [bytes.toString('utf8'), 'UTF-8'];
  return [bytes.toString('latin1').replace(/^\xef\xbb\xbf/, '\ufeff'), 'Latin-1'];
}

/**
 * Strips UTF-8 lines that `echo key=value >>` appended to a UTF-16 file. They are recognized by
 * having no zero bytes.
 */
function stripAppendedLines(bytes: Buffer): Buffer {
  const end = 2 * Math.ceil((bytes.lastIndexOf(0) + 1) / 2);
  const rest = bytes.subarray(end);
  const isLines = end > 0 && rest.at(-1) === 0x0a && isUtf8(rest);
  return isLines && (rest.length % 2 === 1 || rest.includes('=')) ? bytes.subarray(0, end) : bytes;
}

/** Without a byte-order mark, detects UTF-16 by the zero byte in every ASCII character. */
function detectUtf16Order(bytes: Buffer): 'little' | 'big' | undefined {
  if (bytes.length === 0 || bytes.length % 2 === 1) return undefined;
  if (bytes.readUInt16LE(0) === 0xfeff) return 'little';
  if (bytes.readUInt16BE(0) === 0xfeff) return 'big';
  // A file that starts as ASCII is not UTF-16, however much UTF-16 was appended to it.
  if (/^[\s!-~]{8}/.test(bytes.toString('latin1', 0, 8))) return undefined;
  let balance = 0;
  for (let at = 0; at < bytes.length; at += 2) {
    balance += Number(bytes[at + 1] === 0) - Number(bytes[at] === 0);
  }
  if (Math.abs(balance) <= bytes.length / 4) return undefined;
  return balance > 0 ? 'little' : 'big';
}

/** Describes the format of a file that is not plain text. */
export function detectNonTextFormat(text: string): string | undefined {
  if (text.startsWith('{\\rtf')) return 'rich text (RTF)';
  if (text.startsWith('PK\x03\x04')) return 'an office document or a ZIP archive';
  if (text.startsWith('%PDF-')) return 'a PDF document';
  if (/^\s*<(!doctype html|html)/i.test(text)) return 'a web page';
  // Check only the first line: zero bytes further on may come from a power cut in an otherwise
  // valid file.
  if (/^[^\n]*\0/.test(text)) return 'binary data or UTF-32';
  return undefined;
}

/**
 * Replaces typographic dashes, quotes and spaces with ASCII, and drops invisible characters. Use it
 * for options, keys and numbers, never for paths, secrets or data. \x91 to \x97 are Windows-1252
 * quotes and dashes in a file that was read as Latin-1.
 */
export function normalizePunctuation(text: string): string {
  return text
    .replace(/[\u2010-\u2015\u2212\x96\x97]/g, '-')
    .replace(/[\u2018-\u201b\x91\x92]/g, "'")
    .replace(/[\u201c-\u201f\xab\xbb\x93\x94]/g, '"')
    .replace(/[\xa0\u2000-\u200a\u202f\u3000]/g, ' ')
    .replace(/[\xad\u200b\u200e\u200f\u2060\ufeff]/g, '')
    .replace(/[\uff01-\uff5e]/g, (fullWidth) => fullWidth.normalize('NFKC'));
}
