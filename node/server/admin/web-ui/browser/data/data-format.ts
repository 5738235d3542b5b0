/** Display and input formats for znode data: indented JSON and hex. */
import { decodeText } from '../../content.ts';
import type { Bytes } from './bytes.ts';

const BYTES_PER_LINE = 8;
const DEPTH_MAX = 20;
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g;

/**
 * Null unless `text` is a JSON object or array. Changes only whitespace: parsing and reserializing
 * would round large numbers and drop duplicate keys.
 */
export function indentJson(text: string): string | null {
  if (!/^\s*[{[]/.test(text)) return null;
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  let depth = 0;
  const newLine = (step: number): string => {
    depth += step;
    return `\n${'  '.repeat(Math.min(depth, DEPTH_MAX))}`;
  };
  return text.replace(JSON_TOKEN, (token) => {
    if (token === '{' || token === '[') return token + newLine(1);
    if (token === '}' || token === ']') return newLine(-1) + token;
    if (token === ',') return token + newLine(0);
    return token === ':' ? ': ' : token.trim();
  });
}

/** Offset, hex and ASCII columns, narrow enough for a phone. */
export function hexDump(bytes: Bytes): string {
  const toAscii = (byte: number): string =>
    byte < 32 || byte > 126 ? '·' : String.fromCharCode(byte);
  return formatLines(bytes, (line, at) => {
    const chars = Array.from(line, toAscii).join('');
    const offset = at.toString(16).padStart(4, '0');
    return `${offset} ${formatHexBytes(line).padEnd(3 * BYTES_PER_LINE)}${chars}`;
  });
}

export function formatHex(bytes: Bytes): string {
  return formatLines(bytes, formatHexBytes);
}

export function parseHex(text: string): Bytes {
  const digits = text.replace(/\s/g, '');
  if (digits.length % 2 === 1 || /[^0-9a-f]/i.test(digits)) {
    throw new Error('Enter each byte as two hex digits, such as 00 7f ff');
  }
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/** Formats both values in the most readable way that still shows their difference. */
export function formatForDiff(before: Bytes, after: Bytes): readonly [string, string] {
  const [oldText, newText] = [decodeText(before), decodeText(after)];
  if (oldText === null || newText === null) return [formatHex(before), formatHex(after)];
  const [oldJson, newJson] = [oldText && indentJson(oldText), newText && indentJson(newText)];
  const isJson = oldJson !== null && newJson !== null && oldJson !== newJson;
  return isJson ? [oldJson, newJson] : [oldText, newText];
}

function formatLines(bytes: Bytes, write: (line: Bytes, at: number) => string): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += BYTES_PER_LINE) {
    lines.push(write(bytes.subarray(at, at + BYTES_PER_LINE), at));
  }
  return lines.join('\n');
}

function formatHexBytes(bytes: Bytes): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(' ');
}
