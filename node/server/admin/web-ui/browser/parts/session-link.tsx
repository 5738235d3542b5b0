/** A session id that links to the session's details. */
import type { VNode } from 'preact';
import { linkTo } from '../route.ts';

/** `id` is hexadecimal with `0x`, as in the API. The server's own changes have session 0x0. */
export function SessionLink({ id }: { readonly id: string }): VNode {
  if (id === '0x0') return <span>none</span>;
  return (
    <a class="session" href={linkTo('clients', `/${id}`)}>
      {id}
    </a>
  );
}
