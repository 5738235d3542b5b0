/** Circular linked lists whose links are reused, so that adding and removing allocate nothing. */

export class Link<T> {
  /** Null for the link that stands for the list itself. */
  readonly item: T | null;
  previous: Link<T> = this;
  next: Link<T> = this;

  constructor(item: T | null = null) {
    this.item = item;
  }

  appendTo(list: Link<T>): void {
    this.previous = list.previous;
    this.next = list;
    list.previous.next = this;
    list.previous = this;
  }

  remove(): void {
    this.previous.next = this.next;
    this.next.previous = this.previous;
    this.previous = this;
    this.next = this;
  }
}
