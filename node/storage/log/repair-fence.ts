/**
 * While a repair replaces the journal, the start marker (journal/high-water-mark.ts) names a
 * segment that no journal can reach. Every reader then rejects the partial data. Creating the new
 * journal overwrites the marker.
 */
import type { Disk } from './disk.ts';
import { writeStartMarker } from './journal/high-water-mark.ts';
import { segmentName } from './journal/segment-header.ts';

/** `moving`: the old files are being set aside. `moved`: any segment belongs to the new journal. */
const FENCES = ['moving', 'moved'] as const;
export type RepairFence = (typeof FENCES)[number];

const SEQS = { moving: 0xffff_ffff_fffe, moved: 0xffff_ffff_ffff };

export function readRepairFence(disk: Disk, snapshotDirectory: string): RepairFence | null {
  const names = disk.listSync(snapshotDirectory);
  const nameOf = (fence: RepairFence): string => segmentName(SEQS[fence]).replace('.seg', '.start');
  return FENCES.find((fence) => names.includes(nameOf(fence))) ?? null;
}

export function writeRepairFence(disk: Disk, snapshotDirectory: string, fence: RepairFence): void {
  writeStartMarker(disk, snapshotDirectory, SEQS[fence]);
}
