/**
 * Quotas in ZooKeeper's format. `/zookeeper/quota<path>/zookeeper_limits` holds the number of
 * znodes and bytes allowed at and below a path, and its sibling `zookeeper_stats` holds the current
 * usage. Each server updates the stats locally as it applies transactions, so they need no
 * transaction, and the digest excludes them.
 *
 * The format is `count=N,bytes=M`, or with hard limits
 * `count=N,bytes=M=;byteHardLimit=B;countHardLimit=C`. -1 means no limit. Only a hard limit rejects
 * writes.
 */

import type { Znode } from './table/znode.ts';
import { decodeAscii, encodeUtf8 } from './utf8.ts';
import { PathTrie } from './watches/path-trie.ts';

const QUOTA_ROOT = '/zookeeper/quota';
const LIMITS = '/zookeeper_limits';
const STATS = '/zookeeper_stats';

export interface QuotaNumbers {
  readonly count: number;
  readonly bytes: number;
  readonly countHardLimit: number;
  readonly byteHardLimit: number;
}

export type Usage = Pick<QuotaNumbers, 'count' | 'bytes'>;

export interface QuotaTree {
  get(path: string): Znode | undefined;
  /** Replaces the data of a stats znode without changing its stat. */
  replaceStats(node: Znode, data: Uint8Array): void;
}

export type QuotaVerdict = 'within' | 'softExceeded' | 'hardExceeded';

/** A write would raise the usage of the subtree at `path` to `value`, above `limit`. */
export interface QuotaExcess {
  readonly path: string;
  readonly unit: 'count' | 'bytes';
  readonly value: number;
  readonly limit: number;
  readonly isHard: boolean;
}

export const NO_LIMITS: QuotaNumbers = {
  count: -1,
  bytes: -1,
  countHardLimit: -1,
  byteHardLimit: -1,
};

/** The paths of the znodes that hold the quota of `path`. */
export function quotaZnodesOf(path: string): Record<'directory' | 'limits' | 'stats', string> {
  const directory = QUOTA_ROOT + path;
  return { directory, limits: directory + LIMITS, stats: directory + STATS };
}

/** The extra `=` before the `;` hides the hard limits from servers that do not support them. */
export function formatLimits(limits: QuotaNumbers): string {
  const { count, bytes, byteHardLimit, countHardLimit } = limits;
  const hard = `byteHardLimit=${byteHardLimit};countHardLimit=${countHardLimit}`;
  return `count=${count},bytes=${bytes}=;${hard}`;
}

export class Quotas {
  private readonly tree: QuotaTree;
  private readonly quotaPaths = new PathTrie();

  constructor(tree: QuotaTree) {
    this.tree = tree;
  }

  get isEmpty(): boolean {
    return this.quotaPaths.size === 0;
  }

  created(node: Znode): void {
    const { path } = node;
    if (path.startsWith(QUOTA_ROOT)) {
      const target = quotaTargetOf(path, LIMITS);
      if (target !== null) this.quotaPaths.add(target);
      const statsTarget = quotaTargetOf(path, STATS);
      if (statsTarget !== null) this.recount(statsTarget);
    }
    if (this.quotaPaths.size > 0) this.updateUsage(path, node.dataLength, 1);
  }

  deleted(node: Znode): void {
    const { path } = node;
    if (path.startsWith(QUOTA_ROOT)) {
      const target = quotaTargetOf(path, LIMITS);
      if (target !== null) this.quotaPaths.delete(target);
    }
    if (this.quotaPaths.size > 0) this.updateUsage(path, -node.dataLength, -1);
  }

  changed(path: string, bytesDiff: number): void {
    if (this.quotaPaths.size > 0 && bytesDiff !== 0) this.updateUsage(path, bytesDiff, 0);
  }

  /** Finds all quotas and recounts their usage. Call after loading a tree. */
  rebuild(): void {
    this.quotaPaths.clear();
    const stack = [this.tree.get(QUOTA_ROOT)];
    for (let node = stack.pop(); node !== undefined; node = stack.pop()) {
      const target = quotaTargetOf(node.path, LIMITS);
      if (target !== null) this.quotaPaths.add(target);
      for (const child of node.children()) stack.push(child);
    }
    for (const path of this.quotaPaths) this.recount(path);
  }

  /** Each quota that has both its limits znode and its stats znode. */
  *entries(): Generator<{ path: string; limits: QuotaNumbers; usage: QuotaNumbers }> {
    for (const path of this.quotaPaths) {
      const [limits, stats] = [LIMITS, STATS].map((it) => this.tree.get(QUOTA_ROOT + path + it));
      if (limits === undefined || stats === undefined) continue;
      yield { path, limits: parseQuota(limits.data), usage: parseQuota(stats.data) };
    }
  }

  /** The path of the nearest quota at or above `path`. */
  rootOf(path: string): string | null {
    return this.quotaPaths.size === 0 ? null : this.quotaPaths.longestAncestor(path);
  }

  /** Checks this growth against the nearest quota, on top of what `pending` has for its path. */
  check(
    path: string,
    bytesDiff: number,
    countDiff: number,
    onExcess?: (excess: QuotaExcess) => void,
    pending?: { get(root: string): Usage | undefined },
  ): QuotaVerdict {
    const prefix = this.rootOf(path);
    if (prefix === null) return 'within';
    const limits = parseQuota(this.tree.get(QUOTA_ROOT + prefix + LIMITS)?.data ?? null);
    const statsNode = this.tree.get(QUOTA_ROOT + prefix + STATS);
    // The limits and stats znodes are created separately. Without stats, no usage is counted.
    if (statsNode === undefined) return 'within';
    const stats = parseQuota(statsNode.data);
    const verdict = (unit: QuotaExcess['unit'], diff: number, hard: number): QuotaVerdict => {
      // The hard limit takes precedence if both are set.
      const isHard = hard > -1;
      const limit = isHard ? hard : limits[unit];
      const value = stats[unit] + (pending?.get(prefix)?.[unit] ?? 0) + diff;
      if (diff === 0 || limit === -1 || value <= limit) return 'within';
      onExcess?.({ path: prefix, unit, value, limit, isHard });
      return isHard ? 'hardExceeded' : 'softExceeded';
    };
    return worseVerdict(
      verdict('count', countDiff, limits.countHardLimit),
      verdict('bytes', bytesDiff, limits.byteHardLimit),
    );
  }

  private updateUsage(path: string, bytesDiff: number, countDiff: number): void {
    const prefix = this.quotaPaths.longestAncestor(path);
    if (prefix === null) return;
    const node = this.tree.get(QUOTA_ROOT + prefix + STATS);
    if (node === undefined) return;
    const stats = parseQuota(node.data);
    this.write(node, stats.count + countDiff, stats.bytes + bytesDiff);
  }

  private recount(path: string): void {
    const stats = this.tree.get(QUOTA_ROOT + path + STATS);
    const subtreeRoot = this.tree.get(path);
    if (stats === undefined) return;
    const count = subtreeRoot === undefined ? 0 : subtreeRoot.descendants + 1;
    const bytes =
      subtreeRoot === undefined ? 0 : subtreeRoot.descendantBytes + subtreeRoot.dataLength;
    this.write(stats, count, bytes);
  }

  private write(node: Znode, count: number, bytes: number): void {
    this.tree.replaceStats(node, encodeUtf8(`count=${count},bytes=${bytes}`));
  }
}

/** The path that a limits or stats znode applies to, or null for any other znode. */
function quotaTargetOf(path: string, suffix: string): string | null {
  if (!path.endsWith(suffix)) return null;
  const target = path.slice(QUOTA_ROOT.length, -suffix.length);
  return target.startsWith('/') ? target : null;
}

const EMPTY_BYTES = new Uint8Array(0);
/**
 * Cache of parsed quotas. Every write under a quota reads the limits znode, which a client may
 * have filled with a megabyte. Keying by array is safe: znode data is replaced, never mutated.
 */
const parseCache = new WeakMap<Uint8Array, QuotaNumbers>();

/** An unparsable number means no limit, as in ZooKeeper's StatsTrack. */
export function parseQuota(data: Uint8Array | null): QuotaNumbers {
  const key = data ?? EMPTY_BYTES;
  const cached = parseCache.get(key);
  if (cached !== undefined) return cached;
  const numbers = new Map<string, number>();
  for (const part of decodeAscii(key).split(/[,;]/)) {
    const [key = '', value = ''] = part.split('=');
    if (/^-?\d{1,15}$/.test(value)) numbers.set(key, Number(value));
  }
  const quota = {
    count: numbers.get('count') ?? -1,
    bytes: numbers.get('bytes') ?? -1,
    countHardLimit: numbers.get('countHardLimit') ?? -1,
    byteHardLimit: numbers.get('byteHardLimit') ?? -1,
  };
  parseCache.set(key, quota);
  return quota;
}

function worseVerdict(a: QuotaVerdict, b: QuotaVerdict): QuotaVerdict {
  if (a === 'hardExceeded' || b === 'hardExceeded') return 'hardExceeded';
  return a === 'softExceeded' ? a : b;
}
