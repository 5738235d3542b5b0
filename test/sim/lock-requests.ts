/**
 * Requests that make and unmake the znodes of lock recipes in any order. Sequence numbers are drawn
 * instead of assigned, so that a client can delete a contender without knowing its name.
 */
import type { Prng } from '../../node/core/prng.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import { CreateMode, type Request } from '../../node/core/request/requests.ts';
import { OPEN_ACL_UNSAFE, Perms } from '../../node/core/tree/acl/acl.ts';
import { parentOf } from '../../node/core/tree/path.ts';

/** Each is followed by one digit. */
const CONTENDERS = [
  ...['/pump/lock-', '/vote/latch-', '/rw/__READ__', '/rw/__WRIT__'],
  ...['/pool/leases/lease-', '/pool/locks/lock-', '/seats-__lock__/__lock__'],
]
  .map((prefix) => `${prefix}000000000`)
  .concat(`/seats/${'f'.repeat(31)}`);
const DATA = ['board1', 'board2', '2', '10.0.0.7', ''];
const UNREADABLE = [{ perms: Perms.all - Perms.read, id: { scheme: 'world', id: 'anyone' } }];

export function lockRequests(prng: Prng): readonly Request[] {
  const path = `${prng.pick(CONTENDERS)}${prng.below(2)}`;
  const data = Buffer.from(prng.pick(DATA));
  const acl = prng.oneIn(3) ? UNREADABLE : OPEN_ACL_UNSAFE;
  const create = (at: string, flags: number): Request => {
    return { type: OpCode.create2, path: at, data, acl, flags, ttlMs: 0 };
  };
  const parent = parentOf(path);
  const top = `/${path.split('/')[1]}`;
  switch (prng.below(8)) {
    case 0:
    case 1:
    case 2: {
      const parents = [parentOf(parent), parent].filter((it) => it !== '/');
      const creates = parents.map((it) => create(it, CreateMode.persistent));
      return [...creates, create(path, CreateMode.ephemeral)];
    }
    case 3:
      return [{ type: OpCode.setAcl, path: prng.pick([path, parent, top]), acl, version: -1 }];
    case 4:
      return [{ type: OpCode.setData, path: prng.pick([path, '/seats']), data, version: -1 }];
    default:
      return [path, parent].map((it) => ({ type: OpCode.delete, path: it, version: -1 }));
  }
}
