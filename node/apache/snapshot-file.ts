/**
 * Reads a snapshot file of Apache ZooKeeper, 3.4 to 3.9, plain or compressed, as a stream:
 *
 *   FileHeader  int "ZKSN" · int 2 · long
 *   the tree    see jute/snapshot-body.ts
 *   seal        long Adler-32 of everything before it · ustring "/"
 *   3.6+        long zxid · int digest version · long digest     and another seal
 *   3.9         long the last zxid when it was done              and another seal
 *
 * Whether the parts behind the first seal exist depends on the server's configuration. The file is
 * fuzzy: it holds everything up to the zxid in its name, and perhaps later changes, made while it
 * was written. At the zxid of the digest the tree is exact again.
 */

import fs from 'node:fs';
import { type Duplex, PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { errorCode } from '../core/system-error.ts';
import { BadTreeImageError } from '../core/tree/tree-image.ts';
import type { Zxid } from '../core/zxid.ts';
import { JuteError } from '../jute/errors.ts';
import { Inflow } from '../jute/inflow.ts';
import { JuteReader } from '../jute/reader.ts';
import { SnapshotBody, type SnapshotParts } from '../jute/snapshot-body.ts';
import { readZxid } from '../jute/zxid-field.ts';
import { adler32 } from './adler32.ts';
import { ApacheSnapshotDamagedError } from './errors.ts';
import { readTreeDigest, type TreeDigest } from './tree-digest.ts';

/** "ZKSN". */
export const SNAPSHOT_MAGIC = 0x5a4b534e;
/**
 * "PCKT": begins the last long of the header in a file that `picket export` has made; the epoch of
 * the peer follows. ZooKeeper writes -1 there and does not read it.
 */
export const EXPORT_MARK = 0x50434b54;
const FILE_HEADER_BYTES = 16;
/** Above any jute.maxbuffer in use: a longer znode is damage. */
const RECORD_BYTES_MAX = 256 * 1024 * 1024;
const READ_BYTES = 1024 * 1024;

/** Long Adler-32 and the text "/". */
const SEAL_BYTES = 13;
const DIGEST_BYTES = 20 + SEAL_BYTES;
const LAST_ZXID_BYTES = 8 + SEAL_BYTES;

/** The digest of the exact tree at `zxid`. */
export interface SnapshotDigest extends TreeDigest {
  readonly zxid: Zxid;
}

/** The facts in a file besides the tree. */
export interface SnapshotFacts {
  /** Null when the file has no digest, or one of an unknown version. */
  readonly digest: SnapshotDigest | null;
  /** The last transaction that the tree may hold parts of, as far as the file shows. */
  readonly writtenUntil: Zxid;
  /** The epoch of the peer that `picket export` made the file from; null for one of ZooKeeper. */
  readonly exportEpoch: number | null;
}

/**
 * Hands the parts on to `sink`, which may have got some of them before ApacheSnapshotDamagedError
 * is thrown.
 */
export async function readApacheSnapshot(
  file: string,
  sink: SnapshotParts,
  onBytes: (count: number) => void = () => {},
  compression: 'by name' | 'none' = 'by name',
): Promise<SnapshotFacts> {
  const reader = new SnapshotFileReader(sink);
  const source = fs.createReadStream(file, { highWaterMark: READ_BYTES });
  async function* counted(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      onBytes(chunk.length);
      yield chunk;
    }
  }
  try {
    await pipeline(
      source,
      counted,
      compression === 'none' ? new PassThrough() : await decoderOf(file),
      async (chunks: AsyncIterable<Buffer>) => {
        for await (const chunk of chunks) reader.take(chunk);
      },
    );
    return reader.finish();
  } catch (error) {
    const isDamage = error instanceof JuteError || error instanceof BadTreeImageError;
    if (!isDamage && !errorCode(error).startsWith('Z_')) throw error;
    const reason = error instanceof Error ? error.message : '';
    throw new ApacheSnapshotDamagedError(`${file} is damaged: ${reason}`);
  }
}

async function decoderOf(file: string): Promise<Duplex> {
  if (file.endsWith('.gz')) return createGunzip();
  if (!file.endsWith('.snappy')) return new PassThrough();
  // Few servers compress so: the decoder is loaded when it is needed.
  const { SnappyDecoder } = await import('./snappy.ts');
  return new SnappyDecoder();
}

class SnapshotFileReader {
  private readonly inflow = new Inflow();
  private readonly body: SnapshotBody;
  private phase: 'header' | 'tree' | 'end' = 'header';
  private checksum = 1;
  private exportEpoch: number | null = null;

  constructor(sink: SnapshotParts) {
    this.body = new SnapshotBody(sink, RECORD_BYTES_MAX, false);
  }

  take(chunk: Buffer): void {
    const { inflow } = this;
    inflow.push(chunk);
    if (this.phase === 'header') {
      if (inflow.length < FILE_HEADER_BYTES) return;
      const header = this.covered(inflow.take(FILE_HEADER_BYTES));
      if (header.int() !== SNAPSHOT_MAGIC) throw new JuteError('it does not begin with ZKSN');
      header.int();
      const { hi, lo } = header.session();
      if (hi === EXPORT_MARK) this.exportEpoch = lo;
      this.phase = 'tree';
    }
    if (this.phase === 'tree') {
      const { bytes, start, length } = inflow;
      const isOver = this.body.take(inflow);
      const taken = length - inflow.length;
      this.checksum = adler32(bytes.subarray(start, start + taken), this.checksum);
      if (isOver) this.phase = 'end';
    }
    if (this.phase === 'end' && inflow.length > SEAL_BYTES + DIGEST_BYTES + LAST_ZXID_BYTES) {
      throw new JuteError('there are bytes behind its end');
    }
  }

  finish(): SnapshotFacts {
    const { inflow } = this;
    if (this.phase !== 'end') throw new JuteError('it ends too early');
    this.expectSeal();
    let digest: SnapshotDigest | null = null;
    let writtenUntil = 0;
    const rest = inflow.length;
    if (rest === DIGEST_BYTES || rest === DIGEST_BYTES + LAST_ZXID_BYTES) {
      digest = readDigest(this.covered(inflow.take(DIGEST_BYTES - SEAL_BYTES)));
      writtenUntil = digest?.zxid ?? 0;
      this.expectSeal();
    }
    if (inflow.length === LAST_ZXID_BYTES) {
      const last = readZxid(this.covered(inflow.take(LAST_ZXID_BYTES - SEAL_BYTES)), 'last zxid');
      writtenUntil = Math.max(writtenUntil, last);
      this.expectSeal();
    }
    if (inflow.length > 0) throw new JuteError(`${rest} bytes stand behind its checksum`);
    return { digest, writtenUntil, exportEpoch: this.exportEpoch };
  }

  private expectSeal(): void {
    const { checksum, inflow } = this;
    if (inflow.length < SEAL_BYTES) throw new JuteError('it ends before its checksum');
    const seal = this.covered(inflow.take(SEAL_BYTES));
    if (seal.long() !== checksum || seal.string() !== '/') {
      throw new JuteError('its checksum is wrong');
    }
  }

  /** Reads bytes that the next seal covers. */
  private covered(bytes: Buffer): JuteReader {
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
