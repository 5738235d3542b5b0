/**
 * The cxid, by which a server recognizes its client's write in a transaction. It is the request's
 * xid, except on a resumed connection: a client may restart its xids there, as kazoo does, while
 * another server still holds an earlier write with the same xid.
 */

const XID_BITS = 22;

/** Negative, unlike a client's xids, and never one of the reserved ones: bit 22 is clear. */
export function resumedCxid(sid: number, xid: number): number {
  return (1 << 31) | (sid << (XID_BITS + 1)) | xidBitsOf(xid);
}

/** What an xid and its cxid always have in common. */
export function xidBitsOf(xidOrCxid: number): number {
  return xidOrCxid & ((1 << XID_BITS) - 1);
}
