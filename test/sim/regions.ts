/**
 * Requests that race with other operations: on containers and TTL znodes, which the leader deletes;
 * on znodes whose ACL changes between two writes; and under a quota.
 */
import type { Prng } from '../../node/core/prng.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import { CreateMode, type MultiOp, type Request } from '../../node/core/request/requests.ts';
import { type AclList, OPEN_ACL_UNSAFE } from '../../node/core/tree/acl/acl.ts';
import { digestUser } from '../../node/tools/lab/clients/identity.ts';

const TRANSIENTS = ['/k0', '/k1', '/t0', '/t1'];
const ACL_PATHS = ['/g0', '/g1'];
const QUOTA_PATH = '/u';
const QUOTA = `/zookeeper/quota${QUOTA_PATH}`;
/** The quota allows three znodes: the parent and two children. */
const LIMITS = Buffer.from('count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=3');
/** The top-level paths, for the final reads. */
export const RACE_PATHS = [...TRANSIENTS, ...ACL_PATHS, QUOTA_PATH];

export const CREDENTIALS = ['ann:a', 'ben:b'] as const;
const ANYONE = { scheme: 'world', id: 'anyone' };
const ACLS: readonly AclList[] = [
  OPEN_ACL_UNSAFE,
  [{ perms: 31, id: { scheme: 'auth', id: '' } }],
  // The owner has all permissions; everyone else lacks one, or can only read.
  ...CREDENTIALS.flatMap((credentials) =>
    [31 - 1, 31 - 2, 31 - 4, 31 - 8, 1].map((perms): AclList => {
      const owner = { scheme: 'digest', id: digestUser(credentials) };
      return [
        { perms: 31, id: owner },
        { perms, id: ANYONE },
      ];
    }),
  ),
];

export class RaceRequests {
  private readonly data: () => Uint8Array;

  constructor(data: () => Uint8Array) {
    this.data = data;
  }

  next(prng: Prng): readonly Request[] {
    switch (prng.below(8)) {
      case 0:
      case 1:
      case 2:
      case 3:
        return this.transientRequests(prng);
      case 4:
      case 5:
        return this.aclRequests(prng);
      case 6:
        return [this.quotaRequest(prng)];
      default:
        return [{ type: OpCode.getAcl, path: prng.pick(ACL_PATHS) }];
    }
  }

  /** Empties and refills containers, to race with their deletion by the leader. */
  private transientRequests(prng: Prng): readonly Request[] {
    const path = prng.pick(TRANSIENTS);
    const child = `${path}/c${prng.below(2)}`;
    const watch = prng.oneIn(2);
    // A write extends the life of a TTL znode, possibly at the last moment.
    if (path.startsWith('/t') && prng.oneIn(2)) return [this.set(path)];
    switch (prng.below(8)) {
      case 0:
      case 1:
        return [this.create(path, prng)];
      case 2:
      case 3:
      case 4:
        return [this.create(child, prng)];
      case 5:
      case 6:
        return [{ type: OpCode.delete, path: child, version: -1 }];
      default:
        return [{ type: OpCode.getChildren2, path, watch }];
    }
  }

  private aclRequests(prng: Prng): readonly Request[] {
    const path = prng.pick(ACL_PATHS);
    const child = `${path}/c`;
    const setAcl: Request = {
      type: OpCode.setAcl,
      path,
      acl: prng.pick(ACLS),
      version: prng.oneIn(4) ? prng.below(4) : -1,
    };
    const others: readonly Request[] = [
      this.set(path),
      this.create(child, prng),
      { type: OpCode.delete, path: child, version: -1 },
      { type: OpCode.getData, path, watch: prng.oneIn(2) },
    ];
    if (prng.oneIn(4)) return [this.create(path, prng)];
    if (prng.oneIn(2)) return [prng.pick(others)];
    return [setAcl, prng.pick(others)];
  }

  private quotaRequest(prng: Prng): Request {
    const child = `${QUOTA_PATH}/c${prng.below(6)}`;
    const createOp = (path: string, data: Uint8Array): MultiOp => ({
      ...this.create(path, prng),
      type: OpCode.create2,
      data,
    });
    const deleteOp = (path: string): MultiOp => ({ type: OpCode.delete, path, version: -1 });
    const parts = [QUOTA, `${QUOTA}/zookeeper_limits`, `${QUOTA}/zookeeper_stats`];
    switch (prng.below(12)) {
      case 0:
        return this.create(QUOTA_PATH, prng);
      case 1:
        return { type: OpCode.multi, ops: parts.map((path) => createOp(path, LIMITS)) };
      case 2:
        if (!prng.oneIn(4)) return this.set(child);
        return { type: OpCode.multi, ops: [...parts].reverse().map(deleteOp) };
      case 3:
      case 4:
        return this.set(child);
      case 5:
      case 6:
      case 7:
        return { type: OpCode.delete, path: child, version: -1 };
      default:
        return this.create(child, prng);
    }
  }

  private set(path: string) {
    return { type: OpCode.setData, path, data: this.data(), version: -1 } as const;
  }

  /** The path determines the kind of znode: /kN is a container, and /tN is a TTL znode. */
  private create(path: string, prng: Prng) {
    const common = { path, data: this.data(), acl: OPEN_ACL_UNSAFE };
    if (/^\/k\d$/.test(path)) {
      const flags = CreateMode.container;
      return { ...common, type: OpCode.createContainer, flags, ttlMs: 0 } as const;
    }
    if (/^\/t\d$/.test(path)) {
      const ttlMs = prng.pick([100, 500, 2000]);
      return {
        ...common,
        type: OpCode.createTtl,
        flags: CreateMode.persistentWithTtl,
        ttlMs,
      } as const;
    }
    return { ...common, type: OpCode.create2, flags: CreateMode.persistent, ttlMs: 0 } as const;
  }
}
