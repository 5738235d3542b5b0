/** Converts between the library's public types and the records of the wire protocol. */
import { CreateMode } from '../../core/request/requests.ts';
import { errorMessage } from '../../core/system-error.ts';
import { type AclList, Perms } from '../../core/tree/acl/acl.ts';
import type { Stat as WireStat } from '../../core/tree/stat.ts';
import type { Acl, Codec, Data, Stat, Znode, ZnodeKind } from './api.ts';
import { ARRAY, BOOLEAN, badArguments, check, integer, type Rules, STRING } from './arguments.ts';
import { json, text } from './codecs.ts';
import { PicketError } from './errors.ts';

const PERMISSIONS = new Map<string, number>([
  ['c', Perms.create],
  ['d', Perms.delete],
  ['r', Perms.read],
  ['w', Perms.write],
  ['a', Perms.admin],
]);
const TTL_MS_MAX = 2 ** 40 - 1;
/** The sizes of MD5, SHA-1, SHA-2 and SHA-3 hashes: ZooKeeper's algorithm is configurable. */
const HASH_BYTES = [16, 20, 28, 32, 48, 64];

export const KIND_RULES: Rules = {
  ephemeral: BOOLEAN,
  sequential: BOOLEAN,
  container: BOOLEAN,
  ttlMs: integer(1, TTL_MS_MAX),
  acl: ARRAY,
};

export class ZnodeRecord implements Znode {
  readonly path: string;
  readonly data: Uint8Array;
  readonly stat: Stat;

  constructor(path: string, { data, stat }: { data: Uint8Array | null; stat: WireStat }) {
    this.path = path;
    this.data = data ?? Buffer.alloc(0);
    this.stat = toStat(stat);
  }

  text(): string {
    return text.decode(this.data);
  }

  json(): unknown {
    return decode(this, json());
  }
}

export function decode<T>({ path, data }: Znode, codec: Codec<T>): T {
  try {
    return codec.decode(data);
  } catch (cause) {
    const detail = data.length === 0 ? 'the znode is empty' : errorMessage(cause);
    throw new PicketError('InvalidData', { path, detail, cause });
  }
}

export function encode<T>(path: string, value: T, codec: Codec<T>): Uint8Array {
  let data: Data;
  try {
    data = codec.encode(value);
  } catch (cause) {
    throw new PicketError('InvalidData', { path, detail: errorMessage(cause), cause });
  }
  return toBytes(data);
}

export function toStat(stat: WireStat): Stat {
  const owner = stat.ephemeralOwner;
  return { ...stat, ephemeralOwner: owner.isNone ? null : owner.toString() };
}

/** Copies bytes, because the request may be sent after the caller has reused its buffer. */
export function toBytes(data: Data): Uint8Array {
  if (typeof data === 'string' || data instanceof Uint8Array) return Buffer.from(data);
  throw badArguments(
    'data must be a string or Uint8Array; for other values use node(path, json())',
  );
}

export function toAcl(acl: AclList): Acl {
  return acl.map(({ id, perms }) => {
    const granted = [...PERMISSIONS].filter(([, bit]) => (perms & bit) !== 0);
    return { ...id, perms: granted.map(([letter]) => letter).join('') };
  });
}

export function toWireAcl(acl: Acl, name = 'acl'): AclList {
  check(name, acl, ['a non-empty array', () => Array.isArray(acl) && acl.length > 0]);
  return acl.map((entry, index) => {
    check(`${name}[${index}].scheme`, entry?.scheme, STRING);
    const { scheme, id, perms } = entry;
    check(`${name}[${index}].id`, id, STRING);
    if (scheme === 'digest' && !hasHash(id)) {
      // Omit the id from the message, because it probably contains a password.
      throw badArguments(
        `${name}[${index}].id must be a user, ":" and a Base64 hash, not a password or the ` +
          'mask "x"; log in and use scheme "auth" with an empty id',
      );
    }
    check(`${name}[${index}].perms`, perms, [
      'letters of "cdrwa"',
      () => typeof perms === 'string' && /^[cdrwa]*$/.test(perms),
    ]);
    const bits = [...perms].reduce((sum, letter) => sum | (PERMISSIONS.get(letter) ?? 0), 0);
    return { id: { scheme, id }, perms: bits };
  });
}

function hasHash(digestId: string): boolean {
  const encoded = /^[^:]*:(.*)$/.exec(digestId)?.[1] ?? '';
  const hash = Buffer.from(encoded, 'base64');
  return HASH_BYTES.includes(hash.length) && hash.toString('base64') === encoded;
}

export function toCreateMode({ ephemeral, sequential, container, ttlMs }: ZnodeKind): number {
  const hasTtl = ttlMs !== undefined;
  if ([ephemeral, container, hasTtl].filter(Boolean).length > 1) {
    throw badArguments('choose at most one of ephemeral, container and ttlMs');
  }
  if (container && sequential) throw badArguments('a container cannot be sequential');
  if (container) return CreateMode.container;
  if (ephemeral) return sequential ? CreateMode.ephemeralSequential : CreateMode.ephemeral;
  if (!hasTtl) return sequential ? CreateMode.persistentSequential : CreateMode.persistent;
  return sequential ? CreateMode.persistentSequentialWithTtl : CreateMode.persistentWithTtl;
}

/**
 * Whether two reads show the same write. A recreated znode can have the old version, and after an
 * ensemble was wiped or restored, also the old zxid.
 */
export function isSameWrite(a: Znode | null, b: Znode | null): boolean {
  if (a === null || b === null) return a === b;
  const isSameStat = a.stat.mzxid === b.stat.mzxid && a.stat.mtime === b.stat.mtime;
  return isSameStat && Buffer.compare(a.data, b.data) === 0;
}
