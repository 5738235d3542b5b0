/**
 * Recently deleted paths. If the broker's listing of retained messages may be incomplete,
 * orphan-sweep.ts cannot find every stale topic, so it clears the topics of all these paths.
 */
const BYTES_MAX = 1024 * 1024;
/** Approximate overhead per entry, excluding its path. */
const ENTRY_BYTES = 64;

export class DeletedPaths {
  private newer = new Set<string>();
  private older = new Set<string>();
  private newerBytes = 0;

  add(path: string): void {
    if (!this.newer.has(path)) this.newerBytes += ENTRY_BYTES + path.length;
    this.newer.add(path);
    if (this.newerBytes < BYTES_MAX / 2) return;
    this.older = this.newer;
    this.newer = new Set();
    this.newerBytes = 0;
  }

  has(path: string): boolean {
    return this.newer.has(path) || this.older.has(path);
  }

  all(): string[] {
    return [...this.older, ...this.newer];
  }
}
