/**
 * Decides when to take a snapshot. A snapshot rewrites the whole tree, so the trigger is the
 * journal size relative to the last snapshot's size, not a transaction count. However large the
 * tree, snapshots then write at most 1 / SNAPSHOT_RATIO as many bytes as the journal, plus the
 * number of bytes by which the tree has grown.
 */

/** Below this journal size, replay at startup is cheaper than another snapshot. */
export const LOG_BYTES_MIN = 16 * 1024 * 1024;
/** A snapshot is due when the journal reaches this multiple of the last snapshot's size. */
export const SNAPSHOT_RATIO = 2;
/**
 * A snapshot is also due when `allocatedBytes` reaches this many times the `writtenBytes` limit.
 * Every startup creates a segment, so a server in a restart loop uses space without writing much.
 */
export const ALLOCATION_RATIO = 4;
/** Space is low without room for two snapshots and this many segments. */
const HEADROOM_SEGMENTS = 8;

/** Journal size since the last snapshot. */
export interface LogSize {
  /** Bytes written to disk, in whole blocks. */
  readonly writtenBytes: number;
  /** Total size of the segments created since the snapshot. */
  readonly allocatedBytes: number;
}

export function isSnapshotDue(
  log: LogSize,
  lastSnapshotBytes: number,
  logBytesMin = LOG_BYTES_MIN,
): boolean {
  const dueBytes = Math.max(logBytesMin, SNAPSHOT_RATIO * lastSnapshotBytes);
  return log.writtenBytes >= dueBytes || log.allocatedBytes >= ALLOCATION_RATIO * dueBytes;
}

export interface DiskSpace {
  readonly freeBytes: number;
  readonly snapshotBytes: number;
  readonly segmentBytes: number;
}

/** If so, only the newest snapshot and the journal after it are kept. */
export function isSpaceLow(space: DiskSpace): boolean {
  return space.freeBytes < neededSpaceBytes(space);
}

export function neededSpaceBytes(sizes: Omit<DiskSpace, 'freeBytes'>): number {
  return 2 * sizes.snapshotBytes + HEADROOM_SEGMENTS * sizes.segmentBytes;
}

/**
 * Whether the journal has used a third of the space that the next snapshot and two more segments
 * leave it. The rest is for the writes that arrive during that snapshot.
 */
export function isSnapshotUrgent({ allocatedBytes }: LogSize, space: DiskSpace): boolean {
  const spareBytes = space.freeBytes - space.snapshotBytes - 2 * space.segmentBytes;
  return allocatedBytes > 0 && 2 * allocatedBytes >= spareBytes;
}
