/**
 * Child process for the kill test: recovers the journal in the given directory, appends
 * transactions until it is killed, and prints each zxid once it is durable.
 */
import process from 'node:process';
import { openDataDirs } from '../../../node/storage/log/data-dir.ts';
import { recoverJournal } from '../../../node/storage/log/journal/recovery.ts';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';

const directory = process.argv[2] ?? '';
const dirs = openDataDirs({ dataDir: directory, dataLogDir: directory });
const { journal, txns } = recoverJournal({
  disk: new OsDisk(),
  directory: dirs.journalDirectory,
  snapshotDirectory: dirs.snapshotDirectory,
  sid: 1,
  newSeed: () => Math.floor(Math.random() * 2 ** 32),
  segmentBytes: 64 * 1024,
  onFailed: (error) => {
    throw error;
  },
});

let next = (txns.at(-1)?.zxid ?? 0) + 1;
function append(): void {
  const zxid = next;
  next += 1;
  const txn = Buffer.alloc(100 + (zxid % 400), zxid % 256);
  txn.writeBigUInt64BE(BigInt(zxid), 12);
  journal.append([{ type: 'txn', zxid, txn }], zxid - 1, () => {
    // Wait for the write, because the pipe fills up if the test reads slowly.
    process.stdout.write(`${zxid}\n`, append);
  });
}
for (let i = 0; i < 8; i += 1) append();
