/**
 * Generates session ids in ZooKeeper's layout: the sid in the top byte, 40 bits of a millisecond
 * clock, then a counter. Two starts at the same clock reading would generate the same ids. Both
 * uptime and wall-clock time can repeat: every boot can take equally long, and a board without a
 * battery-backed clock always boots with the same date. The caller therefore adds the last zxid to
 * the wall-clock time, because the zxid keeps growing across restarts.
 *
 * A keyed session is one whose password depends on the cluster key. Its id has a marker in the 20
 * bits below the sid, then a 36-bit counter. Every server can thus recognize it without any stored
 * state, and other versions treat it as an ordinary id. In an ordinary id, the marker bits would
 * mean a clock value of 17 years. ZooKeeper uses the uptime as its clock, so it never generates the
 * marker. Picket 0.2.0 generates it by chance in one of 2^20 starts.
 */
import { invariant } from '../../invariant.ts';
import { SessionId } from '../../session-id.ts';
import { ownerKind } from '../owner.ts';

/** With a larger sid, session ids would collide with the marker for extended znode types. */
export const SID_MAX = 254;
/** A ZooKeeper server in the ensemble may also use sid 255. */
export const APACHE_SID_MAX = SID_MAX + 1;

const CLOCK_BITS = 40;
const COUNT_SPAN = 2 ** 16;
const KEYED_MARKER = 0x7e5ec;
/** The number of keyed session ids for each sid. */
export const KEYED_IDS = 2 ** 36;

export function isKeyedSession(id: SessionId): boolean {
  return ((id.hi >>> 4) & 0xfffff) === KEYED_MARKER;
}

/**
 * `first`, the initial counter, must be random so that ids do not repeat after a restart. A
 * password depends only on the id and the cluster key, so if an id were reused, its previous holder
 * would know the password and could take over the new session.
 */
export class KeyedSessionIdGenerator {
  private readonly prefix: number;
  private count: number;

  constructor(sid: number, first: number) {
    this.prefix = (sid << 24) | (KEYED_MARKER << 4);
    this.count = first;
  }

  next(): SessionId {
    const { prefix, count } = this;
    this.count = (count + 1) % KEYED_IDS;
    return new SessionId(prefix | Math.floor(count / 2 ** 32), count % 2 ** 32);
  }
}

export class SessionIdGenerator {
  private hi: number;
  private lo: number;

  constructor(sid: number, nowMs: number) {
    invariant(Number.isInteger(sid) && sid >= 0 && sid <= SID_MAX, 'a sid is 0 to 254', { sid });
    invariant(Number.isSafeInteger(nowMs) && nowMs >= 0, 'the clock is whole milliseconds', {
      nowMs,
    });
    const clock = nowMs % 2 ** CLOCK_BITS;
    this.hi = (sid * 2 ** 24 + Math.floor(clock / COUNT_SPAN)) | 0;
    this.lo = ((clock % COUNT_SPAN) * COUNT_SPAN) | 0;
  }

  next(): SessionId {
    let id = this.take();
    // 0 means "no session" and one other value marks a container znode.
    while (ownerKind(id) !== 'session') id = this.take();
    return id;
  }

  private take(): SessionId {
    while (isKeyedSession(new SessionId(this.hi, 0))) this.hi += 1;
    const id = new SessionId(this.hi, this.lo);
    this.lo = (this.lo + 1) | 0;
    if (this.lo === 0) this.hi = (this.hi + 1) | 0;
    return id;
  }
}
