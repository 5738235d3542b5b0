/**
 * Calls to the peer that served the page, by relative URLs, and the login that goes with them. The
 * login lives in `sessionStorage`: a cookie would also be sent to every other port of the board.
 */
import { batch, signal } from '@preact/signals';
import type { Me } from '../answers.ts';
import { base64Of, utf8Of } from './data/bytes.ts';

export type Query = Readonly<Record<string, string | number>>;

export class CallError extends Error {
  /** 0 where no answer came. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Behind a proxy, the pages of several ensembles may share one origin. */
const LOGIN_KEY = `picket login ${location.pathname}`;

const NO_LONGER_KNOWN = 'No ACL in the tree names your user with this password any more.';

export const authorization = signal(storage()?.getItem(LOGIN_KEY) ?? null);
export const me = signal<Me>({ user: null, isWritable: false });
/** Set where the server, and not the reader, has ended the login. */
export const whyLoggedOut = signal<string | null>(null);
/** Counts up when everything on the screen is to be read again. */
export const revision = signal(0);

export function refresh(): void {
  revision.value += 1;
}

export async function get<T>(call: string, query: Query = {}, signal?: AbortSignal): Promise<T> {
  return await (await request(call, query, { signal: signal ?? null })).json();
}

export async function put<T>(call: string, query: Query, body: unknown = {}): Promise<T> {
  return await (await request(call, query, { method: 'PUT', body: JSON.stringify(body) })).json();
}

export async function remove(call: string, query: Query): Promise<void> {
  await request(call, query, { method: 'DELETE' });
}

export async function logIn(user: string, password: string): Promise<void> {
  const login = `Basic ${base64Of(utf8Of(`${user}:${password}`))}`;
  me.value = await (await request('me', {}, {}, login)).json();
  storage()?.setItem(LOGIN_KEY, login);
  authorization.value = login;
  whyLoggedOut.value = null;
}

export function logOut(): void {
  storage()?.removeItem(LOGIN_KEY);
  batch(() => {
    authorization.value = null;
    me.value = { ...me.value, user: null };
  });
}

/** Throws CallError with the server's sentence. */
export async function request(
  call: string,
  query: Query,
  init: RequestInit,
  login = authorization.peek(),
): Promise<Response> {
  const search = new URLSearchParams(Object.entries(query).map(([key, it]) => [key, String(it)]));
  const headers = login === null ? {} : { Authorization: login };
  const response = await fetch(`api/${call}?${search}`, { ...init, headers }).catch(() => {
    const doubt = init.method === undefined ? '' : ', so the change may or may not have been made';
    throw new CallError(0, `The server does not answer${doubt}`);
  });
  if (response.ok) return response;
  const { error } = await response.json().catch(() => ({}));
  // With a login that is refused, not even the boards would be shown.
  if ([401, 429].includes(response.status) && login !== null && login === authorization.peek()) {
    logOut();
    whyLoggedOut.value = response.status === 401 ? NO_LONGER_KNOWN : (error ?? '');
  }
  throw new CallError(response.status, error ?? `The server answers with ${response.status}`);
}

/** Null where the browser forbids storage: the login then lasts until the page is reloaded. */
function storage(): Storage | null {
  try {
    return sessionStorage;
  } catch {
    return null;
  }
}
