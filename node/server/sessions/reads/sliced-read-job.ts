/** Runs one session's time-sliced read as a job, from scheduling to the reply. */

import { WriterFullError } from '../../../common/jute/errors.ts';
import { JuteWriter } from '../../../common/jute/writer.ts';
import type { ReadRequest } from '../../../core/request/requests.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { SlicedJob } from '../sliced-work.ts';
import type { ChildListCache } from './child-list-cache.ts';
import { type Reader, serveRead } from './read-request.ts';
import { beginSlicedRead, type SlicedRead } from './sliced-read.ts';

export interface SlicedReadJobOptions {
  readonly reader: Reader;
  readonly xid: number;
  readonly request: ReadRequest;
  /** The estimated cost of the read, in `WorkUnits`. */
  readonly size: number;
  readonly names: ChildListCache;
  readonly bytesMax: number;
  readonly isDisconnected: () => boolean;
  /** `build` returns the reply for the tree as of `zxid`; null if it is too large. */
  readonly onDone: (zxid: Zxid, build: (reader: Reader) => readonly Uint8Array[] | null) => void;
}

export class SlicedReadJob implements SlicedJob {
  private readonly options: SlicedReadJobOptions;
  private read: SlicedRead | null = null;

  constructor(options: SlicedReadJobOptions) {
    this.options = options;
  }

  /** The remaining work: at least an eighth of the size, to cover copying and sending the reply. */
  get remaining(): number {
    const { size } = this.options;
    return Math.max(this.read?.remaining ?? size, size / 8);
  }

  get blocksApply(): boolean {
    return this.read?.blocksApply ?? false;
  }

  /** Whether the reply shows the state before the transaction `zxid`. */
  isBefore(zxid: Zxid): boolean {
    return this.read !== null && this.read.zxid < zxid;
  }

  run(units: number): boolean {
    const { options } = this;
    if (options.isDisconnected()) {
      this.read?.close();
      return true;
    }
    const { reader, xid, request, names, bytesMax } = options;
    this.read ??= beginSlicedRead(reader, request, names, bytesMax);
    const { read } = this;
    if (read === null) {
      // The read would fail, so `serveRead` builds the error reply without slicing.
      options.onDone(reader.replica.tree.lastZxid, (replyReader) => {
        const writer = new JuteWriter();
        serveRead(replyReader, xid, request, writer);
        return [writer.take()];
      });
      return true;
    }
    const fits = runSlice(read, units);
    if (fits && read.remaining > 0) return false;
    options.onDone(read.zxid, (replyReader) => (fits ? read.reply(replyReader, xid) : null));
    read.close();
    return true;
  }
}

/** False if the reply exceeds the size limit. */
function runSlice(read: SlicedRead, units: number): boolean {
  try {
    read.run(units);
    return true;
  } catch (error) {
    if (error instanceof WriterFullError) return false;
    throw error;
  }
}
