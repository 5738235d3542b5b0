/**
 * The iterator of `changes()`. It queues what the tree's follower reports. If the queue fills up,
 * it continues with a follower of its own, which it can pause without delaying anybody else.
 */
import type { TreeChange } from './mqtt-api.ts';
import { differenceOf } from './tree-difference.ts';
import type { FollowerListener, TreeFollower } from './tree-follower.ts';

const QUEUE_CHARS_MAX = 1024 * 1024;
/** Approximate size of a change, excluding its data and path. */
const CHANGE_CHARS = 256;
const DONE = { done: true, value: undefined } as const;

export interface FeedOptions {
  /** Returns a new follower of the same subtree, which gets messages and ticks until `onEnd`. */
  readonly newFollower: () => TreeFollower;
  readonly onEnd?: () => void;
  readonly queueCharsMax?: number;
}

export class ChangeFeed implements AsyncIterableIterator<TreeChange> {
  private readonly options: FeedOptions;
  private readonly charsMax: number;
  private follower: TreeFollower;
  private ownsFollower = false;
  /** Each batch is in reverse order. */
  private queue: { readonly batch: TreeChange[]; readonly chars: number }[] = [];
  private chars = 0;
  private readonly waiting: ((result: Promise<IteratorResult<TreeChange>>) => void)[] = [];
  private isEnded = false;
  private error: Error | undefined;

  private readonly listener: FollowerListener = {
    onChange: (change) =>
      this.push([change], CHANGE_CHARS + change.path.length + (change.data?.length ?? 0)),
    onState: (before, reason) => {
      const { znodes, position } = this.follower;
      // The tree holds this data anyway, so only the number of queued differences needs a limit.
      this.push(differenceOf(before, znodes, reason, position?.zxid).reverse(), this.charsMax / 2);
    },
  };

  constructor(follower: TreeFollower, options: FeedOptions) {
    this.options = options;
    this.charsMax = options.queueCharsMax ?? QUEUE_CHARS_MAX;
    this.follower = follower;
    follower.listeners.add(this.listener);
    this.listener.onState(new Map(), 'initial');
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<TreeChange>> {
    const value = this.take();
    if (value !== undefined) return Promise.resolve({ done: false, value });
    if (!this.isEnded) return new Promise((resolve) => this.waiting.push(resolve));
    const { error } = this;
    this.error = undefined;
    return error ? Promise.reject(error) : Promise.resolve(DONE);
  }

  /** Ends the iteration at once. */
  return(): Promise<IteratorResult<TreeChange>> {
    this.queue = [];
    this.end();
    return Promise.resolve(DONE);
  }

  /** Ends the iteration after the queued changes. */
  end(error?: Error): void {
    this.error = error;
    if (this.isEnded) return;
    this.isEnded = true;
    this.follower.listeners.delete(this.listener);
    this.options.onEnd?.();
    for (const resolve of this.waiting.splice(0)) resolve(this.next());
  }

  /** The next change, if one is queued. */
  take(): TreeChange | undefined {
    const [first] = this.queue;
    const change = first?.batch.pop();
    if (first?.batch.length === 0) {
      this.queue.shift();
      this.chars -= first.chars;
      if (this.ownsFollower && !this.isEnded && this.chars <= this.charsMax / 2)
        this.follower.resume();
    }
    return change;
  }

  private push(batch: TreeChange[], chars: number): void {
    if (batch.length === 0) return;
    this.queue.push({ batch, chars });
    this.chars += chars;
    while (this.queue.length > 0 && this.waiting.length > 0) this.waiting.shift()?.(this.next());
    if (this.chars <= this.charsMax) return;
    if (!this.ownsFollower) {
      const shared = this.follower;
      shared.listeners.delete(this.listener);
      this.ownsFollower = true;
      this.follower = this.options.newFollower();
      this.follower.continueFrom(shared);
      this.follower.listeners.add(this.listener);
    }
    this.follower.pause();
  }
}
