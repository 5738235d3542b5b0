/**
 * ZooKeeper's connection throttle (BlueThrottle.java): a token bucket for handshakes, plus the BLUE
 * algorithm, which randomly rejects a growing share of handshakes while the bucket stays empty, so
 * that a connection storm does not build a queue. The caller supplies the time.
 */
import type {
  ConnectionThrottleRules,
  HandshakeWeights,
} from '../../../common/config/keys/throttle-rules.ts';

export class ConnectionThrottle {
  private readonly rules: ConnectionThrottleRules;
  private readonly random: () => number;
  private tokens: number;
  private filledAtMs: number;
  private frozenAtMs: number;
  private dropProbability = 0;

  /** `random` returns a number in [0, 1). */
  constructor(rules: ConnectionThrottleRules, nowMs: number, random: () => number) {
    this.rules = rules;
    this.random = random;
    this.tokens = rules.tokens;
    this.filledAtMs = nowMs;
    this.frozenAtMs = nowMs;
  }

  /** Tokens that are missing from the bucket. */
  get deficit(): number {
    return this.rules.tokens - this.tokens;
  }

  /** The probability that a handshake is randomly rejected. */
  get dropChance(): number {
    return this.dropProbability;
  }

  /** Whether a handshake of this kind may proceed. If so, its tokens are consumed. */
  admit(kind: keyof HandshakeWeights, nowMs: number): boolean {
    const { tokens, freezeTimeMs, weights } = this.rules;
    if (tokens === 0) return true;
    this.refill(nowMs);
    if (freezeTimeMs !== -1 && !this.passesBlue(nowMs)) return false;
    const cost = weights?.[kind] ?? 1;
    if (this.tokens < cost) {
      this.frozenAtMs = nowMs;
      return false;
    }
    this.tokens -= cost;
    return true;
  }

  private refill(nowMs: number): void {
    const { tokens, fillTimeMs, fillCount } = this.rules;
    const elapsedMs = nowMs - this.filledAtMs;
    if (elapsedMs <= fillTimeMs) return;
    const refill = Math.floor((elapsedMs * fillCount) / fillTimeMs);
    this.tokens = Math.min(this.tokens + refill, tokens);
    this.filledAtMs = nowMs;
  }

  private passesBlue(nowMs: number): boolean {
    const { tokens, freezeTimeMs, dropIncrease, dropDecrease, decreaseRatio } = this.rules;
    if (nowMs - this.frozenAtMs > freezeTimeMs) {
      if (this.deficit === tokens && this.dropProbability < 1) {
        this.dropProbability = Math.min(this.dropProbability + dropIncrease, 1);
      } else if (this.deficit <= Math.round(tokens * decreaseRatio) && this.dropProbability > 0) {
        this.dropProbability = Math.max(this.dropProbability - dropDecrease, 0);
      }
      this.frozenAtMs = nowMs;
    }
    return this.random() >= this.dropProbability;
  }
}
