/** Keeps the memory small that the readers of a subtree's past need. */
import type { Data } from '../../core/tree/txn.ts';
import { detach, isSameData, type Scope } from './subtree.ts';

/** For a smaller value, sharing would cost about as much as it saves. */
const SHARED_BYTES_MIN = 512;

export interface ReadScope extends Scope {
  /** Gets the number of znodes found so far in one state or the journal. It may throw. */
  readonly onZnodes?: (count: number) => void;
  readonly values?: SharedValues;
}

/** Most values are the same in every state, and a revert writes them to the journal once more. */
export class SharedValues {
  private readonly byPath = new Map<string, WeakRef<Uint8Array>>();

  /** Like `detach`, but returns the previous copy for `path` if that is equal. */
  detach(path: string, data: Data): Data {
    if (data === null || data.length < SHARED_BYTES_MIN) return detach(data);
    const previous = this.byPath.get(path)?.deref();
    if (previous !== undefined && isSameData(previous, data)) return previous;
    const copy = Buffer.from(data);
    this.byPath.set(path, new WeakRef(copy));
    return copy;
  }
}

export function keepValue({ values }: ReadScope, path: string, data: Data): Data {
  return values === undefined ? detach(data) : values.detach(path, data);
}
