/** Who a recording client is: where it is, and the user that it can prove to be, if any. */
import { createHash } from 'node:crypto';

export interface Who {
  readonly address: string;
  /** As it stands in access control lists: the name and a hash. */
  readonly user: string | null;
}

export const NOBODY: Who = { address: '', user: null };

/** `credentials` are `name:password`. */
export function userOf(credentials: string): string {
  const [name = ''] = credentials.split(':');
  return `${name}:${createHash('sha1').update(credentials).digest('base64')}`;
}
