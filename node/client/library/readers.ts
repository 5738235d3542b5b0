/** Checks that an existing znode is as private as the caller of a write expects. */

import type { NodeAcl } from '../../common/jute/reply-decoder.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { type AclList, Perms } from '../../core/tree/acl/acl.ts';
import { rangeBits } from '../../core/tree/acl/ip-match.ts';
import { parentOf } from '../../core/tree/path.ts';
import { hasCode, ZooKeeperError } from '../session/client-error.ts';
import type { ZooKeeperClient } from '../session/zookeeper-client.ts';
import type { Identity } from './api.ts';
import { PicketError } from './errors.ts';
import { nullIfMissing } from './reads.ts';

/** The ACL that a request gives to a znode if it succeeds. Empty for a deletion. */
export interface AclChange {
  readonly path: string;
  readonly acl: AclList;
  /** The operation's index in the application's transaction. */
  readonly index?: number;
}

export function needsReaderCheck(acl: AclList): boolean {
  return !readersOf(acl).some(({ scheme }) => scheme === 'world');
}

/** Checks any number of writes in one round trip. Add them in the order in which they are sent. */
export class ReaderCheck {
  private readonly client: ZooKeeperClient;
  private readonly stored = new Map<string, Promise<AclList | null>>();
  private readonly parents = new Map<string, Promise<NodeAcl>>();
  private readonly expected = new Map<string, readonly AclList[]>();
  private synced: Promise<unknown> | undefined;
  private identities: Promise<Identity[]> | undefined;

  constructor(client: ZooKeeperClient) {
    this.client = client;
  }

  /** Records a change that is sent after this check's reads, but before the writes added later. */
  expect({ path, acl }: AclChange): void {
    const acls = this.expected.get(path) ?? [];
    const json = JSON.stringify(acl);
    if (!acls.some((it) => JSON.stringify(it) === json)) this.expected.set(path, [...acls, acl]);
  }

  expectsChange(path: string): boolean {
    return this.expected.has(path);
  }

  /**
   * Throws InvalidACL if the znode's ACL admits a reader that `acl` does not, and NoNode if it is
   * missing. Resolves to false if the result depends on whether the expected changes succeed.
   */
  async check(path: string, acl: AclList): Promise<boolean> {
    const allowed = readersOf(acl);
    const expected = this.expected.get(path);
    this.synced ??= this.client.sync('/');
    const [stored, logins] = await Promise.all([
      this.readAcl(path),
      allowed.some(({ scheme }) => scheme === 'auth') ? this.readLogins() : undefined,
      this.synced,
    ]);
    if (stored === null && expected === undefined) throw new ZooKeeperError(ErrorCode.noNode, path);
    const other = [stored ?? [], ...(expected ?? [])]
      .flatMap(readersOf)
      .find(
        (reader) => !logins?.includes(labelOf(reader)) && !allowed.some((it) => admits(it, reader)),
      );
    if (other === undefined) return true;
    if (expected !== undefined) return false;
    const detail =
      `the existing znode lets ${JSON.stringify(labelOf(other))} read, unlike the option acl; ` +
      'call setAcl first, or omit acl';
    throw new PicketError('InvalidACL', { path, detail });
  }

  /** The current ACL of the znode's parent. A stale one could make the znode public. */
  async readParentAcl(path: string): Promise<NodeAcl> {
    this.synced ??= this.client.sync('/');
    // The parent of "/" is above the chroot.
    const key = path === '/' ? '' : parentOf(path);
    const reply = this.parents.get(key) ?? this.client.getParentAcl(path);
    this.parents.set(key, reply);
    return (await Promise.all([this.synced, reply]))[1];
  }

  /** An ACL that the servers hide from this client counts as empty, and so passes. */
  private readAcl(path: string): Promise<AclList | null> {
    const acl =
      this.stored.get(path) ??
      this.client.getAcl(path).then(
        (reply) => reply.acl,
        (error) => (hasCode(error, ErrorCode.noAuth) ? [] : nullIfMissing(error)),
      );
    this.stored.set(path, acl);
    return acl;
  }

  /** The scheme `auth` stands for the client's logins, but not for its address. */
  private async readLogins(): Promise<string[]> {
    this.identities ??= this.client.whoAmI();
    return (await this.identities).filter(({ scheme }) => scheme !== 'ip').map(labelOf);
  }
}

function readersOf(acl: AclList): Identity[] {
  return acl.filter(({ perms }) => (perms & Perms.read) !== 0).map(({ id }) => id);
}

function admits(allowed: Identity, reader: Identity): boolean {
  if (allowed.scheme !== reader.scheme) return false;
  if (allowed.id === reader.id) return true;
  if (reader.scheme === 'ip') {
    const range = rangeBits(allowed.id);
    return range !== null && rangeBits(reader.id)?.startsWith(range) === true;
  }
  const isMasked = reader.scheme === 'digest' && reader.id.endsWith(':x');
  return isMasked && labelOf(allowed) === labelOf(reader);
}

/** Omits a password hash, as `whoAmI` does. */
function labelOf({ scheme, id }: Identity): string {
  return `${scheme}:${scheme === 'digest' ? id.split(':', 1)[0] : id}`;
}
