/** The identity of a recording client for ACL checks: its address and optional digest user. */
import { createHash } from 'node:crypto';

export interface ClientIdentity {
  readonly address: string;
  /** In ACL format: `name:hash`. */
  readonly user: string | null;
}

export const ANONYMOUS: ClientIdentity = { address: '', user: null };

/** `credentials` are `name:password`. */
export function digestUser(credentials: string): string {
  const [name = ''] = credentials.split(':');
  return `${name}:${createHash('sha1').update(credentials).digest('base64')}`;
}
