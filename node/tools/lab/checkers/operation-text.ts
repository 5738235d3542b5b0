/** Formats a request so that it can be found in the report and in `picket log dump`. */
import { OpCode } from '../../../core/request/op-code.ts';
import { formatZxid } from '../../../core/zxid.ts';
import type { Operation } from '../clients/history.ts';

const NAMES = new Map<number, string>(Object.entries(OpCode).map(([name, code]) => [code, name]));

export function describeOperation({ client, session, xid, request, outcome }: Operation): string {
  const path = 'path' in request ? ` ${request.path}` : '';
  const responseText = 'zxid' in outcome ? `, answered at zxid ${formatZxid(outcome.zxid)}` : '';
  return (
    `${client}'s ${NAMES.get(request.type)}${path} ` +
    `(session ${session.id}, cxid ${xid}${responseText})`
  );
}
