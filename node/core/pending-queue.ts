/** A FIFO queue with a cheap shift. An emptied queue keeps its array for the next items. */
const RETAINED_SLOTS_MAX = 1024;

export class PendingQueue<T> {
  /** The items are at indexes [`first`, `end`). */
  private queue: (T | undefined)[] = [];
  private first = 0;
  private end = 0;

  get length(): number {
    return this.end - this.first;
  }

  get head(): T | undefined {
    return this.queue[this.first];
  }

  /** Oldest first. */
  *items(): IterableIterator<T> {
    for (let at = this.first; at < this.end; at += 1) {
      const item = this.queue[at];
      if (item !== undefined) yield item;
    }
  }

  push(item: T): void {
    this.queue[this.end] = item;
    this.end += 1;
  }

  shift(): T | undefined {
    if (this.length === 0) return undefined;
    const item = this.queue[this.first];
    this.queue[this.first] = undefined;
    this.first += 1;
    if (this.first === this.end) {
      if (this.end > RETAINED_SLOTS_MAX) this.queue = [];
      this.first = 0;
      this.end = 0;
    } else if (this.first >= RETAINED_SLOTS_MAX && this.first * 2 > this.end) {
      this.queue = this.queue.slice(this.first, this.end);
      this.end -= this.first;
      this.first = 0;
    }
    return item;
  }
}
