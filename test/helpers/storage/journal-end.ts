/** Reads the end of the journal of a server that may be running. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { readSegments } from '../../../node/storage/log/journal/journal-files.ts';
import { RecordType } from '../../../node/storage/log/journal/record.ts';
import { scanSegment } from '../../../node/storage/log/journal/segment-reader.ts';
import { OsDisk } from '../../../node/storage/log/os-disk.ts';
import { until } from '../system/processes.ts';

export function readEnd(dataDir: string) {
  const { segment } = [...readSegments(new OsDisk(), path.join(dataDir, 'journal'))].at(-1) ?? {};
  assert.ok(segment);
  return { file: segment.path, ...scanSegment(segment, null) };
}

/** The seal is an empty batch, which follows the end mark. */
export async function awaitSeal(dataDir: string): Promise<void> {
  const isSealed = async () => readEnd(dataDir).records.at(-1)?.type === RecordType.mark;
  await until('the seal', 20_000, isSealed);
}
