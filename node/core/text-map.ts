/**
 * A map for string keys of any length. V8 hashes a string of more than 16,383 characters by its
 * length alone, so equally long keys all collide in a plain Map. This map splits such keys into
 * pieces.
 */

/** V8: String::kMaxHashCalcLength. */
export const HASHED_LENGTH_MAX = 16_383;

export class TextMap<V> {
  private readonly shortKeys = new Map<string, V>();
  private readonly byFirstPiece = new Map<string, TextMap<V>>();

  get(text: string): V | undefined {
    if (text.length <= HASHED_LENGTH_MAX) return this.shortKeys.get(text);
    return this.byFirstPiece.get(firstPiece(text))?.get(text.slice(HASHED_LENGTH_MAX));
  }

  set(text: string, value: V): void {
    if (text.length <= HASHED_LENGTH_MAX) {
      this.shortKeys.set(text, value);
      return;
    }
    const first = firstPiece(text);
    const rest = this.byFirstPiece.get(first) ?? new TextMap<V>();
    this.byFirstPiece.set(first, rest);
    rest.set(text.slice(HASHED_LENGTH_MAX), value);
  }

  delete(text: string): void {
    if (text.length <= HASHED_LENGTH_MAX) {
      this.shortKeys.delete(text);
      return;
    }
    const first = firstPiece(text);
    const rest = this.byFirstPiece.get(first);
    rest?.delete(text.slice(HASHED_LENGTH_MAX));
    if (rest?.isEmpty === true) this.byFirstPiece.delete(first);
  }

  private get isEmpty(): boolean {
    return this.shortKeys.size === 0 && this.byFirstPiece.size === 0;
  }
}

function firstPiece(text: string): string {
  return text.slice(0, HASHED_LENGTH_MAX);
}
