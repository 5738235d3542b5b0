/** Says who may connect to the data that `picket restore` or `picket recover` brings back. */
import { decodeAccess, EMPTY_ACCESS } from '../../../common/formats/access-document.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { printable } from '../../../core/printable.ts';
import { listUsers } from '../../management/access/stored-users.ts';

/** `data` is that of the access znode, or undefined if there is none. */
export function accessLines(data: Uint8Array | null | undefined): string[] {
  const document = data === undefined ? EMPTY_ACCESS : decodeAccess(data);
  if (document === null)
    return [`access    closed, with an invalid list of users; see ${picket('access')}`];
  const list = (names: readonly string[]): string => printable(names.join(', ')) || 'none';
  return [
    `access    ${document.closed ? 'closed' : 'open, unless zoo.cfg has picket.access=closed'}`,
    `users     ${list(listUsers(document, []))}`,
    `allowed   ${list(document.allowed)}`,
  ];
}
