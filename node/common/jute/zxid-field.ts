/**
 * Reads zxids from peers. A zxid has 64 bits on the wire but a JavaScript number has 53, so an
 * epoch above EPOCH_MAX is rejected instead of being rounded.
 */
import { EPOCH_MAX, epochOf, type Zxid } from '../../core/zxid.ts';
import { JuteError } from './errors.ts';
import type { JuteReader } from './reader.ts';

/** Long.MIN_VALUE: an observer puts it into every field of its vote. */
const LONG_MIN = -(2 ** 63);

/** A zxid, or -1 for "none". */
export function readZxid(reader: JuteReader, field: string): Zxid {
  const zxid = reader.long();
  if (zxid < -1) throw new JuteError(`${field} ${zxid} is negative`);
  if (epochOf(zxid) > EPOCH_MAX) {
    throw new JuteError(
      `${field} has epoch ${epochOf(zxid)}, above ${EPOCH_MAX}: the ensemble must be recreated`,
    );
  }
  return zxid;
}

/** Like `readZxid`, but also accepts Long.MIN_VALUE from a non-voting peer. */
export function readVoteZxid(reader: JuteReader, field: string): Zxid {
  const zxid = reader.long();
  if (zxid === LONG_MIN) return zxid;
  if (zxid < -1 || epochOf(zxid) > EPOCH_MAX) {
    throw new JuteError(`${field} ${zxid} is out of range`);
  }
  return zxid;
}
