/** The wording that `picket history`, `revert` and `apply` share. `print` escapes the results. */
import { isUtf8 } from 'node:buffer';
import { aclText } from '../../../common/formats/acl-text.ts';
import { formatLocalTime } from '../../../common/formats/local-time.ts';
import type { SessionId } from '../../../core/session-id.ts';
import { maskDigest } from '../../../core/tree/acl/access.ts';
import { type AclList, OPEN_ACL_UNSAFE } from '../../../core/tree/acl/acl.ts';
import { isInherited } from '../../../core/tree/acl/inheritance.ts';
import { ownerKind, ttlOf } from '../../../core/tree/owner.ts';
import type { Data } from '../../../core/tree/txn.ts';
import { formatZxid } from '../../../core/zxid.ts';
import type { Moment } from '../../../storage/history/stored-states.ts';
import { isSameAcl } from '../../../storage/history/subtree.ts';
import type { Timeline } from '../../../storage/history/timeline.ts';

const VALUE_LENGTH_MAX = 60;
const CONTEXT_BYTES = 12;

export function formatMoment({ zxid, timeMs }: Moment): string {
  return `zxid ${formatZxid(zxid)} (${formatLocalTime(timeMs)})`;
}

/** Starts at byte `start`, or at the character that contains it. */
export function formatValue(data: Data, lengthMax = VALUE_LENGTH_MAX, start = 0): string {
  if (data === null) return 'null';
  const isText = isUtf8(data);
  let from = start;
  while (isText && from > 0 && ((data[from] ?? 0) & 0xc0) === 0x80) from -= 1;
  const part = Buffer.from(data.subarray(from, from + (isText ? 4 * lengthMax : lengthMax / 4)));
  const text = isText ? [...part.toString()].slice(0, lengthMax).join('') : '';
  const shown = isText ? JSON.stringify(text) : `hex ${part.toString('hex')}`;
  const hasMore = from + (isText ? Buffer.byteLength(text) : part.length) < data.length;
  if (from === 0 && !hasMore) return shown;
  return `${from > 0 ? '…' : ''}${shown}${hasMore ? '…' : ''} (${data.length} bytes)`;
}

/** Long values are shown where they begin to differ. */
export function formatReplacement(from: Data, to: Data): string {
  const offset = from?.findIndex((byte, index) => byte !== to?.[index]) ?? 0;
  const same = offset === -1 ? (from?.length ?? 0) : offset;
  const start = same < VALUE_LENGTH_MAX / 2 ? 0 : same - CONTEXT_BYTES;
  return [from, to].map((it) => formatValue(it, VALUE_LENGTH_MAX, start)).join(' -> ');
}

/** Without password hashes, because output gets pasted into chats and bug reports. */
export function formatAcl(acl: AclList): string {
  return isInherited(acl) ? "the parent's ACL" : `ACL ${aclText(maskDigest(acl))}`;
}

export function typeOf(owner: SessionId): 'persistent' | 'ephemeral' | 'container' | 'ttl' {
  const kind = ownerKind(owner);
  if (kind === 'none') return 'persistent';
  return kind === 'session' ? 'ephemeral' : kind;
}

export function formatType(owner: SessionId): string {
  return ownerKind(owner) === 'ttl' ? `TTL ${ttlOf(owner) / 1000} s` : typeOf(owner);
}

/** The value, and the type and ACL unless they are the usual ones. */
export function formatContent(
  data: Data,
  acl: AclList,
  owner: SessionId,
  lengthMax?: number,
): string {
  const type = owner.isNone ? [] : [formatType(owner)];
  const access = isSameAcl(acl, OPEN_ACL_UNSAFE) ? [] : [formatAcl(acl)];
  return [formatValue(data, lengthMax), ...type, ...access].join(', ');
}

export function countZnodes(count: number): string {
  return `${count} ${count === 1 ? 'znode' : 'znodes'}`;
}

/** Why this board has nothing before `moment`, and where else to look. */
export function describeBeginning({ foundedAt, copiedAt }: Timeline, moment: Moment): string {
  const nothing = `This board has nothing from before ${formatMoment(moment)}`;
  if (moment.zxid === foundedAt)
    return `${nothing}, when this ensemble began. Use --backup FILE, without --to`;
  const cause = moment.zxid === copiedAt ? ', when it got a copy of the tree' : '';
  return `${nothing}${cause}. Try another board, or name a backup with --backup`;
}

/** All znodes share the journal, so one busy writer shortens the history of every other. */
export function describeJournalStart({ base }: Timeline): string {
  const bound = `Its journal, which all znodes share, reaches back only to ${formatMoment(base)}`;
  return `${bound}. Try another board, or name a backup with --backup`;
}

export function describeCopy({ copiedAt }: Timeline): string {
  return (
    `This board got a copy of the tree at zxid ${formatZxid(copiedAt)}, without the changes ` +
    'that led to it. Another board may have them.'
  );
}
