/**
 * Finds the end of a record in a stream without length prefixes. Each scan resumes where the last
 * one stopped, so every byte is scanned only once, even if bytes arrive one at a time.
 */
import { int32At } from '../../core/int32.ts';
import { JuteError } from './errors.ts';

/** A fixed size in bytes, or 'bytes' for a field with an int32 length prefix (-1 for null). */
export type LayoutField = number | 'bytes';

/** A record is its `head` fields, then a vector of `items` fields unless `items` is null. */
export interface RecordLayout {
  readonly name: string;
  readonly head: readonly LayoutField[];
  readonly items: readonly LayoutField[] | null;
}

const LENGTH_BYTES = 4;

export class RecordScanner {
  private readonly layout: RecordLayout;
  private readonly bytesMax: number;
  private fields: readonly LayoutField[];
  private index = 0;
  private itemsLeft: number | null = null;
  private scanned = 0;

  /** A record of more than `bytesMax` bytes is refused as soon as its length is known. */
  constructor(layout: RecordLayout, bytesMax: number) {
    this.layout = layout;
    this.bytesMax = bytesMax;
    this.fields = layout.head;
  }

  /** A lower bound for the length of the record that is being scanned. */
  get knownBytes(): number {
    return this.scanned;
  }

  get isInItems(): boolean {
    return this.itemsLeft !== null;
  }

  /**
   * Returns the length of the record at `start`, or null if it extends beyond `end`. After null,
   * the next call must have the same record at `start`.
   */
  scan(bytes: Buffer, start: number, end: number): number | null {
    const available = end - start;
    for (;;) {
      const field = this.fields[this.index];
      if (field === undefined) {
        if (this.itemsLeft === null && this.layout.items !== null) {
          if (available < this.scanned + LENGTH_BYTES) return null;
          // Every item has at least one byte, so a bogus count soon runs out of input.
          this.itemsLeft = Math.max(this.lengthAt(bytes, start), 0);
        } else if (this.itemsLeft === null || this.itemsLeft === 0) {
          return available < this.scanned ? null : this.finish();
        } else {
          this.itemsLeft -= 1;
          this.fields = this.layout.items ?? [];
          this.index = 0;
        }
      } else if (field === 'bytes') {
        if (available < this.scanned + LENGTH_BYTES) return null;
        this.take(Math.max(this.lengthAt(bytes, start), 0));
        this.index += 1;
      } else {
        this.take(field);
        this.index += 1;
      }
    }
  }

  private lengthAt(bytes: Buffer, start: number): number {
    const length = int32At(bytes, start + this.scanned);
    if (length < -1) throw new JuteError(`${this.layout.name}: length ${length} is negative`);
    this.take(LENGTH_BYTES);
    return length;
  }

  private take(count: number): void {
    this.scanned += count;
    if (this.scanned <= this.bytesMax) return;
    const { name } = this.layout;
    throw new JuteError(`${name} of ${this.scanned} bytes or more, ${this.bytesMax} allowed`);
  }

  private finish(): number {
    const length = this.scanned;
    this.fields = this.layout.head;
    this.index = 0;
    this.itemsLeft = null;
    this.scanned = 0;
    return length;
  }
}
