/**
 * A sliding window of in-flight items. Acks can arrive in any order, but an item settles only after
 * all earlier ones, so progress never skips a lost item.
 */
interface Entry<T> {
  readonly item: T;
  isAcknowledged: boolean;
}

export class Window<T> {
  private readonly onSettled: (item: T) => void;
  private readonly entries: Entry<T>[] = [];

  constructor(onSettled: (item: T) => void) {
    this.onSettled = onSettled;
  }

  get size(): number {
    return this.entries.length;
  }

  /** Adds an in-flight item. Returns a function that acknowledges it. */
  add(item: T): () => void {
    const entry: Entry<T> = { item, isAcknowledged: false };
    this.entries.push(entry);
    return () => {
      entry.isAcknowledged = true;
      this.settle();
    };
  }

  private settle(): void {
    while (this.entries[0]?.isAcknowledged) {
      const entry = this.entries.shift();
      if (entry !== undefined) this.onSettled(entry.item);
    }
  }
}
