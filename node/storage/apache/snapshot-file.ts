/**
 * Streaming reader for Apache ZooKeeper 3.4 to 3.9 snapshot files, plain or compressed:
 *
 *   FileHeader  int "ZKSN" · int 2 · long
 *   the tree    see common/jute/snapshot-body.ts
 *   seal        long Adler-32 of everything before it · ustring "/"
 *   3.6+        long zxid · int digest version · long digest     and another seal
 *   3.9         long last zxid on completion                     and another seal
 *
 * The parts after the first seal depend on the server's configuration. The snapshot is fuzzy: it
 * contains everything up to the zxid in its name, and possibly changes made while it was being
 * written. After replay up to the digest's zxid, the tree is exact.
 */

import fs from 'node:fs';
import { type Duplex, PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { JuteError } from '../../common/jute/errors.ts';
import { InputBuffer } from '../../common/jute/input-buffer.ts';
import { JuteReader } from '../../common/jute/reader.ts';
import { SnapshotBody, type SnapshotParts } from '../../common/jute/snapshot-body.ts';
import { readZxid } from '../../common/jute/zxid-field.ts';
import { errorCode, errorMessage } from '../../core/system-error.ts';
import { BadTreeImageError } from '../../core/tree/tree-image.ts';
import type { Zxid } from '../../core/zxid.ts';
import { adler32 } from './adler32.ts';
import { ApacheSnapshotDamagedError } from './errors.ts';
import { EXPORT_MARK, readEnsembleMark, SNAPSHOT_MAGIC } from './snapshot-marks.ts';
import { readTreeDigest, type TreeDigest } from './tree-digest.ts';

const FILE_HEADER_BYTES = 16;
/** Larger than any realistic jute.maxbuffer. A longer znode counts as damage. */
const RECORD_BYTES_MAX = 256 * 1024 * 1024;
const READ_BYTES = 1024 * 1024;

/** A seal is a checksum trailer: an Adler-32 as a long, and the string "/". */
const SEAL_BYTES = 13;
const DIGEST_BYTES = 20 + SEAL_BYTES;
const LAST_ZXID_BYTES = 8 + SEAL_BYTES;

/** The digest of the exact tree at `zxid`. */
export interface SnapshotDigest extends TreeDigest {
  readonly zxid: Zxid;
}

export interface ApacheSnapshotInfo {
  /** Null when the file has no digest, or one of an unknown version. */
  readonly digest: SnapshotDigest | null;
  /** The last transaction that the tree may partly reflect, according to the file. */
  readonly dumpEndZxid: Zxid;
  /** The epoch recorded by `picket export`; null if ZooKeeper wrote the file. */
  readonly exportEpoch: number | null;
  /** Null unless the file is a backup of a Picket ensemble whose id is final (`isSettled`). */
  readonly ensembleId: string | null;
}

/** Streams the contents to `sink`. Throws ApacheSnapshotDamagedError, possibly midway. */
export async function readApacheSnapshot(
  file: string,
  sink: SnapshotParts,
  onBytes: (count: number) => void = () => {},
  compression: 'byExtension' | 'none' = 'byExtension',
): Promise<ApacheSnapshotInfo> {
  const reader = new SnapshotFileReader(sink);
  const source = fs.createReadStream(file, { highWaterMark: READ_BYTES });
  async function* reportProgress(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      onBytes(chunk.length);
      yield chunk;
    }
  }
  try {
    await pipeline(
      source,
      reportProgress,
      compression === 'none' ? new PassThrough() : await createDecoder(file),
      async (chunks: AsyncIterable<Buffer>) => {
        for await (const chunk of chunks) reader.push(chunk);
      },
    );
    return reader.finish();
  } catch (error) {
    const isDamage = error instanceof JuteError || error instanceof BadTreeImageError;
    if (!isDamage && !errorCode(error).startsWith('Z_')) throw error;
    throw new ApacheSnapshotDamagedError(`${file} is damaged: ${errorMessage(error)}`);
  }
}

async function createDecoder(file: string): Promise<Duplex> {
  if (file.endsWith('.gz')) return createGunzip();
  if (!file.endsWith('.snappy')) return new PassThrough();
  // Snappy is rare, so load the decoder on demand.
  const { SnappyDecoder } = await import('./snappy.ts');
  return new SnappyDecoder();
}

class SnapshotFileReader {
  private readonly input = new InputBuffer();
  private readonly body: SnapshotBody;
  private phase: 'header' | 'tree' | 'end' = 'header';
  private checksum = 1;
  private exportEpoch: number | null = null;

  constructor(sink: SnapshotParts) {
    this.body = new SnapshotBody(sink, RECORD_BYTES_MAX, false);
  }

  push(chunk: Buffer): void {
    const { input } = this;
    input.push(chunk);
    if (this.phase === 'header') {
      if (input.length < FILE_HEADER_BYTES) return;
      const header = this.readChecksummed(input.take(FILE_HEADER_BYTES));
      if (header.int() !== SNAPSHOT_MAGIC) throw new JuteError('it does not start with ZKSN');
      header.int();
      const { hi, lo } = header.session();
      if (hi === EXPORT_MARK) this.exportEpoch = lo;
      this.phase = 'tree';
    }
    if (this.phase === 'tree') {
      const { bytes, start, length } = input;
      const isDone = this.body.take(input);
      const consumedBytes = length - input.length;
      this.checksum = adler32(bytes.subarray(start, start + consumedBytes), this.checksum);
      if (isDone) this.phase = 'end';
    }
    if (this.phase === 'end' && input.length > SEAL_BYTES + DIGEST_BYTES + LAST_ZXID_BYTES) {
      throw new JuteError('it has trailing bytes');
    }
  }

  finish(): ApacheSnapshotInfo {
    const { input } = this;
    if (this.phase !== 'end') throw new JuteError('it is truncated');
    this.expectSeal();
    let digest: SnapshotDigest | null = null;
    let dumpEndZxid = 0;
    const remainingBytes = input.length;
    if (remainingBytes === DIGEST_BYTES || remainingBytes === DIGEST_BYTES + LAST_ZXID_BYTES) {
      digest = readDigest(this.readChecksummed(input.take(DIGEST_BYTES - SEAL_BYTES)));
      dumpEndZxid = digest?.zxid ?? 0;
      this.expectSeal();
    }
    if (input.length === LAST_ZXID_BYTES) {
      const reader = this.readChecksummed(input.take(LAST_ZXID_BYTES - SEAL_BYTES));
      dumpEndZxid = Math.max(dumpEndZxid, readZxid(reader, 'last zxid'));
      this.expectSeal();
    }
    if (input.length > 0)
      throw new JuteError(`${remainingBytes} unexpected bytes follow its checksum`);
    const ensembleId = readEnsembleMark(this.body.firstAcl);
    return { digest, dumpEndZxid, exportEpoch: this.exportEpoch, ensembleId };
  }

  private expectSeal(): void {
    const { checksum, input } = this;
    if (input.length < SEAL_BYTES) throw new JuteError('it ends before its checksum');
    const seal = this.readChecksummed(input.take(SEAL_BYTES));
    if (seal.long() !== checksum || seal.string() !== '/') {
      throw new JuteError('its checksum is wrong');
    }
  }

  /** Adds the bytes to the checksum of the next seal, and returns a reader for them. */
  private readChecksummed(bytes: Buffer): JuteReader {
    this.checksum = adler32(bytes, this.checksum);
    return new JuteReader(bytes);
  }
}

/** Null for the empty digest that a server writes when it has none yet. */
function readDigest(reader: JuteReader): SnapshotDigest | null {
  const zxid = readZxid(reader, 'digest zxid');
  const digest = readTreeDigest(reader);
  return zxid <= 0 || digest === null ? null : { zxid, ...digest };
}
