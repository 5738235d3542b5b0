/**
 * The replies to the latest transactions of all sessions, for clients that have lost their server.
 * They are encoded into a ring of reused buffers, so they cost no garbage collection.
 */

import { WriterFullError } from '../../common/jute/errors.ts';
import { JuteReader } from '../../common/jute/reader.ts';
import { writeTxnReply } from '../../common/jute/replies.ts';
import { JuteWriter } from '../../common/jute/writer.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type { SessionId } from '../../core/session-id.ts';
import type { TxnHeader } from '../../core/tree/txn.ts';
import { isSessionMoved, type TxnResult } from '../../core/tree/txn-result.ts';
import type { Zxid } from '../../core/zxid.ts';

const CHUNKS = 8;
const CHUNK_BYTES = 256 * 1024;

/** An entry has a session, a zxid and the length of its reply, or one of these instead. */
const CREATED = -1;
const NOT_STORED = -2;

/** The types whose reply is stored. That of a reconfiguration has data, which an ACL may protect. */
const STORED_TYPES: ReadonlySet<number> = new Set([
  OpCode.error,
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTtl,
  OpCode.delete,
  OpCode.setData,
  OpCode.setAcl,
  OpCode.multi,
]);

interface Chunk {
  readonly writer: JuteWriter;
  lastZxid: Zxid;
}

export class RecentResults {
  /** Oldest first. */
  private readonly chunks: Chunk[] = [];
  /** Every transaction after this one has been recorded, and is still here. */
  private floorZxid: Zxid;

  constructor(lastZxid: Zxid) {
    this.floorZxid = lastZxid;
  }

  /** Call when the tree has reached this zxid without `record`, as from a snapshot. */
  skipTo(lastZxid: Zxid): void {
    this.chunks.length = 0;
    this.floorZxid = lastZxid;
  }

  record(header: TxnHeader, result: TxnResult): void {
    // To its client, a write that came too late is one that never arrived.
    if (header.session.isNone || isSessionMoved(result)) return;
    const marker = result.type === OpCode.createSession ? CREATED : NOT_STORED;
    const content = STORED_TYPES.has(result.type) ? result : marker;
    if (append(this.chunks.at(-1) ?? this.nextChunk(), header, content)) return;
    const chunk = this.nextChunk();
    if (!append(chunk, header, content)) append(chunk, header, NOT_STORED);
  }

  /** The session's replies after the zxid, valid until the next `record`; null if any may be missing. */
  find(session: SessionId, sinceZxid: Zxid): Buffer[] | null {
    let isComplete = this.floorZxid <= sinceZxid;
    const replies: Buffer[] = [];
    for (const { writer, lastZxid } of this.chunks) {
      if (lastZxid <= sinceZxid) continue;
      for (const reader = new JuteReader(writer.view()); reader.remaining > 0; ) {
        const [owner, zxid, length] = [reader.session(), reader.long(), reader.int()];
        const reply = reader.raw(Math.max(0, length));
        if (zxid <= sinceZxid || !owner.equals(session)) continue;
        if (length === NOT_STORED) return null;
        // A new session may not have seen any zxid yet.
        if (length === CREATED) isComplete = true;
        else replies.push(reply);
      }
    }
    return isComplete ? replies : null;
  }

  private nextChunk(): Chunk {
    const oldest = this.chunks.length === CHUNKS ? this.chunks.shift() : undefined;
    if (oldest !== undefined) this.floorZxid = oldest.lastZxid;
    const writer = oldest?.writer.reset() ?? new JuteWriter(CHUNK_BYTES);
    writer.limit = CHUNK_BYTES;
    const chunk = { writer, lastZxid: this.floorZxid };
    this.chunks.push(chunk);
    return chunk;
  }
}

/** False if the entry does not fit. */
function append(
  chunk: Chunk,
  { session, cxid, zxid }: TxnHeader,
  content: TxnResult | number,
): boolean {
  const { writer } = chunk;
  const { length } = writer;
  try {
    writer.session(session).long(zxid);
    if (typeof content === 'number') writer.int(content);
    else writeTxnReply(writer, cxid, zxid, content);
  } catch (error) {
    if (!(error instanceof WriterFullError)) throw error;
    writer.truncate(length);
    return false;
  }
  chunk.lastZxid = zxid;
  return true;
}
