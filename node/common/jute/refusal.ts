/**
 * The NoAuth reply of a closed ensemble to a connection that it has not admitted. Clients ignore
 * the body of an error, so it can tell Picket's own clients why, and which address the server sees.
 */
import { ErrorCode } from '../../core/request/error-code.ts';
import { addressBits } from '../../core/tree/acl/ip-match.ts';
import { attempt } from '../formats/optional-files.ts';
import type { JuteReader } from './reader.ts';
import type { JuteWriter } from './writer.ts';

export interface Refusal {
  readonly address: string;
  /** Allowing the address would not help. */
  readonly requiresLogin: boolean;
}

/** "clsd". */
const MARKER = 0x636c7364;

export function writeRefusal(writer: JuteWriter, xid: number, refusal: Refusal): void {
  const start = writer.reserveInt();
  writer.int(xid).long(0).int(ErrorCode.noAuth);
  writer.int(MARKER).string(refusal.address).boolean(refusal.requiresLogin);
  writer.patchInt(start, writer.length - start - 4);
}

/** Reads what follows the header of a NoAuth reply. Undefined if an ACL has caused it. */
export function readRefusal(body: JuteReader): Refusal | undefined {
  return attempt(() => {
    if (body.remaining === 0 || body.int() !== MARKER) return undefined;
    // The address goes into a command that users paste.
    const [address = ''] = body.string().split('%', 1);
    return addressBits(address) === null ? undefined : { address, requiresLogin: body.boolean() };
  });
}
