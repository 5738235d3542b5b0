/** A queue of numbers in a growable ring buffer. */
const CAPACITY_MIN = 64;

export class TagRing {
  /** The capacity is a power of two. */
  private tags = new Float64Array(CAPACITY_MIN);
  private head = 0;
  private count = 0;

  get length(): number {
    return this.count;
  }

  push(tag: number): void {
    if (this.count === this.tags.length) this.grow();
    this.tags[(this.head + this.count) & (this.tags.length - 1)] = tag;
    this.count += 1;
  }

  /** Removes and returns the oldest number. The queue must not be empty. */
  shift(): number {
    const tag = this.tags[this.head] ?? 0;
    this.head = (this.head + 1) & (this.tags.length - 1);
    this.count -= 1;
    return tag;
  }

  private grow(): void {
    const grown = new Float64Array(2 * this.tags.length);
    grown.set(this.tags.subarray(this.head));
    grown.set(this.tags.subarray(0, this.head), this.tags.length - this.head);
    this.tags = grown;
    this.head = 0;
  }
}
