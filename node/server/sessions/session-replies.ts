/**
 * Sends one session's replies, replacing an oversized reply with an error. Maintains ZooKeeper's
 * reply statistics for the connection and the server.
 */

import { writeHeaderReply } from '../../common/jute/replies.ts';
import type { JuteWriter } from '../../common/jute/writer.ts';
import { Xid } from '../../common/jute/xids.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { ClientConnection } from '../net/client/client-connection.ts';
import type { SessionHost } from './session-host.ts';

/** One of: a function that appends the frame; a large frame in parts; null for an oversized one. */
export type ReplyContent = ((writer: JuteWriter) => void) | readonly Uint8Array[] | null;

/** For a reply that says nothing about the tree. */
export const NO_ZXID: Zxid = -1;

export class SessionReplies {
  lastAtMs = 0;
  /**
   * An early ping reply repeats this: some clients store any zxid, and a newer one would hide the
   * watch events that are still held.
   */
  lastZxid = NO_ZXID;
  private heldPings = 0;
  private readonly connection: ClientConnection;
  private readonly host: SessionHost;

  constructor(connection: ClientConnection, host: SessionHost) {
    this.connection = connection;
    this.host = host;
  }

  /** Returns the reply size, or null if it was too large and an error was sent instead. */
  send(
    opCode: number,
    xid: number,
    zxid: Zxid,
    startMs: number,
    content: ReplyContent,
    isUpdate = false,
  ): number | null {
    this.releasePings();
    if (xid !== Xid.renewal) this.lastZxid = zxid;
    const bytes = this.write(content);
    if (bytes === null) {
      this.connection.write((writer) =>
        writeHeaderReply(writer, xid, zxid, ErrorCode.marshallingError),
      );
    }
    this.lastAtMs = this.host.nowMs();
    const latencyMs = Math.max(0, Math.floor(this.lastAtMs - startMs));
    const wallMs = this.host.wallMsAt(this.lastAtMs);
    this.connection.stats.recordReply(opCode, xid, zxid, latencyMs, wallMs);
    this.host.recordReply(latencyMs, bytes ?? 0, isUpdate);
    return bytes;
  }

  /** Sends a ping reply ahead of the pending requests: see keep-alive.ts. */
  sendEarlyPing(): void {
    this.connection.write((writer) =>
      writeHeaderReply(writer, Xid.ping, this.lastZxid, ErrorCode.ok),
    );
    this.lastAtMs = this.host.nowMs();
  }

  /** Withholds a ping reply until `releasePings`: see expiry-guard.ts. */
  holdPing(): void {
    this.heldPings += 1;
  }

  /**
   * Sends the withheld ping replies; false if there are none. It must precede any later reply,
   * which a client that pairs by order would take for the ping's.
   */
  releasePings(): boolean {
    if (this.heldPings === 0) return false;
    for (; this.heldPings > 0; this.heldPings -= 1) this.sendEarlyPing();
    return true;
  }

  private write(content: ReplyContent): number | null {
    if (content === null) return null;
    if (typeof content === 'function') return this.connection.write(content);
    return this.connection.sendParts(content);
  }
}
