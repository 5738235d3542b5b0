/**
 * The identities of a connection. Every connection has an `ip` id for its address, and logins add
 * more. A `digest` password is hashed here and is never passed on or logged.
 */
import { createHash } from 'node:crypto';
import type { LoginConfig } from '../../common/config/keys/login-keys.ts';
import { LIMITS } from '../../core/limits.ts';
import type { AuthRequest, Ids } from '../../core/request/requests.ts';
import { BOARDS_ID, type Id } from '../../core/tree/acl/acl.ts';

export interface AuthenticationOptions {
  /** The algorithm's Node.js name; null if the `digest` scheme is disabled. */
  readonly digestAlgorithm: string | null;
  /** `super:<hash>` from DigestAuthenticationProvider.superDigest, if configured. */
  readonly superDigest: string | undefined;
}

export const SUPER_ID: Id = { scheme: 'super', id: '' };

/** Adds the ids that `request` authenticates; null on failure or if the id limits are exceeded. */
export function addAuthenticatedIds(
  ids: Ids,
  request: AuthRequest,
  options: AuthenticationOptions,
): Ids | null {
  const authenticatedIds = authenticate(request, options);
  return authenticatedIds === null ? null : addIds(ids, authenticatedIds);
}

/** Null if the combined ids would exceed a connection's count or size limit. */
export function addIds(ids: Ids, authenticatedIds: Ids): Ids | null {
  const isNew = (it: Id) => !ids.some(({ scheme, id }) => scheme === it.scheme && id === it.id);
  const combined = [...ids, ...authenticatedIds.filter(isNew)];
  return exceedsIdLimits(combined) ? null : combined;
}

/** The ids of a SASL user or certificate subject that has been verified. */
export function idsOfVerified(scheme: 'sasl' | 'x509', id: string, logins: LoginConfig): Id[] {
  const isSuper =
    scheme === 'sasl' ? logins.saslSuperUsers.includes(id) : id === logins.x509SuperUser;
  return isSuper ? [SUPER_ID, { scheme, id }] : [{ scheme, id }];
}

/** The SASL user named `super` is privileged too, because it matches every `sasl` ACL entry. */
export function isPrivilegedId({ scheme, id }: Id): boolean {
  return scheme === 'super' || (scheme === 'sasl' && id === 'super');
}

/** The ids that `whoAmI` and the audit log show, which are those that ZooKeeper has. */
export function loginsOf(ids: Ids): Ids {
  return ids.filter(({ scheme }) => scheme !== BOARDS_ID.scheme);
}

export function meetsRequiredSchemes(ids: Ids, { requiredSchemes }: LoginConfig): boolean {
  return requiredSchemes.length === 0 || ids.some(({ scheme }) => requiredSchemes.includes(scheme));
}

function authenticate(request: AuthRequest, options: AuthenticationOptions): readonly Id[] | null {
  const { scheme, auth } = request;
  // ZooKeeper accepts an `ip` auth packet as a no-op, since the address is already known.
  if (scheme === 'ip') return [];
  const { digestAlgorithm } = options;
  if (scheme !== 'digest' || digestAlgorithm === null) return null;
  if (auth === null || auth.length > LIMITS.authBytesMax) return null;
  const digest = computeAuthDigest(Buffer.from(auth).toString('utf8'), digestAlgorithm);
  const ids: Id[] = [];
  if (digest === options.superDigest) ids.push(SUPER_ID);
  ids.push({ scheme: 'digest', id: digest });
  return ids;
}

function exceedsIdLimits(ids: Ids): boolean {
  const bytes = ids.reduce((sum, id) => sum + ID_HEADER_BYTES + idByteLength(id), 0);
  return ids.length > LIMITS.connectionIdsMax || bytes > LIMITS.connectionIdsBytesMax;
}

/** The length prefixes of an id's two strings. */
const ID_HEADER_BYTES = 8;

function idByteLength({ scheme, id }: Id): number {
  return Buffer.byteLength(scheme) + Buffer.byteLength(id);
}

/** `user:base64(hash("user:password"))`, the form of digest ids in an ACL. */
export function computeAuthDigest(credentials: string, algorithm: string): string {
  const colon = credentials.indexOf(':');
  const user = colon === -1 ? credentials : credentials.slice(0, colon);
  return `${user}:${createHash(algorithm).update(credentials, 'utf8').digest('base64')}`;
}
