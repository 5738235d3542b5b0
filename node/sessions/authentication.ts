/**
 * The ids of a connection. Every connection has its address as an `ip` id; auth packets of scheme
 * `digest` add more. The password is hashed here and goes nowhere else, above all not into a log.
 */
import { createHash } from 'node:crypto';
import { LIMITS } from '../core/limits.ts';
import type { AuthRequest, Ids } from '../core/request/requests.ts';
import type { Id } from '../core/tree/acl/acl.ts';

export interface AuthenticationOptions {
  /** As Node calls it; null where ids of scheme `digest` are switched off. */
  readonly digestAlgorithm: string | null;
  /** `super:<hash>` of DigestAuthenticationProvider.superDigest; undefined when there is none. */
  readonly superDigest: string | undefined;
}

/** `ids` and the ids that the packet proves; null when it proves none or they are too many. */
export function idsAfter(
  ids: Ids,
  request: AuthRequest,
  options: AuthenticationOptions,
): Ids | null {
  const proven = authenticate(request, options);
  if (proven === null) return null;
  const isNew = (it: Id) => !ids.some(({ scheme, id }) => scheme === it.scheme && id === it.id);
  const all = [...ids, ...proven.filter(isNew)];
  return areTooMany(all) ? null : all;
}

/** The ids that an auth packet proves; null when it proves nothing. */
function authenticate(
  { scheme, auth }: AuthRequest,
  options: AuthenticationOptions,
): readonly Id[] | null {
  // ZooKeeper answers an auth packet for the address with success: the address is known already.
  if (scheme === 'ip') return [];
  const { digestAlgorithm } = options;
  if (scheme !== 'digest' || digestAlgorithm === null) return null;
  if (auth === null || auth.length > LIMITS.authBytesMax) return null;
  const digest = digestOf(Buffer.from(auth).toString('utf8'), digestAlgorithm);
  const ids: Id[] = [];
  if (digest === options.superDigest) ids.push({ scheme: 'super', id: '' });
  ids.push({ scheme: 'digest', id: digest });
  return ids;
}

/** Whether these are more ids than one connection may have. */
function areTooMany(ids: Ids): boolean {
  const bytes = ids.reduce((sum, id) => sum + ID_HEAD_BYTES + bytesOf(id), 0);
  return ids.length > LIMITS.connectionIdsMax || bytes > LIMITS.connectionIdsBytesMax;
}

/** The lengths of an id's two texts. */
const ID_HEAD_BYTES = 8;

function bytesOf({ scheme, id }: Id): number {
  return Buffer.byteLength(scheme) + Buffer.byteLength(id);
}

/** `user:base64(hash("user:password"))`, the form in which digest ids stand in an ACL. */
export function digestOf(credentials: string, algorithm: string): string {
  const colon = credentials.indexOf(':');
  const user = colon === -1 ? credentials : credentials.slice(0, colon);
  return `${user}:${createHash(algorithm).update(credentials, 'utf8').digest('base64')}`;
}
