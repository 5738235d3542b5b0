/**
 * Caches the leader's "tree is full" result. Only the leader's limit applies, so a learner cannot
 * check in advance. But every rejection writes to all disks, and services keep retrying.
 */
import { performance } from 'node:perf_hooks';
import { hasCode } from '../client/client-error.ts';
import { ErrorCode } from '../core/request/error-code.ts';
import { HttpError } from '../http/http-error.ts';
import { REGISTRY_LIMITS } from './limits.ts';

export class FullTree {
  private readonly treeBytes: () => number;
  private refusedAtBytes = 0;
  private refusedUntilMs = 0;

  constructor(treeBytes: () => number) {
    this.treeBytes = treeBytes;
  }

  /** Runs a write that grows the tree, unless the tree was recently full at this size. */
  async grow(write: () => Promise<unknown>): Promise<void> {
    const bytes = this.treeBytes();
    if (performance.now() < this.refusedUntilMs && bytes >= this.refusedAtBytes) throw refusal();
    try {
      await write();
    } catch (error) {
      if (!hasCode(error, ErrorCode.systemError)) throw error;
      this.refusedAtBytes = Math.max(bytes, this.treeBytes());
      this.refusedUntilMs = performance.now() + REGISTRY_LIMITS.fullTreeMs;
      throw refusal();
    }
  }
}

function refusal(): HttpError {
  return new HttpError(507, 'The tree is full; delete znodes, or raise picket.tree.bytesMax.');
}
