/** The wording that `picket history` and `picket revert` share. `print` escapes the results. */
import { isUtf8 } from 'node:buffer';
import { aclText } from '../../../common/formats/acl-text.ts';
import type { SessionId } from '../../../core/session-id.ts';
import { maskDigest } from '../../../core/tree/acl/access.ts';
import type { AclList } from '../../../core/tree/acl/acl.ts';
import { OPEN_ACL_UNSAFE } from '../../../core/tree/acl/acl.ts';
import { ownerKind, ttlOf } from '../../../core/tree/owner.ts';
import type { Data } from '../../../core/tree/txn.ts';
import { formatZxid } from '../../../core/zxid.ts';
import type { Moment } from '../../../storage/history/stored-states.ts';
import { isSameAcl } from '../../../storage/history/subtree.ts';
import type { Timeline } from '../../../storage/history/timeline.ts';
import { formatLocalTime } from './when.ts';

const VALUE_LENGTH_MAX = 60;
const BINARY_BYTES_MAX = 16;

export function formatMoment({ zxid, timeMs }: Moment): string {
  return `zxid ${formatZxid(zxid)} (${formatLocalTime(timeMs)})`;
}

export function formatValue(data: Data): string {
  if (data === null) return 'null';
  if (!isUtf8(data)) {
    const hex = Buffer.from(data.subarray(0, BINARY_BYTES_MAX)).toString('hex');
    return `hex ${hex}${data.length > BINARY_BYTES_MAX ? `… (${data.length} bytes)` : ''}`;
  }
  const characters = [...Buffer.from(data.subarray(0, 4 * VALUE_LENGTH_MAX + 4)).toString()];
  const quoted = JSON.stringify(characters.slice(0, VALUE_LENGTH_MAX).join(''));
  return characters.length > VALUE_LENGTH_MAX ? `${quoted}… (${data.length} bytes)` : quoted;
}

/** Without password hashes, because output gets pasted into chats and bug reports. */
export function formatAcl(acl: AclList): string {
  return `ACL ${aclText(maskDigest(acl))}`;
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
export function formatContent(data: Data, acl: AclList, owner: SessionId): string {
  const type = owner.isNone ? [] : [formatType(owner)];
  const access = isSameAcl(acl, OPEN_ACL_UNSAFE) ? [] : [formatAcl(acl)];
  return [formatValue(data), ...type, ...access].join(', ');
}

export function countZnodes(count: number): string {
  return `${count} ${count === 1 ? 'znode' : 'znodes'}`;
}

/** Why this board has nothing before `moment`, and where else to look. */
export function describeBeginning({ foundedAt, copiedAt }: Timeline, moment: Moment): string {
  const nothing = `This board has nothing from before ${formatMoment(moment)}`;
  if (moment.zxid === foundedAt)
    return `${nothing}, when this ensemble began. Name an older backup with --backup`;
  const cause = moment.zxid === copiedAt ? ', when it got a copy of the tree' : '';
  return `${nothing}${cause}. Try another board, or name a backup with --backup`;
}

export function describeCopy({ copiedAt }: Timeline): string {
  return (
    `This board got a copy of the tree at zxid ${formatZxid(copiedAt)}, without the changes ` +
    'that led to it. Another board may have them.'
  );
}
