/** Decodes the body of a successful reply according to the type of its request. */

import type { JuteReader } from '../../../common/jute/reader.ts';
import {
  decodeCreate2Reply,
  decodeEmptyReply,
  decodeGetAclReply,
  decodeGetChildren2Reply,
  decodeGetChildrenReply,
  decodeGetDataReply,
  decodeMultiReply,
  decodePathReply,
  decodeStatReply,
} from '../../../common/jute/reply-decoder.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import type { Request } from '../../../core/request/requests.ts';
import type { AclList } from '../../../core/tree/acl/acl.ts';
import type { Stat } from '../../../core/tree/stat.ts';
import type { Data } from '../../../core/tree/txn.ts';
import type { TxnResult } from '../../../core/tree/txn-result.ts';

export interface ReplyBody {
  readonly path?: string;
  readonly stat?: Stat;
  readonly data?: Data;
  readonly children?: readonly string[];
  readonly acl?: AclList;
  readonly results?: readonly TxnResult[];
}

export function decodeReplyBody(request: Request, reader: JuteReader): ReplyBody {
  switch (request.type) {
    case OpCode.create:
    case OpCode.sync:
      return { path: decodePathReply(reader) };
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl:
      return decodeCreate2Reply(reader);
    case OpCode.exists:
    case OpCode.setData:
    case OpCode.setAcl:
      return { stat: decodeStatReply(reader) };
    case OpCode.getData:
    case OpCode.reconfig:
      return decodeGetDataReply(reader);
    case OpCode.getAcl:
      return decodeGetAclReply(reader);
    case OpCode.getChildren:
      return { children: decodeGetChildrenReply(reader) };
    case OpCode.getChildren2:
      return decodeGetChildren2Reply(reader);
    case OpCode.multi:
      return { results: decodeMultiReply(reader) };
    default:
      decodeEmptyReply(reader);
      return {};
  }
}
