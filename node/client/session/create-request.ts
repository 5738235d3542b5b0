/** Builds a create request, choosing among the four op codes. */
import { OpCode } from '../../core/request/op-code.ts';
import { CreateMode, type CreateRequest } from '../../core/request/requests.ts';
import { OPEN_ACL_UNSAFE } from '../../core/tree/acl/acl.ts';
import type { Data } from '../../core/tree/txn.ts';
import type { CreateOptions } from './client-options.ts';

/**
 * `defaultOpCode` is the op code for the ordinary modes: create returns a path, create2 a path and
 * a Stat. Containers and TTL znodes have separate op codes, which reply like create2.
 */
export function createRequest(
  defaultOpCode: typeof OpCode.create | typeof OpCode.create2,
  path: string,
  data: Data | string,
  options: CreateOptions,
): CreateRequest {
  const flags = options.flags ?? CreateMode.persistent;
  return {
    type: selectOpCode(flags, defaultOpCode),
    path,
    data: toData(data),
    acl: options.acl ?? OPEN_ACL_UNSAFE,
    flags,
    ttlMs: options.ttlMs ?? 0,
  };
}

export function toData(data: Data | string): Data {
  return typeof data === 'string' ? Buffer.from(data) : data;
}

function selectOpCode(
  flags: number,
  defaultOpCode: typeof OpCode.create | typeof OpCode.create2,
): CreateRequest['type'] {
  switch (flags) {
    case CreateMode.container:
      return OpCode.createContainer;
    case CreateMode.persistentWithTtl:
    case CreateMode.persistentSequentialWithTtl:
      return OpCode.createTtl;
    default:
      return defaultOpCode;
  }
}
