/**
 * `picket log wear`: reports the bytes written to the journal's disk, its estimated remaining life,
 * and the write cost of the transactions in the journal.
 */

import type { FlashDevice } from '../../../common/signals/flash-device.ts';
import type { JournalTotals } from '../../../common/signals/flash-monitor.ts';
import {
  ASSUMED_REWRITES,
  formatDays,
  type WearEstimate,
} from '../../../common/signals/flash-wear.ts';
import { formatBytes } from '../../../core/quantities.ts';
import {
  isUnreadable,
  readLiveSegment,
  surveyJournal,
} from '../../../storage/log/journal/journal-files.ts';
import { RecordType } from '../../../storage/log/journal/record.ts';
import { scanSegment } from '../../../storage/log/journal/segment-reader.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';

export interface WearReport {
  readonly device: FlashDevice | null;
  readonly estimate: WearEstimate | null;
  readonly journal: JournalTotals;
  /** Absent unless the file system writes much more than the journal does. */
  readonly warning?: string;
}

/** Leaves out damaged segments: a server may be running despite them, and `verify` reports them. */
export function measureJournalCost(directory: string): JournalTotals {
  const cost = { txns: 0, txnBytes: 0, flushes: 0, journalBytes: 0 };
  const disk = new OsDisk();
  const { seqs, seals } = surveyJournal(disk, directory, null, null);
  for (const seq of seqs) {
    try {
      const seal = seals.get(seq) ?? null;
      const segment = readLiveSegment(disk, directory, seq, seal);
      if (segment === null) continue;
      const { records, batch, end } = scanSegment(segment, seal);
      cost.flushes += batch;
      cost.journalBytes += end - (records[0]?.offset ?? end);
      for (const { type, payload } of records) {
        if (type !== RecordType.txn) continue;
        cost.txns += 1;
        cost.txnBytes += payload.length;
      }
    } catch (error) {
      if (!isUnreadable(error)) throw error;
    }
  }
  return cost;
}

export function* wearLines(report: WearReport): Generator<string> {
  const { device, estimate, journal, warning } = report;
  if (device === null || estimate === null) {
    yield 'device    unknown: the kernel has no write counters for this file system';
  } else yield* deviceLines(device, estimate);
  const { txns, txnBytes, flushes, journalBytes } = journal;
  if (txns === 0) yield 'journal   no transactions yet';
  else {
    const bytes = formatBytes(journalBytes / txns);
    const amplification = (journalBytes / txnBytes).toFixed(1);
    yield `journal   ${txns} transactions in ${flushes} flushes`;
    yield `          per transaction: ${bytes} (${amplification} times the payload), ` +
      `${(flushes / txns).toFixed(2)} flushes`;
  }
  if (warning !== undefined) yield `warning   ${warning}`;
}

function* deviceLines(device: FlashDevice, estimate: WearEstimate): Generator<string> {
  const { ratedBytes, isRatingAssumed, writtenBytes, bytesPerDay, daysLeft } = estimate;
  const kind = device.isCard ? 'card' : 'not an SD card';
  yield `device    ${device.name}, ${kind}, ${formatBytes(device.sizeBytes)}`;
  const perDay = bytesPerDay === null ? '' : `, ${formatBytes(bytesPerDay)} a day`;
  yield `written   ${formatBytes(device.writtenBytes)} since boot${perDay}`;
  yield `total     at least ${formatBytes(writtenBytes)} written so far`;
  if (device.usedPercent !== null) yield `reported  up to ${device.usedPercent} % used`;
  if (ratedBytes === null) {
    yield "rating    unknown: set picket.flash.ratedTerabytes to the manufacturer's rating";
    return;
  }
  const origin = isRatingAssumed
    ? `, assumed: ${ASSUMED_REWRITES} times its size; set picket.flash.ratedTerabytes`
    : '';
  yield `rating    ${formatBytes(ratedBytes)}${origin}`;
  yield daysLeft === null
    ? 'left      unknown until the board has been up for an hour'
    : `left      ${formatDays(daysLeft)} at this rate, at best: a card amplifies writes internally`;
}
