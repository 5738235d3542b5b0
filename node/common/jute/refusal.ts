/**
 * The NoAuth reply of a closed ensemble to a connection that it has not admitted. Clients ignore
 * the body of an error, so it can tell Picket's own clients why, and which address the server sees.
 * The same body follows a connect response, for a client that asks for it.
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
  /** The connection has sent a login, which does not admit it. */
  readonly hasLogin: boolean;
}

/** "clsd". */
export const REFUSAL_MARKER = 0x636c7364;

export function writeRefusal(writer: JuteWriter, xid: number, refusal: Refusal): void {
  const start = writer.reserveInt();
  writer.int(xid).long(0).int(ErrorCode.noAuth);
  writeRefusalBody(writer, refusal);
  writer.patchInt(start, writer.length - start - 4);
}

export function writeRefusalBody(writer: JuteWriter, refusal: Refusal): void {
  writer.int(REFUSAL_MARKER).string(refusal.address);
  writer.boolean(refusal.requiresLogin).boolean(refusal.hasLogin);
}

/** Reads what follows the header of a NoAuth reply. Undefined if an ACL has caused it. */
export function readRefusal(body: JuteReader): Refusal | undefined {
  return attempt(() => {
    if (body.remaining === 0 || body.int() !== REFUSAL_MARKER) return undefined;
    // The address goes into a command that users paste.
    const [address = ''] = body.string().split('%', 1);
    if (addressBits(address) === null) return undefined;
    return { address, requiresLogin: body.boolean(), hasLogin: body.boolean() };
  });
}
