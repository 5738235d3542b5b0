/**
 * Case-insensitive substring search in names and data. An ASCII pattern is compiled to a
 * Knuth-Morris-Pratt automaton, which scans the stored bytes in linear time without copying them.
 */
import { isAscii } from 'node:buffer';
import type { Znode } from '../../../core/tree/table/znode.ts';
import type { NameSink } from '../../../core/tree/table/znode-table.ts';

export class TextMatcher implements NameSink {
  /** Work done so far, in bytes scanned. */
  scanned = 0;
  private readonly text: string;
  /** Transition table, indexed by `256 * state + byte`; null for a non-ASCII pattern. */
  private readonly states: Uint8Array | null;
  private isFound = false;

  /** `text` has 1 to 255 characters. */
  constructor(text: string) {
    this.text = text.toLowerCase();
    this.states = isAscii(Buffer.from(this.text)) ? statesOf(this.text) : null;
  }

  isInName(node: Znode): boolean {
    node.writeName(this);
    return this.isFound;
  }

  isInData(node: Znode): boolean {
    const data = node.dataLength < this.text.length ? null : node.dataView;
    return data !== null && this.isIn(data, 0, data.length, 'utf8');
  }

  latin1(bytes: Uint8Array, start: number, length: number): void {
    this.isFound = this.isIn(bytes, start, length, 'latin1');
  }

  string(name: string): void {
    this.isFound = this.isInText(name);
  }

  private isIn(
    bytes: Uint8Array,
    start: number,
    length: number,
    encoding: BufferEncoding,
  ): boolean {
    const { states } = this;
    const end = start + length;
    this.scanned += length;
    if (states === null) {
      let at = start;
      while (at < end && (bytes[at] ?? 0) < 0x80) at += 1;
      if (at === end) return false;
      return this.isInText(
        Buffer.from(bytes.buffer, bytes.byteOffset + start, length).toString(encoding),
      );
    }
    const last = this.text.length;
    for (let at = start, state = 0; at < end; at += 1) {
      state = states[(state << 8) | (bytes[at] ?? 0)] ?? 0;
      if (state === last) return true;
    }
    return false;
  }

  private isInText(text: string): boolean {
    this.scanned += DECODING_COST * text.length;
    return text.toLowerCase().includes(this.text);
  }
}

/** Cost of decoding and case-folding one character, relative to matching one byte. */
const DECODING_COST = 4;

function statesOf(text: string): Uint8Array {
  const states = new Uint8Array(256 * text.length);
  const upper = text.toUpperCase();
  for (let state = 0, fallback = 0; state < text.length; state += 1) {
    states.copyWithin(256 * state, 256 * fallback, 256 * (fallback + 1));
    fallback = states[256 * fallback + text.charCodeAt(state)] ?? 0;
    states[256 * state + text.charCodeAt(state)] = state + 1;
    states[256 * state + upper.charCodeAt(state)] = state + 1;
  }
  return states;
}
