/** The pause of `picket elect` after a term. Each election costs writes, so short terms back off. */

import { RetryDelay } from '../../../client/session/retry-delay.ts';

const DOUBLING_MS_MIN = 1000;
const DOUBLING_MS_MAX = 30_000;
/** A longer term ends the backoff. */
const SHORT_TERM_MS = 30_000;

export class RejoinDelay {
  private readonly lasting = new RetryDelay();
  private shortTerms = 0;

  /** In whole seconds. A leadership that was lost once is sought again at once. */
  nextMs(startedMs: number, nowMs: number, isLost: boolean): number {
    if (nowMs - startedMs > SHORT_TERM_MS) {
      this.shortTerms = 0;
      this.lasting.reset();
    }
    const doubledMs = Math.min(DOUBLING_MS_MIN * 2 ** this.shortTerms, DOUBLING_MS_MAX);
    const lastingMs = Math.floor(this.lasting.nextMs(nowMs) / 1000) * 1000;
    this.shortTerms += 1;
    return isLost && this.shortTerms === 1 ? 0 : Math.max(doubledMs, lastingMs);
  }
}
