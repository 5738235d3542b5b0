/** A sliding window. An item settles once it and all earlier items are acknowledged. */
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
      while (this.entries[0]?.isAcknowledged) {
        const first = this.entries.shift();
        if (first !== undefined) this.onSettled(first.item);
      }
    };
  }
}
